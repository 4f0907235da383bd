package triage

import (
	"context"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

// Sieve is a backend that applies the Find of peeks. Sending a message to the client costs much more than reading and matching it.
type Sieve struct{ Next wire.Backend }

// sieveTime is how long a peek keeps reading pages without a match. It stays far below any timeout.
const sieveTime = 250 * time.Millisecond

// Do implements [wire.Backend]. It returns the matches of the first page that has any. It keeps the last message that it has read in any
// case, because the next peek continues after that one.
func (s Sieve) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	peek, isPeek := req.(*wire.PeekRequest)
	if !isPeek || peek.Find == "" {
		return s.Next.Do(ctx, req)
	}
	f, err := NewFilter(peek.Find, nil, "")
	if err != nil {
		return nil, err
	}

	after := peek.After
	read := 0
	for deadline := time.Now().Add(sieveTime); ; {
		next := *peek
		next.After = after
		next.Find = ""
		resp, err := s.Next.Do(ctx, &next)
		if err != nil {
			return nil, err
		}

		page := *resp.(*wire.PeekResponse)
		read += len(page.Messages)
		hasMatch := f.sift(&page)
		if hasMatch || !page.More || time.Now().After(deadline) {
			page.Omitted = read - len(page.Messages)
			return &page, nil
		}

		after = page.Messages[0].Position
		if client := flow.ClientOf(ctx); client != nil { // searches that wait for memory while they hold some would deadlock
			client.Hold("", nil, nil)
		}
	}
}

// sift removes the messages of a page that do not match, except its last one.
func (f Filter) sift(page *wire.PeekResponse) (hasMatch bool) {
	all := page.Messages
	page.Messages = nil
	for i := range all {
		_, matches := f.Match(&all[i])
		hasMatch = hasMatch || matches
		if matches || i == len(all)-1 {
			page.Messages = append(page.Messages, all[i])
		}
	}
	return hasMatch
}

// Find returns the text with which a [Sieve] keeps every message that the filter needs, or "" if there is none.
func (f Filter) Find() string {
	switch {
	case len(f.ids) == 1:
		return slices.Collect(maps.Keys(f.ids))[0]
	case len(f.ids) == 0 && utf8.ValidString(f.text):
		return f.text
	}
	return ""
}
