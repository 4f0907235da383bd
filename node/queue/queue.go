package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/gaps"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// ID identifies one incarnation of a queue within its shard. IDs are never reused, so a queue that is deleted and created again gets a
// new one.
type ID uint64

// queue is one incarnation of a queue, or a topic (topic.go). See [Machine] for the terms replicated, derived and local.
//
// Invariant: each stored message is in exactly one state. It is fresh, visible in a group, in flight, or delayed.
type queue struct {
	id       ID   // never changes; a queue that migrates gets a new one on its new shard
	catalog       // replicated: the name, attributes and tags
	settings      // derived: the parsed attributes
	isFIFO   bool // derived from the name
	counts        // replicated: the counters

	// The fields from fresh to sizes are replicated, and a purge empties them.

	// fresh has the runs of fresh messages between firstRun and lastRun. None of them is empty.
	fresh set.Set[run, *run]
	// ungrouped is the group of the new messages without a message group ID, including the fresh ones. It is empty in a FIFO queue.
	ungrouped group
	// turns and retries are the two lines in which ready groups wait (order_turn.go). retries is for the redeliveries of a standard queue.
	// Invariant: each ready group other than ungrouped has one turn in one of them, and they have no other turns.
	turns   set.Set[turn, *turn]
	retries set.Set[turn, *turn]
	// delayed has the delayed messages, including scheduled ones, in the order in which their delays end. Invariant: no delay has ended,
	// unless the queue is behind or frozen.
	delayed set.Set[delayed, *delayed]
	// ages indexes, by send time, the moved or imported messages that may expire before a message with a lower ordinal (message_expiry.go).
	// They are in one of the four states as well.
	ages set.Set[age, *age]
	// dedupRecords has one element for each stored acceptedSend and attempt, oldest first. Expired ones stay until they are swept.
	dedupRecords set.Set[dedupRecord, *dedupRecord]
	// inFlight has every message in flight, all in memory. Invariant: no timeout has ended, unless the queue is behind or frozen.
	inFlight inFlightSet
	// sizes has the bytes of the messages that are not scheduled. It may omit messages from older formats; see message_size.go.
	sizes segments

	// kept is replicated, and counts the deleted messages that can be restored (message_kept.go). A purge erases them.
	kept keptSpans

	// catchUp is replicated, and tracks the late copies from topics, which do not count against the size limit.
	catchUp catchUp
	// tasks is replicated, and has the latest maxTasks move tasks from this queue, oldest first. Invariant: only the last can be active.
	tasks []*task

	// subscriptions is replicated, sorted by ID, and empty except in a topic. Invariant: its length is counts.subscribed.
	subscriptions []*subscription
	// subscribers is derived, and maps the name of each subscribed queue to the ID of its subscription.
	subscribers map[string]string
	// copies is replicated, and empty until the first copy is counted. Invariant: otherwise copies[i] belongs to subscriptions[i].
	copies []Copies

	// The following fields are local hints for reading the store.

	// gaps and scheduledGaps list ordinals that are known to have no message. The two ranges of ordinals are tracked separately, because
	// scheduled messages leave in any order.
	gaps, scheduledGaps gaps.List
	// lastRead is the latest range of consecutive messages that this replica has read; see readAhead.
	lastRead run
	// recency tells which messages were written so recently that the store still has them in memory.
	recency recency
	// latestMoves is how many dead letters the latest receive has moved, at most maxMovesPerReceive; see Machine.ExpectedMoves.
	latestMoves int
	// latestMovesAt is the time of that receive.
	latestMovesAt wire.Time
	// indexCachedUntil is the time until which a [Prefetch] assumes that the store has the groups cached, and skips them.
	indexCachedUntil wire.Time

	emptyReceives uint64 // local: the empty receives that this replica has served
	throttledPoll bool   // local: see Status.ThrottledPoll
	tallied       tally  // the queue's contribution to indexes.sum, as of the last retally

	// due is when the next timer fires. It is never if there is none, or if the queue is frozen. touch asserts that due > Machine.now.
	due wire.Time
	// timer is the queue's index in Machine.timers, unless the queue is frozen or deleted.
	timer int
	// sweepDue and sweepSlot are like due and timer, for Machine.sweeps. A sweep of expired deduplication records may be overdue.
	sweepDue  wire.Time
	sweepSlot int
	// seen is the number of receivable messages at the last reportIfReceivable. An increase wakes long polls.
	seen int
	// deleted is set once the queue has left Machine.queues. The current apply round's changes may still refer to it, and must not save it.
	deleted bool
	// behind is set while the queue has due messages that no budget has covered (machine_step.go). It is then in Machine.behind.
	behind bool

	changed  bool // whether the queue is in changes.queues, so that Flush saves its counters
	reported bool // whether the queue is in changes.reports, so that Changed reports it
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
	name       string     // the queue's name, or the wire.Resource.Key of a topic; never changes
	nonce      uint64     // identifies this incarnation in receipt handles, and never changes; see Machine.newNonce
	keyspace   uint64     // the key range of the queue's messages, which a purge replaces; see package keys
	attributes wire.Pairs // sorted by name; copy-on-write, because queues share the defaults
	tags       wire.Pairs // sorted by name
	created    wire.Time  // the CreatedTimestamp
	modified   wire.Time  // the LastModifiedTimestamp; tagging and purging do not change it
	purged     wire.Time  // time of the last purge, or never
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
func (q *queue) stored() int { return int(q.visible+q.delayed.Len()) + q.inFlight.len() }

// receivable returns the number of ready messages that receives may take now.
func (q *queue) receivable(maxInFlight int) int { return min(int(q.ready), q.capacity(maxInFlight)) }

// capacity returns how many more messages may go in flight, by the queue's settings and the quota.
func (q *queue) capacity(maxInFlight int) int {
	return min(q.allowance(), max(0, maxInFlight-q.inFlight.len()))
}

// nextDue returns when the queue's next timer fires, or never.
func (q *queue) nextDue(r *ExpiryDeferral) wire.Time {
	due := min(q.nextExpiry(r), q.nextResume(), q.kept.nextExpiry(r))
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
func (q *queue) nextVisible(r *ExpiryDeferral) wire.Time {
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

// oldestBound is a lower bound on the ordinal and the time of a queue's oldest message.
type oldestBound struct{ ordinal, time uint64 }

// counts are the counters of a queue. They are saved at the end of each apply round that has changed the queue.
type counts struct {
	// next is the ordinal of the next message. It starts at 1 and survives a purge, so no two messages share one. Invariant: every message
	// that is not scheduled has a lower ordinal. A FIFO topic uses it for its sequence numbers.
	next uint64
	// oldest has lower bounds on the ordinal (first) and the orderTime (second) of all messages that are not scheduled. A delete does not
	// advance it, so its own message may be gone.
	oldest oldestBound
	// sorted describes the imported messages that expire in ordinal order, by their original send times.
	sorted sortedImport
	freshCounts
	// visible counts the messages that are neither in flight nor delayed. Invariant: it is the sum of group.counted over all groups.
	visible uint64
	// ready is a lower bound on the visible messages that no FIFO group blocks. It is 0 only if there are none, and it equals visible in a
	// standard queue. Invariant: it is the sum of group.ready over all groups, so ready <= visible.
	ready uint64
	// turnCount is the logical clock of the turn order, and never decreases. Each turn advances it, unless only queue.ungrouped was ready.
	// So does endWaits.
	turnCount uint64
	// newIsNext makes the two lines alternate. It is set if a redelivery took the latest turn while a new message was waiting.
	newIsNext bool
	// purgedTransfers is outboxes.transfers at the last purge. A transfer with a lower serial number predates the purge
	// and must not return to the queue.
	purgedTransfers uint64
	// delayTo is the cursor of reapplyDelay: visible messages with lower ordinals may be subject to an increased delay. It
	// is 0 when no such work remains, and always in a standard queue.
	delayTo uint64
	// subscribed counts a topic's subscriptions, so that a lost one is detected.
	subscribed uint64
	// fanOut counts a topic's messages and the outcomes of their copies. It is zero in a queue.
	fanOut FanOut
	// bucket enforces the delivery rate. It is zero if the queue has no rate.
	bucket bucket
	// scheduled counts the messages that wait for a long delay. Invariant: each of them is in queue.delayed.
	scheduled scheduledCounts
	dedupCounts
	Statistics
}

// countsRecord is the record of a queue's counters, with the first element of each of its sets.
type countsRecord struct{ *queue }

// countsLayouts are the formats that introduced a layout of countsRecord.
var countsLayouts = []codec.Format{
	codec.Format1, codec.FormatBoundedSteps, codec.FormatQueueSizes, codec.FormatLargestMessage, codec.FormatSortedImports,
	codec.FormatRetryLine, codec.FormatLongDelays, codec.FormatKeptMessages,
}

// layout returns the oldest layout that can hold the record.
func (q countsRecord) layout() codec.Format {
	switch {
	case q.kept.last != 0:
		return codec.FormatKeptMessages
	case q.scheduled != scheduledCounts{}:
		return codec.FormatLongDelays
	case q.retries.Len() > 0 || q.newIsNext:
		return codec.FormatRetryLine
	case q.bucket != bucket{} || q.inFlight.endedBackoffRound != 0:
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
	c.FormatUpTo((*byte)(&format), byte(codec.FormatKeptMessages))
	if !slices.Contains(countsLayouts, format) {
		c.Fail(codec.ErrNumber)
	}

	for _, n := range [...]*uint64{
		&q.next, &q.oldest.ordinal, &q.oldest.time, &q.visible, &q.ready, &q.turnCount, &q.purgedTransfers,
		&q.freshCount, &q.firstRun.first, &q.firstRun.end, &q.lastRun.first, &q.lastRun.end,
		&q.recorded, &q.sendsByScope[0], &q.sendsByScope[1],
		&q.ungrouped.turn.number, &q.ungrouped.turn.ordinal,
	} {
		c.Uint(n)
	}
	c.Time(&q.swept)
	q.inFlight.codeCount(c)
	q.Statistics.code(c)
	q.fresh.Code(c)
	q.ungrouped.visible.Code(c)
	q.turns.Code(c)
	q.delayed.Code(c)
	q.ages.Code(c)
	q.dedupRecords.Code(c)

	if q.isTopic() {
		c.Uint(&q.subscribed)
		q.fanOut.code(c)
	}

	q.codeExtensions(c, format)
	if format > max(q.layout(), codec.FormatBoundedSteps) { // no release writes a newer layout than it needs
		c.Fail(codec.ErrNumber)
	}
}

// codeExtensions codes the fields that later formats have added.
func (q countsRecord) codeExtensions(c *codec.Coder, format codec.Format) {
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
		q.retries.Code(c)
		c.Bool(&q.newIsNext)
	}
	if format >= codec.FormatDeliveryLimits {
		q.bucket.code(c)
		c.Uint(&q.inFlight.endedBackoffRound)
	}
	if format >= codec.FormatLongDelays {
		q.scheduled.code(c)
	}
	if format >= codec.FormatKeptMessages {
		q.kept.code(c)
	}
}

func (q countsRecord) hasFormat5Fields() bool {
	return q.sizes.hasBounds() || q.catchUp != catchUp{} || len(q.copies) > 0
}
