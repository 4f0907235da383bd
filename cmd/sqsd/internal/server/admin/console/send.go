package console

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/node/queue"
	"sqsd/wire"
	"sqsd/wire/units"
)

// sendPage is the form for a message to a queue.
type sendPage struct {
	queueHead
	messageForm
}

// MaxDelay returns the longest delay that the queue's tag allows, or "".
func (p sendPage) MaxDelay() string { return p.Setting(wire.MaxDelayTag).InEffect }

// messageForm holds the user's input for a message.
type messageForm struct {
	Body, Delay, Group, Dedup string
	Trace                     string       // the trace header of a message that is resent
	Given                     []namedValue // attributes; binary ones as base64
	ForTopic                  bool
}

// spareRows is the number of empty rows that a form offers for new entries.
const spareRows = 2

// Rows returns the attributes, followed by empty rows.
func (s *messageForm) Rows() []namedValue { return withSpare(s.Given, s.MaxAttributes()) }

// MaxAttributes returns how many attributes the message can have.
func (s *messageForm) MaxAttributes() int {
	if s.ForTopic {
		return wire.MaxPublishAttributes
	}
	return wire.MaxMessageAttributes
}

func withSpare(rows []namedValue, limit int) []namedValue {
	return append(rows[:len(rows):len(rows)], make([]namedValue, max(0, min(spareRows, limit-len(rows))))...)
}

func send(v *visit, h *queueHead) page {
	s := &sendPage{queueHead: *h}
	p := page{template: "send", title: h.Name, data: s}
	if v.Method != http.MethodPost {
		return p.withError(v.prefillResend(s))
	}

	if isComplete := s.read(v.Request); !isComplete {
		return p
	}
	m, err := s.message()
	if err == nil {
		err = v.doSend(&wire.SendMessageRequest{QueueRef: ref(s.Name), NewMessage: *m}, h.Next)
	}

	p.next = "queue?name=" + h.Name + "&done=sent"
	if err == nil && !m.HasLongDelay() { // the position of a scheduled message is unknown
		p.next += fmt.Sprint("&after=", max(h.Next, 1)-1)
	}
	return p.withError(err)
}

// doSend sends or publishes one message. Unlike the API, it fails for a duplicate. next is the next position of the queue or topic.
func (v *visit) doSend(req wire.Request, next uint64) *wire.Error {
	resp, err := v.do(req)
	sent, _ := resp.(*wire.SendMessageResponse)
	if published, ok := resp.(*wire.PublishResponse); ok && len(published.Messages) > 0 {
		sent = &published.Messages[0]
	}

	if err == nil && sent != nil && queue.IsDuplicate(sent.SequenceNumber, next) {
		return wire.Errorf(wire.InvalidParameterValue, "The message was discarded as a duplicate of message %s, which had the same "+
			"deduplication ID within the last five minutes. Enter another deduplication ID.", sent.MessageID)
	}
	return err
}

// prefillResend prefills the form with the message that the request names, if any.
func (v *visit) prefillResend(s *sendPage) *wire.Error {
	if s.FIFO {
		s.Dedup = rand.Text() // prevents deduplication
	}
	if v.FormValue("place") == "" || v.isRefresh() {
		return nil
	}

	m, err := v.message(triage.Do(v.do).Peek(cmp.Or(v.FormValue("of"), s.Name)))
	switch {
	case err != nil:
		return err
	case m == nil:
		return wire.Errorf(wire.ResourceNotFound, "The message is no longer in the queue.")
	case m.Undecryptable:
		return wire.Errorf(wire.ServiceUnavailable, "%s", m.Message.Body)
	}

	s.Body = m.Message.Body
	s.Trace, _ = m.Message.Attributes.Get(wire.AttrTraceHeader)
	s.Group, _ = m.Message.Attributes.Get("MessageGroupId")
	for i := range m.Message.MessageAttributes {
		a := &m.Message.MessageAttributes[i]
		value := a.StringValue
		if a.IsBinary() {
			value = base64.StdEncoding.EncodeToString(a.BinaryValue)
		}
		s.Given = append(s.Given, namedValue{a.Name, a.DataType, value})
	}
	return nil
}

// read parses the submitted form. It returns false if the user only asks for more rows.
func (s *messageForm) read(r *http.Request) (isComplete bool) {
	s.Delay = r.PostFormValue("delay")
	s.Group = r.PostFormValue("group")
	s.Dedup = r.PostFormValue("dedup")
	s.Trace = r.PostFormValue("trace")
	s.Body = restoreLineBreaks(r.PostFormValue("body"), r.PostFormValue("body-breaks"))

	s.Given = rowsOf(r, "attribute")
	if r.PostForm.Has("more") { // the empty rows stay, so that each click adds some
		s.Given = append(s.Given, make([]namedValue, max(0, min(len(r.PostForm["attribute"]), s.MaxAttributes())-len(s.Given)))...)
		return false
	}
	return true
}

// normalizeNewlines converts the CRLF line endings that browsers submit to LF.
func normalizeNewlines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// A text area turns every line break into CRLF, so a hidden field beside it lists the original ones, with a letter for each.
var (
	breakLetters = map[string]byte{"\n": 'n', "\r": 'r', "\r\n": 'c'}
	letterBreaks = map[byte]string{'n': "\n", 'r': "\r", 'c': "\r\n"}
)

// cutLine splits a text around its first line break, which is "" if there is none.
func cutLine(text string) (line, lineBreak, rest string) {
	start := strings.IndexAny(text, "\r\n")
	if start < 0 {
		return text, "", ""
	}
	end := start + 1
	if strings.HasPrefix(text[start:], "\r\n") {
		end++
	}
	return text[:start], text[start:end], text[end:]
}

// lineBreaksOf returns the letters for the line breaks of a text, or "" if all are LF.
func lineBreaksOf(text string) string {
	if !strings.Contains(text, "\r") {
		return ""
	}
	var letters []byte
	for _, found, rest := cutLine(text); found != ""; _, found, rest = cutLine(rest) {
		letters = append(letters, breakLetters[found])
	}
	return string(letters)
}

// restoreLineBreaks gives a submitted text the line breaks of [lineBreaksOf]. Additional lines end like the last one.
func restoreLineBreaks(text, letters string) string {
	var b strings.Builder
	b.Grow(len(text))
	ending := "\n"
	for {
		line, found, rest := cutLine(text)
		b.WriteString(line)
		if found == "" {
			return b.String()
		}

		if letters != "" {
			ending = cmp.Or(letterBreaks[letters[0]], ending)
			letters = letters[1:]
		}
		b.WriteString(ending)
		text = rest
	}
}

// itemAt returns an item of a repeated form field, or "".
func itemAt(items []string, i int) string {
	if i < len(items) {
		return items[i]
	}
	return ""
}

// rowsOf returns the non-empty rows of a form.
func rowsOf(r *http.Request, field string) (rows []namedValue) {
	kinds, values, breaks := r.PostForm[field+"-kind"], r.PostForm[field+"-value"], r.PostForm[field+"-breaks"]
	for i, name := range r.PostForm[field] {
		row := namedValue{strings.TrimSpace(name), itemAt(kinds, i), restoreLineBreaks(itemAt(values, i), itemAt(breaks, i))}
		if row.Name != "" || row.Value != "" {
			rows = append(rows, row)
		}
	}
	return rows
}

// delay reads a number of seconds or a duration.
func (s *messageForm) delay() (wire.OptInt, *wire.Error) {
	const name = "Delivery delay"
	if seconds, err := number(name, s.Delay); err == nil {
		return seconds, nil
	}
	switch d, err := units.ParseDuration(s.Delay); {
	case err != nil:
		return wire.OptInt{}, wire.BadValue(name, s.Delay, fmt.Sprintf("It must be a whole number of seconds or a duration; %v.", err))
	case d%time.Second != 0 || d > wire.MaxLongDelaySeconds*time.Second:
		return wire.OptInt{}, wire.BadValue(name, s.Delay, "It must be a whole number of seconds, and at most 365 days.")
	default:
		return wire.Int(int32(d / time.Second)), nil
	}
}

// message builds the message from the form's input.
func (s *messageForm) message() (*wire.NewMessage, *wire.Error) {
	m := &wire.NewMessage{MessageBody: s.Body, MessageGroupID: s.Group, MessageDeduplicationID: s.Dedup}
	var err *wire.Error
	if m.DelaySeconds, err = s.delay(); err != nil {
		return nil, err
	}

	if s.Trace != "" {
		m.MessageSystemAttributes = wire.MessageAttributes{{Name: wire.AttrTraceHeader, DataType: "String", StringValue: s.Trace}}
	}
	for _, row := range s.Given {
		a := wire.MessageAttribute{Name: row.Name, DataType: cmp.Or(row.Kind, "String"), StringValue: row.Value}
		if a.IsBinary() {
			bytes, err := base64.StdEncoding.DecodeString(strings.TrimSpace(row.Value))
			if err != nil {
				return nil, wire.BadValue(row.Name, row.Value, "A Binary value must be base64-encoded.")
			}
			a.StringValue = ""
			a.BinaryValue = bytes
		}
		m.MessageAttributes = append(m.MessageAttributes, a)
	}
	return m, sortAttributes(m.MessageAttributes)
}

// sortAttributes sorts attributes by name, and rejects duplicate names.
func sortAttributes(attributes wire.MessageAttributes) *wire.Error {
	slices.SortFunc(attributes, func(a, b wire.MessageAttribute) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(attributes); i++ {
		if name := attributes[i].Name; name == attributes[i-1].Name {
			return wire.BadValue("Attribute", name, "Attribute names must be unique.")
		}
	}
	return nil
}

// number parses an optional integer.
func number(name, text string) (wire.OptInt, *wire.Error) {
	text = strings.TrimSpace(text)
	if text == "" {
		return wire.OptInt{}, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return wire.OptInt{}, wire.BadValue(name, text, "It must be a whole number.")
	}
	return wire.Int(int32(n)), nil
}
