package queue

import (
	"time"

	"sqsd/node/codec"
	"sqsd/wire"
)

// Retry backoff has no state per message. Whenever a receive or a visibility change sets a message's deadline, the deadline includes the
// backoff, so the message waits in flight: it keeps its receipt handle and blocks its FIFO group, as if its consumer had extended the
// visibility timeout.

// backoffAfter returns how long a message waits when the visibility timeout of its latest receive ends. The receive that reaches the
// maximum count has no retry to wait for, so the message is dead-lettered without delay.
func (m *Machine) backoffAfter(q *queue, s *state) wire.Time {
	b := q.backoff
	if b.Initial == 0 || s.receives == q.redrive.maxReceives && q.redrive.target != q.name {
		return 0
	}
	m.probe(ProbeBackoff)
	delay := b.Initial
	for n := uint32(1); n < s.receives && delay < b.Max && b.Factor > 100; n++ {
		delay = delay * time.Duration(b.Factor) / 100
	}
	ms := min(delay, b.Max).Milliseconds()
	return wire.Time(ms - ms*int64(b.Jitter)*jitterShare(s)/(100*jitterShares))
}

const jitterShares = 1 << 10

// jitterShare returns a number below jitterShares. Multiples of the golden ratio spread messages with consecutive ordinals evenly.
func jitterShare(s *state) int64 {
	return int64((uint32(s.ordinal) + s.receives) * 0x9e3779b9 >> 22)
}

// tagsToCompare returns the tags of an existing queue that a CreateQueue must match. A program that creates its queue with tags at every
// start keeps working after an operator has added a backoff.
func (m *Machine) tagsToCompare(q *queue, req *wire.CreateQueueRequest) wire.Pairs {
	if _, found := wire.BackoffTagIn(req); found || m.format < codec.FormatRetryBackoff {
		return q.tags
	}
	return q.tags.Without(wire.RetryBackoffTag)
}

// withBackoffOf returns a queue's attributes after a request has set its tags. A tag takes effect only through this copy, so one that an
// earlier release stored stays inactive. An import restores the attribute as it was in the backup.
func (m *Machine) withBackoffOf(req wire.Request, attributes wire.Pairs) wire.Pairs {
	text, found := wire.BackoffTagIn(req)
	if !found || IsImport(req) || m.format < codec.FormatRetryBackoff {
		return attributes
	}
	b, _ := wire.ParseBackoff(text) // an invalid value means no backoff; only an older node forwards one
	return wire.MergeAttributes(attributes, wire.Pairs{{Name: wire.AttrRetryBackoff, Value: b.String()}})
}
