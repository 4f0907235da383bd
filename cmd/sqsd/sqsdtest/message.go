package sqsdtest

import (
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// Message is a snapshot of a stored message, as returned by [Server.Messages].
type Message struct {
	ID    string
	Body  string
	State State
	// Until is when the message becomes visible, on the server's clock. It is zero if the message is visible.
	Until time.Time
	// Attributes are the system attributes, such as ApproximateReceiveCount and MessageGroupId.
	Attributes map[string]string
	// MessageAttributes are the values of the attributes that the sender set.
	MessageAttributes map[string]string
	// Notification is the content of Body if that is an SNS envelope, and otherwise nil.
	Notification *Notification
	// InBackoff is set for an [InFlight] message whose delivery has ended, and which waits for its retry.
	InBackoff bool
}

// Notification is a message as it was published to a topic.
type Notification struct {
	TopicARN          string
	ID                string // the ID that Publish returned
	Subject           string
	Message           string
	MessageAttributes map[string]string
}

// State tells whether a message can be received and, if not, why.
type State string

// Message states.
const (
	Visible  State = "visible"   // can be received
	InFlight State = "in flight" // received, and its visibility timeout has not expired
	Delayed  State = "delayed"   // its delivery delay has not expired
)

func message(seen *wire.PeekedMessage) Message {
	m := Message{
		ID: seen.Message.MessageID, Body: seen.Message.Body, State: State(seen.State.String()), InBackoff: seen.InBackoff,
		Attributes: map[string]string{}, MessageAttributes: attributeValues(seen.Message.MessageAttributes),
	}

	if seen.State != wire.Visible {
		m.Until = time.UnixMilli(int64(seen.Until))
	}
	for _, a := range seen.Message.Attributes {
		m.Attributes[a.Name] = a.Value
	}
	if n := triage.ParseNotification(m.Body); n != nil {
		m.Notification = &Notification{n.TopicARN, n.MessageID, n.Subject, n.Message, attributeValues(n.MessageAttributes)}
	}
	return m
}

func attributeValues(attributes wire.MessageAttributes) map[string]string {
	values := map[string]string{}
	for _, a := range attributes {
		values[a.Name] = a.StringValue + string(a.BinaryValue)
	}
	return values
}
