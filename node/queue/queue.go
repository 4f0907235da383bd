package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// ID identifies one incarnation of a queue within its shard. IDs are never reused, so a queue that is deleted and created again gets a
// new one.
type ID uint64

// queue is one incarnation of a queue. Each of its messages is fresh, visible in a group, in flight, or delayed.
type queue struct {
	id ID
	catalog
	settings
	isFIFO bool
	counts

	fresh        set[run, *run] // between firstRun and lastRun
	ungrouped    group          // messages without a message group id; unused in a FIFO queue
	turns        set[turn, *turn]
	delayed      set[delayed, *delayed]
	ages         set[age, *age]
	dedupRecords set[dedupRecord, *dedupRecord]
	inFlight     flight
	sizes        segments
	tasks        []*task // the latest move tasks from this queue, the newest at the end

	subscriptions []*subscription // of a topic, by ID
	// oldestFrom is an ordinal: there is no message before it.
	oldestFrom uint64

	emptyReceives uint64 // answered by this replica
	tallied       tally  // what indexes.sum includes of the queue

	due     wire.Time // when a timer ends next, or never
	timer   int       // in Machine.timers
	seen    int       // how many messages could be received at the last notice
	deleted bool
	behind  bool // in Machine.behind

	changed  bool // in changes.queues
	reported bool // in changes.reports
}

func newQueue(id ID, c catalog, s settings) *queue {
	q := &queue{}
	q.reset(id, c, s)
	return q
}

// reset makes q an empty queue.
func (q *queue) reset(id ID, c catalog, s settings) {
	*q = queue{id: id, catalog: c, settings: s, isFIFO: wire.IsFIFO(c.name), counts: counts{next: 1}, inFlight: newFlight(), due: never}
}

// catalog is what clients have set of a queue.
type catalog struct {
	name       string
	nonce      uint64 // see Machine.newNonce
	keyspace   uint64 // of its messages, see keys.go
	attributes wire.Pairs
	tags       wire.Pairs
	created    wire.Time
	modified   wire.Time
	purged     wire.Time // when it was last purged, or never
}

// Code implements codec.Record.
func (r *catalog) Code(c *codec.Coder) {
	c.Format(1)
	c.String(&r.name)
	c.Word(&r.nonce)
	c.Uint(&r.keyspace)
	c.Pairs(&r.attributes)
	c.Pairs(&r.tags)
	c.Time(&r.created)
	c.Time(&r.modified)
	c.Time(&r.purged)
}

// stored is how many messages the queue has, apart from those in transfer to other shards.
func (q *queue) stored() int { return int(q.visible+q.delayed.count) + q.inFlight.len() }

// receivable is how many messages a receive could take.
func (q *queue) receivable(maxInFlight int) int {
	return max(0, min(int(q.ready), maxInFlight-q.inFlight.len()))
}

// nextDue is when a timer of the queue ends next.
func (q *queue) nextDue() wire.Time {
	due := min(q.nextTimeout(), q.nextExpiry(), q.nextSweep())
	if t := q.activeTask(); t != nil {
		due = min(due, t.due())
	}
	return due
}

// nextTimeout is when a visibility timeout or a delay ends next.
func (q *queue) nextTimeout() wire.Time {
	at := never
	if q.inFlight.len() > 0 {
		at = q.inFlight.first().until
	}
	if q.delayed.count > 0 && !(q.behind && q.isFIFO) {
		at = min(at, q.endOfDelay(q.delayed.at(0)))
	}
	return at
}

// nextVisible is the earliest time at which a message that cannot be received now may become visible. A message in flight
// holds back others until it expires: those of its group in a FIFO queue, or all at the in-flight limit.
func (q *queue) nextVisible() wire.Time {
	if q.inFlight.len() > 0 {
		return min(q.nextTimeout(), q.nextExpiry())
	}
	return q.nextTimeout()
}

func dueBefore(a, b *queue) bool { return a.due < b.due || a.due == b.due && a.id < b.id }

// counts are the counters of a queue. They are saved at the end of each round that has changed the queue.
type counts struct {
	next   uint64   // ordinal of the next message
	oldest position // ordinal and time: no message has a lower ordinal or came earlier
	freshCounts
	visible   uint64 // messages that are neither in flight nor delayed
	ready     uint64 // of them, those that can be received
	turnCount uint64 // turns so far, if there was more than one group to choose from
	// purgedTransfers is outboxes.moves at the last purge. Moves with lower numbers are older than the purge.
	purgedTransfers uint64
	// delayTo is an ordinal: the delay may have become longer for visible messages before it. It is 0 if there are none.
	delayTo uint64
	// subscribed counts a topic's subscriptions, so that a lost one is detected.
	subscribed uint64
	fanOut     FanOut // of a topic
	dedupCounts
	Statistics
}

// countsRecord is the record of a queue's counters, with the first element of each of its sets.
type countsRecord struct{ *queue }

// countsLayouts are the formats that introduced a layout of countsRecord.
var countsLayouts = []codec.Format{codec.Format1, codec.FormatBoundedSteps, codec.FormatQueueSizes}

// Code implements codec.Record.
func (q countsRecord) Code(c *codec.Coder) {
	format := codec.Format1
	if q.delayTo != 0 {
		format = codec.FormatBoundedSteps
	}
	if len(q.sizes) > 0 {
		format = codec.FormatQueueSizes
	}
	if c.FormatUpTo((*byte)(&format), byte(codec.FormatQueueSizes)); !slices.Contains(countsLayouts, format) {
		c.Fail(codec.ErrNumber)
	}
	for _, n := range [...]*uint64{
		&q.next, &q.oldest.first, &q.oldest.second, &q.visible, &q.ready, &q.turnCount, &q.purgedTransfers,
		&q.freshCount, &q.firstRun.first, &q.firstRun.end, &q.lastRun.first, &q.lastRun.end,
		&q.recorded, &q.sendsByScope[0], &q.sendsByScope[1],
		&q.ungrouped.turn.number, &q.ungrouped.turn.ordinal,
	} {
		c.Uint(n)
	}
	c.Time(&q.swept)
	q.inFlight.codeCount(c)
	q.Statistics.code(c)
	codeSet(c, &q.fresh)
	codeSet(c, &q.ungrouped.visible)
	codeSet(c, &q.turns)
	codeSet(c, &q.delayed)
	codeSet(c, &q.ages)
	codeSet(c, &q.dedupRecords)
	if q.isTopic() {
		c.Uint(&q.subscribed)
		q.fanOut.code(c)
	}
	if format >= codec.FormatBoundedSteps {
		c.Uint(&q.delayTo)
	}
	if format >= codec.FormatQueueSizes {
		if q.sizes.code(c); len(q.sizes) == 0 {
			c.Fail(codec.ErrNumber)
		}
	}
}

// codeSet is the number of elements of a set, and the position of the first.
func codeSet[E any, P element[E]](c *codec.Coder, s *set[E, P]) {
	count, first := s.count, s.first()
	if c.Uint(&count); count > 0 {
		c.Uint(&first.first)
		c.Uint(&first.second)
	}
	switch {
	case c.Reading() && count == 0:
		s.load(0, *new(E))
	case c.Reading():
		var e E
		if P(&e).find(first.append(nil)); P(&e).position() != first {
			c.Fail(codec.ErrNumber)
		}
		s.load(count, e)
	}
}
