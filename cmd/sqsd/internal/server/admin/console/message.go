package console

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

// message is a message prepared for display.
type message struct {
	Place    uint64
	State    string
	Until    time.Duration // how long it stays in flight or delayed
	ID       string
	Body     string // decoded, and indented if it is JSON
	IsJSON   bool
	Encoded  bool   // the body was sent in base64
	AsSent   string // the body as it was sent, unless that is Body
	Envelope string // the body that consumers receive, if a topic has wrapped the message
	Excerpt  triage.Excerpt
	Size     int // of the body, in bytes
	Received int
	Due      wire.Time // set if the message is scheduled
	Sent     wire.Time
	From     string // the source queue of a dead letter
	Topic    string // the topic that its envelope names
	TopicARN string
	Group    string
	Handle   string       // the receipt handle, to release it; empty before the first receive
	Facts    []namedValue // other system attributes
	Given    []namedValue // the sender's message attributes

	DeadLettered wire.Time // 0 unless it is a dead letter
	Deleted      time.Time // zero unless it is kept after its delete
	Deleter      triage.Deleter
}

// namedValue is a named value, such as an attribute or a tag.
type namedValue struct{ Name, Kind, Value string }

// systemAttributeLabels lists the system attributes that have no dedicated field, with their labels.
var systemAttributeLabels = []struct{ attribute, name string }{
	{"MessageDeduplicationId", "Message deduplication ID"}, {"SequenceNumber", "Sequence number"}, {"SenderId", "Sender ID"},
	{"AWSTraceHeader", "Trace header"},
}

func (c *Console) newMessage(m *triage.Message) message {
	get := func(name string) string { value, _ := m.Message.Attributes.Get(name); return value }
	shown := message{
		Place: m.Position, State: triage.StateOf(&m.PeekedMessage), ID: m.Message.MessageID, Size: len(m.Payload()),
		Handle: m.Message.ReceiptHandle, Body: m.Body.Indented(), IsJSON: m.Body.IsJSON, Excerpt: m.Excerpt, Group: get("MessageGroupId"),
	}
	shown.Encoded = m.Body.Decoded
	if shown.Body != m.Payload() {
		shown.AsSent = m.Payload()
	}

	if n := m.Notification; n != nil {
		shown.Envelope = m.Message.Body
		shown.TopicARN = n.TopicARN
		_, _, shown.Topic, _ = wire.ParseTopicARN(n.TopicARN)
		shown.Facts = []namedValue{{Name: "Published ID", Value: n.MessageID}}
		if n.Subject != "" {
			shown.Facts = append(shown.Facts, namedValue{Name: "Subject", Value: n.Subject})
		}
		if n.Added != "" {
			shown.Facts = append(shown.Facts, namedValue{Name: "Added to the envelope", Value: n.Added})
		}
	}

	if m.State != wire.Visible {
		shown.Until = c.timeUntil(m.Until)
	}
	if m.State != wire.Deleted && wire.IsScheduled(m.Position) {
		shown.Due = m.Until
	}
	if at := triage.DeadLetteredAt(&m.Message); !at.IsZero() {
		shown.DeadLettered = wire.Time(at.UnixMilli())
	}
	shown.Deleted, shown.Deleter = triage.DeletionOf(&m.Message)

	shown.Received, _ = strconv.Atoi(get("ApproximateReceiveCount"))
	sent, _ := strconv.ParseInt(get("SentTimestamp"), 10, 64)
	shown.Sent = wire.Time(sent)
	_, _, shown.From, _ = wire.ParseARN(get("DeadLetterQueueSourceArn"))
	for _, f := range systemAttributeLabels {
		if value := get(f.attribute); value != "" {
			shown.Facts = append(shown.Facts, namedValue{Name: f.name, Value: value})
		}
	}

	for _, a := range m.PayloadAttributes() {
		value := a.StringValue
		if a.IsBinary() {
			value = hex.Dump(a.BinaryValue)
		}
		shown.Given = append(shown.Given, namedValue{a.Name, a.DataType, value})
	}
	return shown
}

// maxListedBodyBytes limits the part of a body that a list shows. The message's own page shows all of it.
const maxListedBodyBytes = 4000

// IsKept reports whether a consumer has deleted the message.
func (m *message) IsKept() bool { return !m.Deleted.IsZero() }

// Class returns the state as a CSS class.
func (m *message) Class() string { return strings.ReplaceAll(m.State, " ", "-") }

// Start returns the beginning of the body, and IsTruncated reports whether there is more.
func (m *message) Start() string     { start, _ := truncate(m.Body, maxListedBodyBytes); return start }
func (m *message) IsTruncated() bool { _, more := truncate(m.Body, maxListedBodyBytes); return more }

// truncate shortens text to a number of bytes, at a character boundary.
func truncate(text string, limit int) (start string, more bool) {
	if len(text) <= limit {
		return text, false
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit], true
}

// messagePage shows one message, in any state.
type messagePage struct {
	queueHead
	Message message
}

func showMessage(v *visit, h *queueHead) page {
	if v.Method == http.MethodPost {
		return v.releaseOrDelete(h)
	}
	if id := v.FormValue("id"); id != "" && v.FormValue("place") == "" {
		return page{next: listView{Find: id}.address(h.Name) + listAnchor}
	}

	m, err := v.message(triage.Do(v.do).Peek(h.Name))
	switch {
	case err != nil:
		return queueErrorPage(err)
	case m == nil:
		gone := &messagePage{*h, message{ID: v.FormValue("id")}}
		return page{template: "gone", title: h.Name, status: http.StatusNotFound, data: gone}
	}

	decoded, _ := triage.Filter{}.Match(m)
	return page{template: "message", title: h.Name, data: &messagePage{*h, v.newMessage(&decoded)}}
}

// message peeks at the message at the request's position. It returns nil if the message is gone. A recreated queue reuses
// positions, so the message must also have the request's ID, if there is one.
func (v *visit) message(peek triage.Peek) (*wire.PeekedMessage, *wire.Error) {
	position, err := strconv.ParseUint(v.FormValue("place"), 10, 63)
	if err != nil || position == 0 {
		return nil, nil
	}

	resp, err := peek(position-1, 1)
	if err != nil {
		return nil, asAPIError(err)
	}
	seen, id := resp.Messages, v.FormValue("id")
	if len(seen) == 1 && seen[0].Position == position && (id == "" || id == seen[0].Message.MessageID) {
		return &seen[0], nil
	}
	return nil, nil
}

// messageActions are the operations that the caller may perform on a message: edit and resend it to its source queue, release it, delete
// it, or restore it.
type messageActions struct {
	To, Of string
	List   listView
	Place  uint64
	ID     string
	Handle string
	Held   bool // in flight

	MaySend, MayRelease, MayDelete, MayRedrive, MayUndelete bool
}

// Acts returns the permitted operations for one of the queue's messages.
func (h *queueHead) Acts(m message) messageActions {
	if m.IsKept() {
		return messageActions{Of: h.Name, ID: m.ID, MayUndelete: h.May("Undelete")}
	}

	to := cmp.Or(m.From, h.Name)
	return messageActions{to, h.Name, h.List, m.Place, m.ID, m.Handle, m.State == wire.InFlight.String() || m.State == triage.InBackoff,
		h.rights("SendMessage", to), h.May("ChangeMessageVisibility"), h.May("DeleteMessage"),
		h.IsDeadLetterQueue && h.May("StartMessageMoveTask"), false}
}

// releaseOrDelete deletes a message in any state, or makes it visible without a retry backoff. A release fails if the message has been
// received again since.
func (v *visit) releaseOrDelete(h *queueHead) page {
	name := ref(h.Name)
	handle := v.PostFormValue("handle")
	p := page{template: "problem", title: h.Name, next: h.listAfter("released")}
	if v.PostFormValue("what") == "release" {
		resp, err := v.do(wire.VisibilityExact.Request(name, handle, 0))
		if batch, ok := resp.(*wire.BatchResponse); ok && len(batch.Failed) > 0 {
			err = wire.Errorf(wire.InvalidParameterValue, "%s", batch.Failed[0].Message)
		}
		return p.withError(err)
	}

	position, _ := strconv.ParseUint(v.FormValue("place"), 10, 63)
	deleted, err := triage.Do(v.do).Delete(h.Name, []wire.MessageRef{{Position: position, ID: v.FormValue("id")}})
	p.next = h.listAfter("dropped")
	if deleted == 0 {
		p.next = h.listAfter("left")
	}
	return p.withError(err)
}
