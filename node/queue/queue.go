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

	fresh        set[run, *run] // the runs between firstRun and lastRun
	ungrouped    group          // messages without a message group ID; unused in a FIFO queue
	turns        set[turn, *turn]
	retries      set[turn, *turn]
	delayed      set[delayed, *delayed]
	ages         set[age, *age]
	dedupRecords set[dedupRecord, *dedupRecord]
	inFlight     inFlightSet
	sizes        segments
	catchUp      catchUp
	tasks        []*task // the latest move tasks from this queue, oldest first

	subscriptions []*subscription   // a topic's subscriptions, sorted by ID
	subscribers   map[string]string // their IDs, by queue
	// copies has the counts of each subscription, in the same order. It is empty until the first copy is counted.
	copies []Copies
	// The two ranges of ordinals have separate gaps, because scheduled messages leave in any order.
	gaps, scheduledGaps gaps
	// lastRead is the latest range of consecutive messages that this replica has read; see readAhead.
	lastRead run
	recency  recency
	// latestMoves is how many dead letters the latest receive has moved; see Machine.ExpectedMoves.
	latestMoves int
	// indexCachedUntil ends the time for which this replica assumes that the groups are cached; see Prefetch.
	indexCachedUntil wire.Time

	emptyReceives uint64 // empty receives served by this replica; not replicated
	throttledPoll bool   // see Status.ThrottledPoll; not replicated
	tallied       tally  // the queue's contribution to indexes.sum

	due       wire.Time // when the next timer fires, or never
	timer     int       // the queue's index in Machine.timers
	sweepDue  wire.Time // when its next deduplication record is swept, or never
	sweepSlot int       // its index in Machine.sweeps
	seen      int       // the receivable count at the last reportIfReceivable
	deleted   bool
	behind    bool // whether the queue is in Machine.behind

	changed  bool // whether the queue is in changes.queues
	reported bool // whether the queue is in changes.reports
}

func newQueue(id ID, c catalog, s settings) *queue {
	q := &queue{}
	q.reset(id, c, s)
	return q
}

// reset makes q an empty queue.
func (q *queue) reset(id ID, c catalog, s settings) {
	*q = queue{id: id, catalog: c, settings: s, isFIFO: wire.IsFIFO(c.name), counts: counts{next: 1}, inFlight: newInFlightSet()}
	q.due, q.sweepDue = never, never
}

// catalog is the stored metadata of a queue or topic.
type catalog struct {
	name       string
	nonce      uint64 // see Machine.newNonce
	keyspace   uint64 // the key range of the queue's messages; see keys.go
	attributes wire.Pairs
	tags       wire.Pairs
	created    wire.Time
	modified   wire.Time
	purged     wire.Time // time of the last purge, or never
}

// Code implements codec.Record.
func (r *catalog) Code(c *codec.Coder) {
	layout := r.codeName(c)
	c.Word(&r.nonce)
	c.Uint(&r.keyspace)
	c.Pairs(&r.attributes)
	c.Pairs(&r.tags)
	c.Time(&r.created)
	c.Time(&r.modified)
	c.Time(&r.purged)

	if layout != r.layout() {
		c.Fail(codec.ErrNumber)
	}
}

// codeName codes the start of the record, and returns its format byte.
func (r *catalog) codeName(c *codec.Coder) codec.Format {
	layout := r.layout()
	layout.Code(c)
	c.String(&r.name)
	return layout
}

// layout returns the format that the settings need, so that a split does not move them into an older one. Format 6 did not mark its own.
func (r *catalog) layout() codec.Format {
	if f := attributesFormat(r.attributes); f >= codec.FormatDeliveryLimits {
		return f
	}
	return codec.OldestFormat
}

// stored returns the number of messages in the queue, excluding those in transfer to other shards.
func (q *queue) stored() int { return int(q.visible+q.delayed.count) + q.inFlight.len() }

// receivable returns the number of ready messages that receives may take now.
func (q *queue) receivable(maxInFlight int) int { return min(int(q.ready), q.capacity(maxInFlight)) }

// capacity returns how many more messages may go in flight, by the queue's settings and the quota.
func (q *queue) capacity(maxInFlight int) int {
	return min(q.allowance(), max(0, maxInFlight-q.inFlight.len()))
}

// nextDue returns when the queue's next timer fires, or never.
func (q *queue) nextDue(r *Reprieve) wire.Time {
	due := min(q.nextExpiry(r), q.nextResume())
	if !q.behind {
		due = min(due, q.nextTimeout())
	}
	if t := q.activeTask(); t != nil {
		due = min(due, t.due())
	}
	return due
}

// nextTimeout returns the earliest end of a visibility timeout or delay, or never.
func (q *queue) nextTimeout() wire.Time { return min(q.inFlight.nextEnd(), q.nextEndOfDelay()) }

// nextVisible returns the earliest time at which another message may become receivable. That includes the expiry of an in-flight message,
// which may be blocking its FIFO group or, at the in-flight limit, the whole queue.
func (q *queue) nextVisible(r *Reprieve) wire.Time {
	if q.inFlight.len() > 0 {
		return min(q.nextTimeout(), q.nextExpiry(r))
	}
	return q.nextTimeout()
}

func dueBefore(a, b *queue) bool {
	if a.due != b.due {
		return a.due < b.due
	}
	return a.id < b.id
}

// counts are the counters of a queue. They are saved at the end of each round that has changed the queue.
type counts struct {
	next   uint64   // ordinal of the next message
	oldest position // lower bounds on the ordinal and the orderTime of all messages that are not scheduled
	sorted sortedImport
	freshCounts
	visible   uint64 // messages that are neither in flight nor delayed
	ready     uint64 // visible messages that are receivable; ready <= visible
	turnCount uint64 // turns taken, excluding those in which only queue.ungrouped was ready
	newIsNext bool   // a redelivery took the latest turn while a new message was waiting
	// purgedTransfers is outboxes.transfers at the last purge. A transfer with a lower serial number predates the purge
	// and must not return to the queue.
	purgedTransfers uint64
	// delayTo is the cursor of reapplyDelay: visible messages with lower ordinals may be subject to an increased delay. It
	// is 0 when no such work remains.
	delayTo uint64
	// subscribed counts a topic's subscriptions, so that a lost one is detected.
	subscribed uint64
	fanOut     FanOut // used only by topics
	bucket     bucket
	scheduled  scheduledCounts
	dedupCounts
	Statistics
}

// countsRecord is the record of a queue's counters, with the first element of each of its sets.
type countsRecord struct{ *queue }

// countsLayouts are the formats that introduced a layout of countsRecord.
var countsLayouts = []codec.Format{
	codec.Format1, codec.FormatBoundedSteps, codec.FormatQueueSizes, codec.FormatLargestMessage, codec.FormatSortedImports,
	codec.FormatRetryLine, codec.FormatLongDelays,
}

// layout returns the oldest layout that can hold the record.
func (q countsRecord) layout() codec.Format {
	switch {
	case q.scheduled != scheduledCounts{}:
		return codec.FormatLongDelays
	case q.retries.count > 0 || q.newIsNext:
		return codec.FormatRetryLine
	case q.bucket != bucket{} || q.inFlight.endedRounds != 0:
		return codec.FormatDeliveryLimits
	case q.sorted.end != 0:
		return codec.FormatSortedImports
	case q.hasFormat5Fields():
		return codec.FormatLargestMessage
	case len(q.sizes) > 0:
		return codec.FormatQueueSizes
	case q.delayTo != 0:
		return codec.FormatBoundedSteps
	}
	return codec.Format1
}

// Code implements codec.Record.
func (q countsRecord) Code(c *codec.Coder) {
	format := q.layout()
	c.FormatUpTo((*byte)(&format), byte(codec.FormatLongDelays))
	if !slices.Contains(countsLayouts, format) {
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
		q.sizes.code(c)
	}
	if format >= codec.FormatLargestMessage {
		q.sizes.codeBounds(c)
		q.catchUp.code(c)
		if q.isTopic() {
			codec.List(c, &q.copies, minCopiesBytes, wire.MaxSubscriptions, layoutCopies)
		}
		if uint64(len(q.copies)) != q.subscribed {
			c.Fail(codec.ErrNumber)
		}
	}
	if format >= codec.FormatSortedImports {
		c.Uint(&q.sorted.end)
		c.Time(&q.sorted.lastSent)
	}
	if format >= codec.FormatRetryLine {
		codeSet(c, &q.retries)
		c.Bool(&q.newIsNext)
	}
	if format >= codec.FormatDeliveryLimits {
		q.bucket.code(c)
		c.Uint(&q.inFlight.endedRounds)
	}
	if format >= codec.FormatLongDelays {
		q.scheduled.code(c)
	}

	if format > max(q.layout(), codec.FormatBoundedSteps) { // no release writes a newer layout than it needs
		c.Fail(codec.ErrNumber)
	}
}

func (q countsRecord) hasFormat5Fields() bool {
	return q.sizes.hasBounds() || q.catchUp != catchUp{} || len(q.copies) > 0
}

// codeSet codes the size of a set and the position of its first element.
func codeSet[E any, P element[E]](c *codec.Coder, s *set[E, P]) {
	count := s.count
	first := s.first()
	c.Uint(&count)
	if count > 0 {
		c.Uint(&first.first)
		c.Uint(&first.second)
	}

	switch {
	case c.Reading() && count == 0:
		s.load(0, *new(E))
	case c.Reading():
		var e E
		P(&e).parseKey(first.append(nil))
		if P(&e).position() != first {
			c.Fail(codec.ErrNumber)
		}
		s.load(count, e)
	}
}
