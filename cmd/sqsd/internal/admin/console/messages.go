package console

import (
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/wire"
)

const (
	// messagesPerPage is how many messages are listed at once.
	messagesPerPage = 50
	// searchTime bounds the work of one request that looks for messages. The next one goes on behind what it has seen.
	searchTime = 500 * time.Millisecond
	// choiceTime bounds the search for messages that are to move. It is shorter than the time for which the name of a deleted queue
	// stays refused: the places that were found are not those of another queue.
	choiceTime = 30 * time.Second
)

// messageList is some messages of a queue, in the order in which they were sent.
type messageList struct {
	queue       string
	Find, State string
	Messages    []message
	Problem     string // why there may be more
	After       uint64 // place behind which the list begins
	Seen        uint64 // place of the last message that was looked at
	Looked      int    // at how many messages
	More        bool   // there are messages behind these
	Newest      uint64 // place behind which the newest ones are, 0 if one list has all
}

// messages looks into a queue, from a place on. Nothing is received by that.
func (v *visit) messages(h *queueHead) *messageList {
	l := &messageList{queue: h.Name, Find: strings.TrimSpace(v.FormValue("find")), State: v.FormValue("state")}
	l.After, _ = strconv.ParseUint(v.FormValue("after"), 10, 63)
	l.Seen = l.After
	if h.Messages() > messagesPerPage && h.Next > messagesPerPage {
		l.Newest = h.Next - messagesPerPage - 1
	}
	most := int32(messagesPerPage)
	if l.Searches() {
		most = wire.MaxPeekResults
	}
	for until := time.Now().Add(searchTime); ; {
		resp, err := v.do(&wire.PeekRequest{QueueRef: ref(h.Name), After: l.Seen, MaxResults: wire.Int(most)})
		if err != nil {
			l.Problem = err.Text
			return l
		}
		l.take(resp.(*wire.PeekResponse))
		if !l.More || !l.Searches() || len(l.Messages) == messagesPerPage || time.Now().After(until) {
			return l
		}
	}
}

// matchingPositions returns the positions of the visible messages that match a filter, oldest first, up to the limit of a move task.
func (v *visit) matchingPositions(queueName, find string) (places []uint64, err *wire.Error) {
	l := &messageList{Find: find, State: wire.Visible.String(), More: true}
	for until := time.Now().Add(choiceTime); l.More; {
		if time.Now().After(until) {
			return nil, wire.Errorf(wire.ServiceUnavailable, "Nothing was moved: the queue has too many messages to filter in time.")
		}
		resp, err := v.do(&wire.PeekRequest{QueueRef: ref(queueName), After: l.Seen, MaxResults: wire.Int(wire.MaxPeekResults)})
		if err != nil {
			return nil, err
		}
		seen := resp.(*wire.PeekResponse)
		l.More = seen.More
		for i := range seen.Messages {
			if l.Seen = seen.Messages[i].Position; l.wants(&seen.Messages[i]) {
				places = append(places, l.Seen)
			}
			if len(places) == wire.MaxMovePositions {
				return places, nil
			}
		}
	}
	if len(places) == 0 {
		return nil, wire.Errorf(wire.InvalidParameterValue, "Nothing was moved: no visible message matches the filter.")
	}
	return places, nil
}

// States are those that one may look for.
func (l *messageList) States() []wire.MessageState {
	return []wire.MessageState{wire.Visible, wire.InFlight, wire.Delayed}
}

// From is the address of the list behind another place.
func (l *messageList) From(place uint64) template.URL {
	q := url.Values{"name": {l.queue}, "after": {strconv.FormatUint(place, 10)}}
	if l.Searches() {
		q["find"], q["state"] = []string{l.Find}, []string{l.State}
	}
	return template.URL("?" + q.Encode())
}

// Searches says whether not all messages are wanted.
func (l *messageList) Searches() bool { return l.Find != "" || l.State != "" }

// take keeps those that are wanted, up to a page of them.
func (l *messageList) take(seen *wire.PeekResponse) {
	l.More = seen.More
	for i := range seen.Messages {
		if len(l.Messages) == messagesPerPage {
			l.More = true
			return
		}
		m := &seen.Messages[i]
		l.Seen = m.Position
		l.Looked++
		if l.wants(m) {
			l.Messages = append(l.Messages, newMessage(m))
		}
	}
}

// minIDPrefix is the shortest prefix of a message ID that a filter matches. A shorter one would match random IDs.
const minIDPrefix = 8

// wants reports whether a message matches the state and the text of the filter, ignoring case. The text matches any part of what the
// sender wrote: the body, a message attribute as name=value, or the message group ID. Generated values contain arbitrary digits, so a
// message ID matches only by prefix, and a system attribute only as a complete Name=value.
func (l *messageList) wants(m *wire.PeekedMessage) bool {
	if l.State != "" && m.State.String() != l.State {
		return false
	}
	find := strings.ToLower(l.Find)
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), find) }
	group, _ := m.Message.Attributes.Get("MessageGroupId")
	return !m.Undecryptable && has(m.Message.Body) || has(group) ||
		len(find) >= minIDPrefix && strings.HasPrefix(m.Message.MessageID, find) ||
		slices.ContainsFunc(m.Message.MessageAttributes, func(a wire.MessageAttribute) bool { return has(a.Name + "=" + a.StringValue) }) ||
		slices.ContainsFunc(m.Message.Attributes, func(a wire.Pair) bool { return strings.EqualFold(a.Name+"="+a.Value, find) })
}
