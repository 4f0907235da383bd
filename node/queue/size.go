package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// From format 4 a queue tracks the bytes of its messages. An exact count would make every replica read each message that it deletes. The
// queue instead divides its ordinals into a few segments, and a removed message counts as the average of its segment. The result is exact
// while the sizes within each segment are equal, and the error of a segment disappears with its last message.

// maxSegments is the maximum number of segments per queue.
const maxSegments = 16

// segment counts the messages with ordinals in [first, end).
type segment struct{ first, end, messages, bytes uint64 }

// segments is sorted by ordinal. Invariant: segments do not overlap, and none is empty.
type segments []segment

func (all *segments) code(c *codec.Coder) {
	codec.List(c, (*[]segment)(all), 4, maxSegments, func(c *codec.Coder, s *segment) {
		if c.Uints(&s.first, &s.end, &s.messages, &s.bytes); s.messages == 0 {
			c.Fail(codec.ErrNumber)
		}
	})
}

func (all segments) total() (messages, bytes uint64) {
	for _, s := range all {
		messages, bytes = messages+s.messages, bytes+s.bytes
	}
	return messages, bytes
}

// suits reports whether a message would leave the segment's average about the same.
func (s *segment) suits(bytes uint64) bool { return bytes <= 4*s.bytes/s.messages+1024 }

func (all segments) find(ordinal uint64) int {
	return slices.IndexFunc(all, func(s segment) bool { return s.first <= ordinal && ordinal < s.end })
}

// add counts a message. A message that returns from a transfer stays uncounted if its segment no longer exists.
func (all *segments) add(ordinal, bytes uint64) {
	i := len(*all) - 1
	if i >= 0 && ordinal < (*all)[i].end {
		if i = all.find(ordinal); i < 0 {
			return
		}
	} else if messages, _ := all.total(); i < 0 || (*all)[i].messages > messages/(maxSegments/2) || !(*all)[i].suits(bytes) {
		all.mergeIfFull()
		*all = append(*all, segment{first: ordinal})
		i = len(*all) - 1
	}
	s := &(*all)[i]
	s.end, s.messages, s.bytes = max(s.end, ordinal+1), s.messages+1, s.bytes+bytes
}

// mergeIfFull merges the adjacent pair with the fewest messages if there are already maxSegments segments.
func (all *segments) mergeIfFull() {
	s := *all
	if len(s) < maxSegments {
		return
	}
	at := 0
	for i := range len(s) - 1 {
		if s[i].messages+s[i+1].messages < s[at].messages+s[at+1].messages {
			at = i
		}
	}
	s[at] = segment{s[at].first, s[at+1].end, s[at].messages + s[at+1].messages, s[at].bytes + s[at+1].bytes}
	*all = slices.Delete(s, at+1, at+2)
}

func (all *segments) remove(ordinal uint64) {
	i := all.find(ordinal)
	if i < 0 {
		return
	}
	s := &(*all)[i]
	s.bytes -= s.bytes / s.messages
	if s.messages--; s.messages == 0 {
		*all = slices.Delete(*all, i, i+1)
	}
}

// countBytes adds a message to its queue's size.
func (m *Machine) countBytes(q *queue, ordinal uint64, r *message) {
	if m.format >= codec.FormatQueueSizes {
		q.sizes.add(ordinal, uint64(wire.MessageSize(&wire.NewMessage{MessageBody: r.body, MessageAttributes: r.attributes})))
	}
}

// bytes estimates the size of the queue's messages. Uncounted ones, such as those from before format 4, are taken to be of average size.
func (q *queue) bytes() uint64 {
	counted, bytes := q.sizes.total()
	stored := uint64(q.stored())
	switch {
	case stored < counted: // a repair has dropped messages
		return bytes / counted * stored
	case counted > 0 && q.Sent == 0:
		return bytes + (stored-counted)*(bytes/counted)
	}
	return bytes + (stored-counted)*(q.SentBytes/max(q.Sent, 1))
}

// Size returns the bytes of a queue's messages and the value of its [wire.SizeLimitTag]. Both are zero if there is no such queue.
func (m *Machine) Size(queueName string) (bytes uint64, limit string) {
	q, ok := m.names.Get(queueName)
	if !ok {
		return 0, ""
	}
	limit, _ = q.tags.Get(wire.SizeLimitTag)
	return q.bytes(), limit
}

// MessageSizes returns the number of messages in a queue, their mean size, and an upper bound on the size of each, which it estimates from
// the segments' means. It does not read the store. All results are zero if the queue is empty or does not exist.
func (m *Machine) MessageSizes(id ID) (count, mean, largest int) {
	q := m.queues[id]
	if q == nil || q.stored() == 0 {
		return 0, 0, 0
	}
	count = q.stored()
	mean = int(q.bytes() / uint64(count))
	largest = mean
	for _, s := range q.sizes {
		largest = max(largest, int(s.bytes/s.messages))
	}
	return count, mean, largest
}
