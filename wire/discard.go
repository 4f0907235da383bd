package wire

// DiscardRequest deletes messages that a peek has returned, in any state and without receipt handles. It is for operators: SQS has no such
// action. The response is a [BatchResponse] that lists the IDs of the deleted messages; the others were not in the queue.
type DiscardRequest struct {
	QueueRef
	Messages []MessageRef // 1 to [MaxBatchEntries]
}

// MessageRef identifies a message in a queue. The position locates it. The ID tells it from a message at the same position in an earlier
// queue of the same name.
type MessageRef struct {
	Position uint64 `json:"position"`
	ID       string `json:"id"`
}

// Action names the action.
func (*DiscardRequest) Action() string { return "Discard" }

func (r *DiscardRequest) required() *Error { return nil }
func (r *DiscardRequest) readForm(*Form)   {}

func (r *DiscardRequest) content() *Error {
	for _, m := range r.Messages {
		if !IsMessageID(m.ID) {
			return BadValue("MessageId", m.ID, "It is not a message ID.")
		}
	}
	return checkRange("Messages", Int(int32(len(r.Messages))), 1, MaxBatchEntries)
}

// IsMessageID reports whether a text has the form of a message ID: a UUID in lower case.
func IsMessageID(text string) bool { return isUUID(text) }
