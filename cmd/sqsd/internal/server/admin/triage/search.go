package triage

import (
	"iter"
	"time"

	"sqsd/wire"
)

// Peek reads up to limit messages of one queue after a position, without receiving them.
type Peek func(after uint64, limit int32) (*wire.PeekResponse, error)

// Do executes a request on behalf of a user.
type Do func(wire.Request) (wire.Response, *wire.Error)

// Peek returns the function that reads a queue. Its errors are of type *wire.Error.
func (do Do) Peek(queue string) Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		resp, err := do(&wire.PeekRequest{QueueRef: wire.QueueRef{QueueURL: queue, Name: queue}, After: after, MaxResults: wire.Int(limit)})
		if err != nil {
			return nil, err
		}
		return resp.(*wire.PeekResponse), nil
	}
}

// WithoutScheduled hides scheduled messages until they enter the queue, so that every new message follows the last one seen.
func (peek Peek) WithoutScheduled() Peek {
	return func(after uint64, limit int32) (*wire.PeekResponse, error) {
		page, err := peek(after, limit)
		if err != nil {
			return nil, err
		}
		for i := range page.Messages {
			if wire.IsScheduled(page.Messages[i].Position) {
				return &wire.PeekResponse{Messages: page.Messages[:i]}, nil
			}
		}
		return page, nil
	}
}

// scan yields the messages after a position in send order, or an error.
func (peek Peek) scan(after uint64, pageSize int32) iter.Seq2[*wire.PeekedMessage, error] {
	return func(yield func(*wire.PeekedMessage, error) bool) {
		for more := true; more; {
			page, err := peek(after, pageSize)
			if err != nil {
				yield(nil, err)
				return
			}
			for i := range page.Messages {
				after = page.Messages[i].Position
				if !yield(&page.Messages[i], nil) {
					return
				}
			}
			more = page.More
		}
	}
}

// Results is a page of search results.
type Results struct {
	Messages []Message
	Scanned  int    // number of messages that were examined
	Last     uint64 // position after which the search continues
	More     bool   // there are messages after Last
}

// maxResultBytes ends a page of large messages early.
const maxResultBytes = 4 << 20

// Search returns up to limit messages after a position that a filter selects. With a deadline it may return fewer: it stops then, or at
// maxResultBytes. With an error it returns what it has found so far.
func (peek Peek) Search(f Filter, after uint64, limit int, deadline time.Time) (Results, error) {
	r := Results{Last: after}
	pageSize := wire.MaxPeekResults
	bytes := 0
	if f.IsEmpty() {
		pageSize = min(limit+1, pageSize)
	}

	counting := Peek(func(after uint64, limit int32) (*wire.PeekResponse, error) {
		page, err := peek(after, limit)
		if err == nil {
			r.Scanned += page.Omitted
		}
		return page, err
	})

	for peeked, err := range counting.scan(after, int32(pageSize)) {
		if err != nil {
			return r, err
		}
		stopsEarly := r.Scanned > 0 && !deadline.IsZero() && (bytes >= maxResultBytes || time.Now().After(deadline))
		r.More = len(r.Messages) == limit || stopsEarly
		if r.More {
			break
		}

		r.Last = peeked.Position
		r.Scanned++
		if m, ok := f.Match(peeked); ok {
			r.Messages = append(r.Messages, m)
			bytes += wire.MessageSize(&wire.NewMessage{MessageBody: m.Message.Body, MessageAttributes: m.Message.MessageAttributes})
		}
	}
	return r, nil
}

// End returns the position of the newest message, or 0 if the queue is empty. It doubles its step until it has passed the end and then
// bisects, so it takes a logarithmic number of peeks even while messages arrive.
func (peek Peek) End() (end uint64, err error) {
	for step, passed := uint64(1), false; step > 0; {
		page, err := peek(end+step-1, 1)
		switch {
		case err != nil:
			return 0, err
		case len(page.Messages) == 0:
			passed = true
		default:
			end = page.Messages[0].Position
		}

		if passed {
			step /= 2
		} else {
			step *= 2
		}
	}
	return end, nil
}

// LastPage returns the position after which the queue's last page of up to limit messages starts. end is a position near the newest
// message. Positions have gaps where messages were deleted, so it bisects.
func (peek Peek) LastPage(end uint64, limit int32) (after uint64, err error) {
	for after < end {
		middle := after + (end-after)/2
		page, err := peek(middle, limit)
		switch {
		case err != nil:
			return 0, err
		case page.More:
			after = middle + 1
		default:
			end = middle
		}
	}
	return after, nil
}
