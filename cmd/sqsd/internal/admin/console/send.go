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

	"sqsd/wire"
)

// sendPage is the form for a message to a queue.
type sendPage struct {
	queueHead
	messageForm
}

// messageForm is the fields of a message, as they were filled in.
type messageForm struct {
	Body, Delay, Group, Dedup string
	CRLF                      bool   // lines of the body end as on Windows, which a browser cannot tell
	Given                     []fact // attributes; binary ones as base64
	ForTopic                  bool
}

// spareRows is how many empty rows a form has for more.
const spareRows = 2

// Rows are the attributes with empty ones to fill in.
func (s *messageForm) Rows() []fact { return withSpare(s.Given, s.MaxAttributes()) }

// MaxAttributes returns how many attributes the message can have.
func (s *messageForm) MaxAttributes() int {
	if s.ForTopic {
		return wire.MaxPublishAttributes
	}
	return wire.MaxMessageAttributes
}

func withSpare(rows []fact, most int) []fact {
	return append(rows[:len(rows):len(rows)], make([]fact, max(0, min(spareRows, most-len(rows))))...)
}

func send(v *visit) page {
	h, err := v.head("send")
	if err != nil {
		return noQueue(err)
	}
	s := &sendPage{queueHead: *h}
	p := page{template: "send", title: h.Name, data: s}
	if v.Method != http.MethodPost {
		return p.withError(v.sendAgain(s))
	}
	if isComplete := s.read(v.Request); !isComplete {
		return p
	}
	m, err := s.message()
	if err == nil {
		_, err = v.do(&wire.SendMessageRequest{QueueRef: ref(s.Name), NewMessage: *m})
	}
	p.next = fmt.Sprintf("queue?name=%s&done=sent&after=%d", h.Name, max(h.Next, 1)-1)
	return p.withError(err)
}

// sendAgain fills the form with the message that a request names, if it names one.
func (v *visit) sendAgain(s *sendPage) *wire.Error {
	if s.FIFO {
		s.Dedup = rand.Text() // so that it is no duplicate
	}
	if v.FormValue("place") == "" {
		return nil
	}
	m, err := v.message(cmp.Or(v.FormValue("of"), s.Name))
	switch {
	case err != nil:
		return err
	case m == nil:
		return wire.Errorf(wire.ResourceNotFound, "The message is no longer in the queue.")
	case m.Undecryptable:
		return wire.Errorf(wire.ServiceUnavailable, "%s", m.Message.Body)
	}
	s.Body, s.CRLF = m.Message.Body, strings.Contains(m.Message.Body, "\r\n")
	s.Group, _ = m.Message.Attributes.Get("MessageGroupId")
	for i := range m.Message.MessageAttributes {
		a := &m.Message.MessageAttributes[i]
		value := a.StringValue
		if a.IsBinary() {
			value = base64.StdEncoding.EncodeToString(a.BinaryValue)
		}
		s.Given = append(s.Given, fact{a.Name, a.DataType, value})
	}
	return nil
}

// read takes what was filled in. It returns false if the user only asks for more rows.
func (s *messageForm) read(r *http.Request) (isComplete bool) {
	s.Delay, s.Group, s.Dedup = r.PostFormValue("delay"), r.PostFormValue("group"), r.PostFormValue("dedup")
	s.Body, s.CRLF = r.PostFormValue("body"), r.PostFormValue("crlf") != ""
	if !s.CRLF {
		s.Body = plainLines(s.Body)
	}
	s.Given = rowsOf(r, "attribute")
	if r.PostForm.Has("more") { // the empty rows stay, so that each click adds some
		s.Given = append(s.Given, make([]fact, max(0, min(len(r.PostForm["attribute"]), s.MaxAttributes())-len(s.Given)))...)
		return false
	}
	return true
}

// plainLines undoes what browsers do to the ends of lines.
func plainLines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// rowsOf reads the rows of a form that have something in them.
func rowsOf(r *http.Request, field string) (rows []fact) {
	kinds, values := r.PostForm[field+"-kind"], r.PostForm[field+"-value"]
	for i, name := range r.PostForm[field] {
		row := fact{Name: strings.TrimSpace(name)}
		if i < len(kinds) {
			row.Kind = kinds[i]
		}
		if i < len(values) {
			row.Value = plainLines(values[i])
		}
		if row.Name != "" || row.Value != "" {
			rows = append(rows, row)
		}
	}
	return rows
}

// message is the message that was filled in.
func (s *messageForm) message() (*wire.NewMessage, *wire.Error) {
	m := &wire.NewMessage{MessageBody: s.Body, MessageGroupID: s.Group, MessageDeduplicationID: s.Dedup}
	var err *wire.Error
	if m.DelaySeconds, err = number("Delivery delay", s.Delay); err != nil {
		return nil, err
	}
	for _, row := range s.Given {
		a := wire.MessageAttribute{Name: row.Name, DataType: cmp.Or(row.Kind, "String"), StringValue: row.Value}
		if a.IsBinary() {
			bytes, err := base64.StdEncoding.DecodeString(strings.TrimSpace(row.Value))
			if err != nil {
				return nil, wire.BadValue(row.Name, row.Value, "A Binary value must be base64-encoded.")
			}
			a.StringValue, a.BinaryValue = "", bytes
		}
		m.MessageAttributes = append(m.MessageAttributes, a)
	}
	return m, inOrder(m.MessageAttributes)
}

// inOrder sorts attributes by name, and rejects duplicate names.
func inOrder(attributes wire.MessageAttributes) *wire.Error {
	slices.SortFunc(attributes, func(a, b wire.MessageAttribute) int { return strings.Compare(a.Name, b.Name) })
	for i := 1; i < len(attributes); i++ {
		if name := attributes[i].Name; name == attributes[i-1].Name {
			return wire.BadValue("Attribute", name, "Attribute names must be unique.")
		}
	}
	return nil
}

// number reads an optional one.
func number(name, text string) (wire.OptInt, *wire.Error) {
	if text = strings.TrimSpace(text); text == "" {
		return wire.OptInt{}, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		return wire.OptInt{}, wire.BadValue(name, text, "It must be a whole number.")
	}
	return wire.Int(int32(n)), nil
}
