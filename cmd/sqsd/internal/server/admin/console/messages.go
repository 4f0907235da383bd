package console

import (
	"html/template"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin/triage"
	"sqsd/wire"
)

const (
	// messagesPerPage is how many messages are listed at once.
	messagesPerPage = 50
	// searchSlice is how long a search that has found something looks for more. The next request resumes where it stopped.
	searchSlice = 5 * time.Second
)

// listView selects a page of a queue's messages. The links to a message's actions carry it, so that they return to that page.
type listView struct {
	Find, State string
	After       uint64 // position after which the list starts
}

func parseListView(query url.Values) listView {
	after, _ := strconv.ParseUint(query.Get("after"), 10, 63)
	return listView{strings.TrimSpace(query.Get("find")), query.Get("state"), after}
}

// Searches reports whether a filter is set.
func (l listView) Searches() bool { return l.Find != "" || l.State != "" }

// String is the inverse of parseListView.
func (l listView) String() string {
	query := url.Values{}
	if l.After > 0 {
		query.Set("after", strconv.FormatUint(l.After, 10))
	}
	if l.Searches() {
		query.Set("find", l.Find)
		query.Set("state", l.State)
	}
	return query.Encode()
}

// address returns the URL of the list of a queue.
func (l listView) address(queue string) string {
	return strings.TrimSuffix("queue?name="+url.QueryEscape(queue)+"&"+l.String(), "&")
}

// messageList is a page of a queue's messages, in send order.
type messageList struct {
	listView
	queue    string
	Messages []message
	Problem  string // why the list may be incomplete
	Seen     uint64 // position of the last message scanned
	Looked   int    // number of messages scanned
	More     bool   // more messages may follow
}

// messages lists a queue's messages after a position, without receiving them.
func (v *visit) messages(h *queueHead) *messageList {
	l := &messageList{listView: h.List, queue: h.Name, Seen: h.List.After}
	if l.Searches() && v.isRefresh() {
		return l
	}

	if err := v.fill(l, triage.Do(v.do).Peek(h.Name)); err != nil {
		l.Problem = err.Text
	}
	return l
}

// fill finds the messages of a list. A search goes on until it has a match, so only a very large queue can yield an empty page early.
func (v *visit) fill(l *messageList, peek triage.Peek) *wire.Error {
	filter, rejected := triage.NewFilter(l.Find, nil, l.State)
	if rejected != nil {
		return rejected
	}
	if l.Searches() {
		if err := v.scans.Acquire(v.Context()); err != nil {
			return err
		}
		defer v.scans.Release()
	}

	for end := time.Now().Add(scanTimeout); ; {
		found, err := peek.Search(filter, l.Seen, messagesPerPage, time.Now().Add(searchSlice))
		l.Seen = found.Last
		l.Looked += found.Scanned
		l.More = found.More || err != nil
		for i := range found.Messages {
			l.Messages = append(l.Messages, v.newMessage(&found.Messages[i]))
		}

		if err != nil || !l.More || len(l.Messages) > 0 || time.Now().After(end) {
			rejected, _ = err.(*wire.Error)
			return rejected
		}
	}
}

// showNewest redirects to the last page of a queue's messages.
func showNewest(v *visit, h *queueHead) page {
	after, err := triage.Do(v.do).Peek(h.Name).WithoutScheduled().LastPage(h.Next, messagesPerPage)
	if rejected, ok := err.(*wire.Error); ok {
		return queueErrorPage(rejected)
	}
	return page{next: listView{After: after}.address(h.Name) + listAnchor}
}

// listAnchor scrolls a queue's page to its messages.
const listAnchor = "#messages-title"

// HasDeadLetters reports whether a listed message came from another queue.
func (l *messageList) HasDeadLetters() bool {
	return slices.ContainsFunc(l.Messages, func(m message) bool { return m.From != "" })
}

// States returns the states that a search can filter by.
func (l *messageList) States() []string {
	return []string{wire.Visible.String(), wire.InFlight.String(), triage.InBackoff, wire.Delayed.String()}
}

// From returns the URL of the list that starts after a position.
func (l *messageList) From(position uint64) template.URL {
	return template.URL(listView{l.Find, l.State, position}.address(l.queue) + listAnchor)
}
