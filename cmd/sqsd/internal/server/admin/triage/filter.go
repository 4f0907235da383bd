package triage

import (
	"bytes"
	"math"
	"slices"
	"strings"

	"sqsd/wire"
)

// Filter selects messages. The zero value selects all.
type Filter struct {
	text        string
	needles     []string // the normalized text, as typed and with its escapes resolved
	ids         map[string]bool
	state       wire.MessageState // 0 for any
	onlyBackoff bool
}

// InBackoff names the state of an in-flight message that waits for its retry.
const InBackoff = "in backoff"

// StateOf names a message's state for people.
func StateOf(m *wire.PeekedMessage) string {
	if m.InBackoff {
		return InBackoff
	}
	return m.State.String()
}

// maxFilterBytes limits the text of a filter.
const maxFilterBytes = 4096

// NewFilter returns a filter for the messages that match the text, have one of the IDs and are in the state. Each may be empty.
func NewFilter(text string, ids []string, state string) (Filter, *wire.Error) {
	f := Filter{text: strings.TrimSpace(text), ids: map[string]bool{}}
	if len(f.text) > maxFilterBytes {
		return f, invalid("The search text has %d bytes, but the limit is %d.", len(f.text), maxFilterBytes)
	}

	// A line that was copied from an excerpt may include its ellipses.
	for _, variant := range []string{f.text, unescape(f.text), unescape(strings.Trim(f.text, "…"))} {
		if needle := normalize(variant); needle != "" && !slices.Contains(f.needles, needle) {
			f.needles = append(f.needles, needle)
		}
	}

	for _, typed := range ids {
		id := strings.ToLower(strings.TrimSpace(typed))
		if !wire.IsMessageID(id) {
			return f, invalid("%q is not a complete message ID, such as 0f8fad5b-d9cb-469f-a165-70867728950e.", typed)
		}
		f.ids[id] = true
	}

	word := strings.NewReplacer("-", " ", "_", " ").Replace(strings.ToLower(strings.TrimSpace(state)))
	if word == InBackoff || word == "backoff" {
		f.state = wire.InFlight
		f.onlyBackoff = true
	} else if word != "" && (f.state.UnmarshalText([]byte(word)) != nil || f.state == wire.Deleted) {
		return f, invalid("%q is not a message state: use visible, in-flight, in-backoff or delayed.", state)
	}
	return f, nil
}

func invalid(format string, args ...any) *wire.Error {
	return wire.Errorf(wire.InvalidParameterValue, format, args...)
}

// IsEmpty reports whether the filter selects all messages.
func (f Filter) IsEmpty() bool { return f.text == "" && len(f.ids) == 0 && f.state == 0 }

// RawCopyAdvice explains why an ID may select nothing.
const RawCopyAdvice = "a topic's raw copy lacks the ID that Publish returned, so search for its content instead"

// SeeksID reports whether the filter has IDs, or a text that could be the start of one.
func (f Filter) SeeksID() bool {
	const zeroID = "00000000-0000-0000-0000-000000000000"
	n := len(f.text)
	return len(f.ids) > 0 || (n >= minIDPrefix && n <= len(zeroID) && wire.IsMessageID(strings.ToLower(f.text)+zeroID[n:]))
}

// Message is a message that a filter has selected.
type Message struct {
	wire.PeekedMessage
	Notification *Notification // nil unless the message is an SNS envelope
	Body         Body          // the decoded payload
	Excerpt      Excerpt

	// envelopes are Notification and those inside it: a consumer that republishes what it has received nests them.
	envelopes []*Notification
}

// maxEnvelopes bounds the nesting, because each level is parsed separately.
const maxEnvelopes = 8

// Payload returns the text that the sender or publisher wrote.
func (m *Message) Payload() string {
	if n := len(m.envelopes); n > 0 {
		return m.envelopes[n-1].Message
	}
	return m.Message.Body
}

// PayloadAttributes returns the attributes that the sender or publisher set. An envelope that a client has resent can have both.
func (m *Message) PayloadAttributes() wire.MessageAttributes {
	all := m.Message.MessageAttributes
	for _, n := range m.envelopes {
		all = slices.Concat(n.MessageAttributes, all)
	}
	return all
}

// publishedIDOf returns the ID that Publish returned, or "" unless the message is an SNS envelope.
func publishedIDOf(peeked *wire.PeekedMessage) string {
	if n := ParseNotification(peeked.Message.Body); n != nil {
		return n.MessageID
	}
	return ""
}

// Match applies the filter to a message.
func (f Filter) Match(peeked *wire.PeekedMessage) (m Message, ok bool) {
	if (f.state != 0 && peeked.State != f.state) || (f.onlyBackoff && !peeked.InBackoff) {
		return m, false
	}
	if len(f.ids) > 0 && !f.ids[peeked.Message.MessageID] && !f.ids[publishedIDOf(peeked)] {
		return m, false
	}

	m = Message{PeekedMessage: *peeked, Notification: ParseNotification(peeked.Message.Body)}
	for n := m.Notification; n != nil && len(m.envelopes) < maxEnvelopes; n = ParseNotification(n.Message) {
		m.envelopes = append(m.envelopes, n)
	}

	if f.text != "" && onlyChangesSpaces(m.Payload()) { // most messages do not match, and need not be parsed
		m.Body = Body{Text: m.Payload()}
		if _, ok := f.find(&m); !ok {
			return m, false
		}
	}

	m.Body = Decode(m.Payload())
	if f.text == "" {
		m.Excerpt = Excerpt{Field: "body", After: oneLine(shorten(m.Body.Text, maxStart))}
		return m, true
	}

	m.Excerpt, ok = f.find(&m)
	return m, ok
}

// find searches a message for the filter's text.
func (f Filter) find(m *Message) (e Excerpt, ok bool) {
	if !strings.HasPrefix(f.needles[0], deletionPrefix) {
		e, ok = f.inContent(m)
	}
	if !ok {
		e, ok = f.inGenerated("message ID", m.Message.MessageID, m.Message.Attributes)
	}
	for i := 0; !ok && i < len(m.envelopes); i++ {
		n := m.envelopes[i]
		generated := wire.Pairs{{Name: "SequenceNumber", Value: n.SequenceNumber}, {Name: "TopicArn", Value: n.TopicARN}}
		e, ok = f.inGenerated("published ID", n.MessageID, generated)
	}
	return e, ok
}

// deletionPrefix starts the attributes that say who has deleted a message. A sender must not imitate them in its content.
const deletionPrefix = "sqsd:deleted-"

// minEncodedMatch is the shortest text that matches a base64 body as it was sent. A shorter one would match by chance.
const minEncodedMatch = 20

// inContent searches what the sender wrote: the payload, its attributes, the subject, additions to an envelope and the group ID.
func (f Filter) inContent(m *Message) (Excerpt, bool) {
	if !m.Undecryptable { // then the body is an error text
		if e, ok := f.in("body", m.Body.Text); ok {
			return e, true
		}
		if m.Body.Decoded && len(f.text) >= minEncodedMatch {
			if at := strings.Index(m.Payload(), f.text); at >= 0 {
				return excerpt("encoded body", m.Payload(), at, at+len(f.text)), true
			}
		}
	}

	for _, a := range m.PayloadAttributes() {
		text := a.Name + "=" + a.StringValue
		if label := "(" + a.DataType + "):"; strings.Contains(f.text, label) { // as the CLI prints it
			text = a.Name + " " + label + " " + a.StringValue
		}
		if e, ok := f.in("attribute", text); ok {
			return e, true
		}
	}

	for _, n := range m.envelopes {
		if e, ok := f.in("subject", n.Subject); ok {
			return e, true
		}
		if e, ok := f.in("envelope", n.Added); ok {
			return e, true
		}
	}

	group, _ := m.Message.Attributes.Get("MessageGroupId")
	return f.in("group ID", group)
}

func (f Filter) in(field, text string) (Excerpt, bool) {
	haystack, _ := normalizeUpTo(text, math.MaxInt)
	for _, needle := range f.needles {
		if at := bytes.Index(haystack, []byte(needle)); at >= 0 {
			start, end := denormalize(text, at, at+len(needle))
			return excerpt(field, text, start, end), true
		}
	}
	return Excerpt{}, false
}

// minIDPrefix is the shortest prefix of a message ID that a text matches. A shorter one would match random IDs.
const minIDPrefix = 8

// identifiers are the system attributes whose complete values match without their names.
var identifiers = []string{"MessageDeduplicationId", "SequenceNumber", "AWSTraceHeader", "DeadLetterQueueSourceArn", "TopicArn"}

// inGenerated searches the message ID and the system attributes. They contain arbitrary digits, so no part of them matches but the start
// of the ID.
func (f Filter) inGenerated(idField, id string, system wire.Pairs) (Excerpt, bool) {
	needle := f.needles[0]
	if len(needle) >= minIDPrefix && strings.HasPrefix(id, needle) {
		return excerpt(idField, id, 0, len(needle)), true
	}

	for _, a := range system {
		rest, isNamed := strings.CutPrefix(needle, strings.ToLower(a.Name))
		isNamed = isNamed && len(rest) > 1 && (rest[0] == '=' || rest[0] == ':')
		if (isNamed && rest[1:] == normalize(a.Value)) || (slices.Contains(identifiers, a.Name) && needle == normalize(a.Value)) {
			text := a.Name + "=" + a.Value
			return excerpt("system attribute", text, len(a.Name)+1, len(text)), true
		}
	}
	return Excerpt{}, false
}
