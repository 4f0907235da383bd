package wire

import "fmt"

// PeekRequest reads messages in any state without modifying them. SQS has no equivalent.
type PeekRequest struct {
	QueueRef
	// After is the exclusive start position. If it is 0, the peek starts at the oldest message.
	After uint64 `json:",omitzero"`
	// MaxResults must be between 1 and [MaxPeekResults]. It defaults to 10.
	MaxResults OptInt `json:",omitzero"`
	// Find lets the server omit messages that a search for this text would not select. It stays on the node that received the request.
	Find string `json:",omitzero"`

	// Deleted selects the messages that a [KeepDeletedTag] has kept, in the order of their deletion, which has its own positions. The
	// action PeekDeleted sets it.
	Deleted bool `json:"-"`
	// Since and Until restrict those to the deletes at or after one time, and before another. Either may be 0.
	Since, Until Time `json:",omitzero"`
}

// MaxPeekResults is the maximum number of messages that one peek returns.
const MaxPeekResults = 100

// maxPeekTime is the end of the year 9999.
const maxPeekTime Time = 253_402_300_800_000

// PeekResponse lists messages in send order.
type PeekResponse struct {
	Messages []PeekedMessage
	// More is true if the queue has messages after the last one returned.
	More bool
	// Omitted counts the messages before the last one returned that the request's Find has left out.
	Omitted int `json:",omitzero"`
	// EvictedThrough is set in a peek of deleted messages if some that it would select may have been erased to free space. They were deleted
	// up to this time.
	EvictedThrough Time `json:",omitzero"`
}

// PeekedMessage is a message and its state at the time of the peek.
type PeekedMessage struct {
	// Position is the message's position in the queue's send order.
	Position uint64 `json:"Place"`
	State    MessageState
	// Until is the time at which an in-flight or delayed message becomes visible.
	Until Time
	// Message is the message as a consumer would receive it. Its receipt handle is set only if one is currently valid.
	Message Message
	// Undecryptable is set if this node cannot decrypt the message. The body then holds the reason.
	Undecryptable bool `json:"Sealed,omitzero"`
	// InBackoff is set for an InFlight message whose delivery has ended, and which waits for its retry.
	InBackoff bool `json:",omitzero"`
}

// MessageState is the visibility state of a message. The numeric values are part of the data format and must not change.
type MessageState byte

// Only a Visible message can be received.
const (
	Visible MessageState = iota + 1
	InFlight
	Delayed
	Deleted
)

// String returns the name of the state.
func (s MessageState) String() string {
	return [...]string{Visible: "visible", InFlight: "in flight", Delayed: "delayed", Deleted: "deleted"}[s]
}

// Action implements [Request].
func (r *PeekRequest) Action() string {
	if r.Deleted {
		return "PeekDeleted"
	}
	return "Peek"
}

func (r *PeekRequest) required() *Error { return nil }
func (r *PeekRequest) readForm(*Form)   {}

func (r *PeekRequest) content() *Error {
	switch {
	case !r.Deleted && (r.Since != 0 || r.Until != 0):
		return Errorf(InvalidParameterValue, "Since and Until apply only to deleted messages.")
	case r.Since < 0 || r.Until < 0 || r.Since > maxPeekTime:
		return Errorf(InvalidParameterValue, "Since and Until must be times in epoch milliseconds, not %d and %d.", r.Since, r.Until)
	case r.Until != 0 && r.Until <= r.Since:
		return Errorf(InvalidParameterValue, "Until must be later than Since.")
	}
	return checkRange("MaxResults", r.MaxResults, 1, MaxPeekResults)
}

// MarshalText encodes the state as its name.
func (s MessageState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (s *MessageState) UnmarshalText(text []byte) error {
	for *s = Visible; *s <= Deleted; *s++ {
		if s.String() == string(text) {
			return nil
		}
	}
	return fmt.Errorf("unknown message state %q", text)
}
