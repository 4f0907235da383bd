package console

import (
	"html/template"
	"net/url"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/admin/triage"
	"sqsd/wire"
)

const (
	// messagesPerPage is how many messages are listed at once.
	messagesPerPage = 50
	// searchTimeout limits the duration of one search request. The next request resumes where it stopped.
	searchTimeout = 500 * time.Millisecond
)

// messageList is a page of a queue's messages, in send order.
type messageList struct {
	queue       string
	Find, State string
	Messages    []message
	Problem     string // why the list may be incomplete
	After       uint64 // position after which the list starts
	Seen        uint64 // position of the last message scanned
	Looked      int    // number of messages scanned
	More        bool   // more messages follow
	Newest      uint64 // position after which the newest page starts; 0 if there is only one page
}

// messages lists a queue's messages after a position, without receiving them.
func (v *visit) messages(h *queueHead) *messageList {
	l := &messageList{queue: h.Name, Find: strings.TrimSpace(v.FormValue("find")), State: v.FormValue("state")}
	l.After, _ = strconv.ParseUint(v.FormValue("after"), 10, 63)
	if h.Messages() > messagesPerPage && h.Next > messagesPerPage {
		l.Newest = h.Next - messagesPerPage - 1
	}

	filter, rejected := triage.NewFilter(l.Find, nil, l.State)
	if rejected != nil {
		l.Problem = rejected.Text
		return l
	}

	found, err := triage.Do(v.do).Peek(h.Name).Search(filter, l.After, messagesPerPage, time.Now().Add(searchTimeout))
	if rejected, ok := err.(*wire.Error); ok {
		l.Problem = rejected.Text
	}
	l.Seen = found.Last
	l.Looked = found.Scanned
	l.More = found.More
	for i := range found.Messages {
		l.Messages = append(l.Messages, v.newMessage(&found.Messages[i]))
	}
	return l
}

// States returns the states that a search can filter by.
func (l *messageList) States() []string {
	return []string{wire.Visible.String(), wire.InFlight.String(), triage.InBackoff, wire.Delayed.String()}
}

// From returns the URL of the list that starts after a position.
func (l *messageList) From(position uint64) template.URL {
	q := url.Values{"name": {l.queue}, "after": {strconv.FormatUint(position, 10)}}
	if l.Searches() {
		q["find"], q["state"] = []string{l.Find}, []string{l.State}
	}
	return template.URL("?" + q.Encode())
}

// Searches reports whether a filter is set.
func (l *messageList) Searches() bool { return l.Find != "" || l.State != "" }
