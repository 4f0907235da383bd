package wire

import "fmt"

// PeekRequest reads messages in any state without modifying them. SQS has no equivalent.
type PeekRequest struct {
	QueueRef
	// After is the exclusive start position. If it is 0, the peek starts at the oldest message.
	After uint64 `json:",omitzero"`
	// MaxResults must be between 1 and [MaxPeekResults]. It defaults to 10.
	MaxResults OptInt `json:",omitzero"`
}

// MaxPeekResults is the maximum number of messages that one peek returns.
const MaxPeekResults = 100

// PeekResponse lists messages in send order.
type PeekResponse struct {
	Messages []PeekedMessage
	// More is true if the queue has messages after the last one returned.
	More bool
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
)

// String returns the name of the state.
func (s MessageState) String() string {
	return [...]string{Visible: "visible", InFlight: "in flight", Delayed: "delayed"}[s]
}

// Action implements [Request].
func (*PeekRequest) Action() string { return "Peek" }

func (r *PeekRequest) required() *Error { return nil }
func (r *PeekRequest) content() *Error {
	return checkRange("MaxResults", r.MaxResults, 1, MaxPeekResults)
}
func (r *PeekRequest) readForm(*Form) {}

// MarshalText encodes the state as its name.
func (s MessageState) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (s *MessageState) UnmarshalText(text []byte) error {
	for *s = Visible; *s <= Delayed; *s++ {
		if s.String() == string(text) {
			return nil
		}
	}
	return fmt.Errorf("unknown message state %q", text)
}
