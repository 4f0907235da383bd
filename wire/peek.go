package wire

import "fmt"

// PeekRequest reads messages in every state and changes nothing. It is for operators: SQS has no such action.
type PeekRequest struct {
	QueueRef
	// After is the position of the last message that is known; 0 begins with the oldest one.
	After uint64 `json:",omitzero"`
	// MaxResults is 1 to [MaxPeekResults], default 10.
	MaxResults OptInt `json:",omitzero"`
}

// MaxPeekResults is the most messages that one peek returns.
const MaxPeekResults = 100

// PeekResponse has messages in the order in which they were sent.
type PeekResponse struct {
	Messages []PeekedMessage
	// More says that there are messages behind these.
	More bool
}

// PeekedMessage is a message as it is now.
type PeekedMessage struct {
	// Position is its number in the send order of the queue.
	Position uint64 `json:"Place"`
	State    MessageState
	// Until is when it can be received again, if it cannot now.
	Until Time
	// Message is what its receiver would get. It has a receipt handle only if that can be used.
	Message Message
	// Undecryptable is set if this node cannot decrypt the message. The body then holds the reason.
	Undecryptable bool `json:"Sealed,omitzero"`
}

// MessageState says whether a message can be received, and if not, why. The numbers are for ever.
type MessageState byte

// The states of messages.
const (
	Visible MessageState = iota + 1
	InFlight
	Delayed
)

// String is the word for a state.
func (s MessageState) String() string {
	return [...]string{Visible: "visible", InFlight: "in flight", Delayed: "delayed"}[s]
}

// Action names the action.
func (*PeekRequest) Action() string { return "Peek" }

func (r *PeekRequest) required() *Error { return nil }
func (r *PeekRequest) content() *Error {
	return checkRange("MaxResults", r.MaxResults, 1, MaxPeekResults)
}
func (r *PeekRequest) readForm(*Form) {}

// MarshalText encodes the word for a state.
func (s MessageState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes it.
func (s *MessageState) UnmarshalText(text []byte) error {
	for *s = Visible; *s <= Delayed; *s++ {
		if s.String() == string(text) {
			return nil
		}
	}
	return fmt.Errorf("unknown message state %q", text)
}
