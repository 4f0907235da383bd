package console

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"sqsd/cmd/sqsd/internal/admin/triage"
	"sqsd/wire"
)

// message is one as a person reads it.
type message struct {
	Place    uint64
	State    string
	Until    time.Duration // how long it stays in flight or delayed
	ID       string
	Body     string // decoded, and indented if it is JSON
	IsJSON   bool
	Encoded  string // the body as it was sent, if that is base64
	Envelope string // the body that consumers receive, if a topic has wrapped the message
	Excerpt  triage.Excerpt
	Size     int // of the body, in bytes
	Received int
	Sent     wire.Time
	From     string // the queue that it came from as a dead letter
	Topic    string // the topic that its envelope names
	TopicARN string
	Group    string
	Handle   string // by which it can be released and deleted; empty before its first receive
	Facts    []fact // what else is known of it
	Given    []fact // attributes that its sender gave it
}

// fact is something with a name.
type fact struct{ Name, Kind, Value string }

// facts are the system attributes that have no place of their own, with words for them.
var facts = []struct{ attribute, name string }{
	{"MessageDeduplicationId", "Message deduplication ID"}, {"SequenceNumber", "Sequence number"}, {"SenderId", "Sender ID"},
	{"AWSTraceHeader", "Trace header"},
}

func (c *Console) newMessage(m *triage.Message) message {
	get := func(name string) string { value, _ := m.Message.Attributes.Get(name); return value }
	shown := message{
		Place: m.Position, State: m.State.String(), ID: m.Message.MessageID, Size: len(m.Payload()), Handle: m.Message.ReceiptHandle,
		Body: m.Body.Indented(), IsJSON: m.Body.IsJSON, Excerpt: m.Excerpt, Group: get("MessageGroupId"),
	}
	if m.Body.Decoded {
		shown.Encoded = m.Payload()
	}
	if n := m.Notification; n != nil {
		shown.Envelope, shown.TopicARN = m.Message.Body, n.TopicARN
		_, _, shown.Topic, _ = wire.ParseTopicARN(n.TopicARN)
		shown.Facts = []fact{{Name: "Published ID", Value: n.MessageID}}
		if n.Subject != "" {
			shown.Facts = append(shown.Facts, fact{Name: "Subject", Value: n.Subject})
		}
		if n.Added != "" {
			shown.Facts = append(shown.Facts, fact{Name: "Added to the envelope", Value: n.Added})
		}
	}
	if m.State != wire.Visible {
		shown.Until = c.timeUntil(m.Until)
	}
	shown.Received, _ = strconv.Atoi(get("ApproximateReceiveCount"))
	sent, _ := strconv.ParseInt(get("SentTimestamp"), 10, 64)
	shown.Sent = wire.Time(sent)
	_, _, shown.From, _ = wire.ParseARN(get("DeadLetterQueueSourceArn"))
	for _, f := range facts {
		if value := get(f.attribute); value != "" {
			shown.Facts = append(shown.Facts, fact{Name: f.name, Value: value})
		}
	}
	for _, a := range m.PayloadAttributes() {
		value := a.StringValue
		if a.IsBinary() {
			value = hex.Dump(a.BinaryValue)
		}
		shown.Given = append(shown.Given, fact{a.Name, a.DataType, value})
	}
	return shown
}

// maxLook limits the body that a list shows of a message. The message's own page has all of it.
const maxLook = 4000

// Class is the state as one word.
func (m *message) Class() string { return strings.ReplaceAll(m.State, " ", "-") }

// Start returns the beginning of the body, and IsTruncated reports whether there is more.
func (m *message) Start() string     { start, _ := truncate(m.Body, maxLook); return start }
func (m *message) IsTruncated() bool { _, more := truncate(m.Body, maxLook); return more }

// truncate shortens text to a number of bytes, at a character boundary.
func truncate(text string, most int) (start string, more bool) {
	if len(text) <= most {
		return text, false
	}
	for most > 0 && !utf8.RuneStart(text[most]) {
		most--
	}
	return text[:most], true
}

// messagePage is one message, wherever it is at the moment.
type messagePage struct {
	queueHead
	Message message
}

func showMessage(v *visit) page {
	h, err := v.head("queue")
	if err != nil {
		return noQueue(err)
	}
	if v.Method == http.MethodPost {
		return v.act(h)
	}
	m, err := v.message(h.Name)
	switch {
	case err != nil:
		return noQueue(err)
	case m == nil:
		gone := &messagePage{*h, message{ID: v.FormValue("id")}}
		return page{template: "gone", title: h.Name, status: http.StatusNotFound, data: gone}
	}
	decoded, _ := triage.Filter{}.Match(m)
	return page{template: "message", title: h.Name, data: &messagePage{*h, v.newMessage(&decoded)}}
}

// message looks at the one that the request names by its place; nil if it is not there any more.
func (v *visit) message(queueName string) (*wire.PeekedMessage, *wire.Error) {
	place, err := strconv.ParseUint(v.FormValue("place"), 10, 63)
	if err != nil || place == 0 {
		return nil, nil
	}
	resp, rejected := v.do(&wire.PeekRequest{QueueRef: ref(queueName), After: place - 1, MaxResults: wire.Int(1)})
	if rejected != nil {
		return nil, rejected
	}
	if seen := resp.(*wire.PeekResponse).Messages; len(seen) == 1 && seen[0].Position == place {
		return &seen[0], nil
	}
	return nil, nil
}

// acts are what a person may do with a message: send it again, with changes, to the queue that it came from, release and delete it.
type acts struct {
	To, Of string
	Place  uint64
	ID     string
	Handle string
	Held   bool // by a consumer

	MaySend, MayRelease, MayDelete, MayRedrive bool
}

// Acts are those of one of the queue's messages.
func (h *queueHead) Acts(m message) acts {
	to := cmp.Or(m.From, h.Name)
	return acts{to, h.Name, m.Place, m.ID, m.Handle, m.State == wire.InFlight.String(),
		h.rights("SendMessage", to), h.May("ChangeMessageVisibility"), h.May("DeleteMessage"),
		h.IsDeadLetterQueue && h.May("StartMessageMoveTask")}
}

// act deletes a message, or makes it visible without a retry backoff. If somebody has received it since, that has no effect.
func (v *visit) act(h *queueHead) page {
	name, handle := ref(h.Name), v.PostFormValue("handle")
	p := page{template: "problem", title: h.Name, next: "queue?done=released&name=" + h.Name}
	if v.PostFormValue("what") == "release" {
		resp, err := v.do(wire.VisibilityExact.Request(name, handle, 0))
		if batch, ok := resp.(*wire.BatchResponse); ok && len(batch.Failed) > 0 {
			err = wire.Errorf(wire.InvalidParameterValue, "%s", batch.Failed[0].Message)
		}
		return p.withError(err)
	}
	p.next = "queue?done=dropped&name=" + h.Name
	_, err := v.do(&wire.DeleteMessageRequest{QueueRef: name, ReceiptHandle: handle})
	if left, _ := v.message(h.Name); err == nil && left != nil {
		err = wire.Errorf(wire.InvalidParameterValue, "Nothing was deleted: a consumer has received the message since this page was loaded.")
	}
	return p.withError(err)
}
