package spec

import (
	"cmp"

	"sqsd/model"
	"sqsd/wire"
)

// The manual leaves two things open about a size limit. Before formatExactSizes a queue's size is an estimate, in which each message counts
// as an average of some of the queue's messages. And a leader does not count the entries that are still in flight. The specification
// therefore computes bounds, which coincide if the size is exact and the last few entries have not crossed the limit.

const (
	lateAfter       = wire.Time(250) // the age at which a copy is overdue
	entriesInFlight = 32             // upper bound, including the entry being proposed
)

// byteRange bounds an estimated size.
type byteRange struct{ least, most uint64 }

// backlog tracks the late copies in a queue.
type backlog struct {
	until wire.Time // when an overdue copy last arrived; copies published by then have waited behind it
	bytes byteRange // deletes reduce the rest of the queue first
}

// sizeView is a queue's size between two log entries.
type sizeView struct {
	bytes byteRange
	late  backlog
}

// sizing is the state that determines whether a queue is at its size limit.
type sizing struct {
	total             uint64    // the true size
	isEstimate        bool      // a message has counted as an average since the queue was last empty
	smallest, largest uint64    // bounds of the size that one message may count as
	mayUndercount     bool      // an older format may have counted some messages as empty, or as too small
	surplus           uint64    // by how much removed messages may have counted as more than was subtracted for them
	grown             byteRange // the size after the latest addition
	grownTo           uint64    // the message count after that addition; 0 in an older format
	late              backlog
	views             []sizeView // sizes before the latest entries; the leader saw one of them when it proposed the current entry
}

func (q *queueState) bytes() byteRange {
	if !q.isEstimate {
		return byteRange{q.total, q.total}
	}

	n := uint64(len(q.messages))
	b := byteRange{n * q.smallest, n * q.largest}
	if q.mayUndercount && n > 0 {
		return byteRange{0, b.most + q.surplus}
	}
	if 0 < n && n <= q.grownTo {
		removed := q.grownTo - n
		b.least = max(b.least, q.grown.least-min(q.grown.least, removed*q.largest))
		b.most = min(b.most, q.grown.most-removed*q.smallest)
	}
	return b
}

// countSend counts a send or a copy, even a duplicate. Messages of an older format may count as the average of these, up to and including
// the first message that is stored in formatAllSizesKnown.
func (q *queueState) countSend(m *wire.NewMessage) {
	q.happened.Sent++
	q.happened.SentBytes += uint64(wire.MessageSize(m))
	if q.grownTo == 0 {
		q.allowSize(q.happened.SentBytes / q.happened.Sent)
	}
}

func (z *sizing) allowSize(size uint64) {
	z.smallest, z.largest = min(cmp.Or(z.smallest, size), size), max(z.largest, size)
}

// grow must be called before a message is added to its queue.
func (s *Spec) grow(m *message) {
	q := m.queue
	size := uint64(wire.MessageSize(m.content))
	now := q.bytes()
	q.late.bytes = byteRange{min(q.late.bytes.least, now.least), min(q.late.bytes.most, now.most)}

	q.allowSize(size)
	q.total += size

	if len(q.messages) == 0 {
		q.surplus = 0
	}
	q.isEstimate = (q.isEstimate && len(q.messages) > 0) || s.format < formatAllSizesKnown
	q.mayUndercount = (q.mayUndercount && len(q.messages) > 0) || (s.format < formatAllSizesKnown && q.happened.Sent == 0)
	q.grown = byteRange{now.least + size, now.most + size}
	q.grownTo = 0
	if s.format >= formatAllSizesKnown {
		q.grownTo = uint64(len(q.messages)) + 1
	}
}

// shrink must be called when a message leaves its queue.
func (q *queueState) shrink(m *message, format byte) {
	size := uint64(wire.MessageSize(m.content))
	q.total -= size
	switch {
	case format < formatExactSizes:
		q.isEstimate = true
	case q.isEstimate && q.smallest < q.largest: // the message may have counted as less than is now subtracted, or as more
		q.mayUndercount = true
		q.surplus += q.largest - size
	}
}

// viewSizes must be called before each log entry.
func (s *Spec) viewSizes() {
	for _, q := range s.queues {
		q.views = append(q.views[max(0, len(q.views)+1-entriesInFlight):], sizeView{q.bytes(), q.late})
	}
}

// age returns how long a copy has waited at its source and been in transit. Before format 6 that includes the offset of the shards' times.
func (s *Spec) age(req *model.Accept, c *topicCopy) wire.Time {
	if req.Sent == 0 {
		return s.now - c.Published
	}
	return req.Sent - c.Published + max(0, s.now-req.Offset-req.Sent)
}

// sizeLimit returns 0 for a queue without a limit.
func (s *Spec) sizeLimit(q *queueState) uint64 {
	limit, _ := wire.SizeLimit(q.ownSizeLimit(), uint64(s.config.MaxQueueBytes))
	return limit
}

// isFullFor reports whether a queue may reject a copy for its size limit, and whether it must. ahead has the command's earlier copies.
func (s *Spec) isFullFor(req *model.Accept, q *queueState, c *topicCopy, ahead []*topicCopy) (may, must bool) {
	limit := s.sizeLimit(q)
	if limit == 0 || s.age(req, c) >= lateAfter {
		return false, false
	}
	for _, other := range ahead {
		if other.queue == c.queue && s.age(req, other) >= lateAfter {
			return false, false
		}
	}

	must = true
	for _, v := range q.views {
		isOnTime := s.now-s.age(req, c) > v.late.until
		may = may || (isOnTime && v.bytes.most >= limit+v.late.bytes.least)
		must = must && isOnTime && v.bytes.least >= limit+v.late.bytes.most
	}
	return may, may && must
}

// countLate must be called after a copy is added to its queue.
func (s *Spec) countLate(req *model.Accept, c *topicCopy) {
	if s.format < formatCatchUp {
		return
	}

	q := s.queue(c.queue)
	age := s.age(req, c)
	if age >= lateAfter {
		q.late.until = s.now
	}
	if size := uint64(wire.MessageSize(c.content)); s.now-age <= q.late.until {
		q.late.bytes = byteRange{q.late.bytes.least + size, q.late.bytes.most + size}
	}
}
