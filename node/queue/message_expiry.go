package queue

import (
	"math"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A message expires at the end of the retention period, whatever its state. Ordinals follow arrival order, so messages normally expire in
// ordinal order. A message moved from another queue may be older than its predecessors; queue.ages indexes such messages by send time.
// An import into an empty queue needs no such index for as long as its messages arrive in send order.

// sortedImport describes the messages that an import has restored in send order. They precede all other messages of the queue.
type sortedImport struct {
	end      uint64    // the ordinal after the last of them, or 0
	lastSent wire.Time // the send time of the last
}

// extendSorted adds the queue's next message to q.sorted if that keeps the range in send order, and reports whether it did. Either the
// message directly follows the range and was sent no earlier than its last message, or the queue is empty. A queue does not count as empty
// while it keeps deleted messages or the shard has moves in transfer, because one of them may return to it.
func (m *Machine) extendSorted(q *queue, sent wire.Time) (ok bool) {
	follows := q.sorted.end == q.next && q.sorted.lastSent <= sent
	isDrained := q.entered() == 0 && !m.outboxes.hasMoves() && len(q.kept.spans) == 0
	isEmpty := q.next == 1 || isDrained
	if ok = m.format >= codec.FormatSortedImports && (follows || isEmpty); ok {
		q.sorted = sortedImport{q.next + 1, sent}
	}
	return ok
}

// orderTime returns the time by which a message expires in ordinal order. Invariant: it never decreases with the ordinal.
func (q *queue) orderTime(ordinal uint64, h *header) wire.Time {
	if ordinal < q.sorted.end {
		return h.sent
	}
	return h.enqueued
}

// isOutOfOrder reports whether a message belongs in queue.ages.
func (q *queue) isOutOfOrder(ordinal uint64, h *header) bool { return h.sent < q.orderTime(ordinal, h) }

// setOldest records that no message precedes the given one.
func (q *queue) setOldest(ordinal uint64, h *header) {
	q.oldest = oldestBound{ordinal, uint64(q.orderTime(ordinal, h))}
}

// age is the entry of a moved or imported message in queue.ages.
type age struct {
	sent    wire.Time
	ordinal uint64
}

func (a *age) Position() keys.Position { return keys.At(uint64(a.sent), a.ordinal) }

func (a *age) Prefix(dst []byte, keyspace uint64) []byte { return keys.Prefix(dst, keyspace, keys.Age) }

func (a *age) ParseKey(key []byte) {
	p := keys.LastPosition(key)
	*a = age{wire.Time(p.First), p.Second}
}

// Code implements codec.Record.
func (a *age) Code(c *codec.Coder) { c.Format(1) }

// nextExpiry returns when the expiry timer is due. The timer is off while the queue is behind (machine_step.go).
func (q *queue) nextExpiry(r *ExpiryDeferral) wire.Time {
	if q.behind {
		return never
	}
	return q.firstExpiry(r)
}

// firstExpiry returns a lower bound on the time at which the next message expires.
func (q *queue) firstExpiry(r *ExpiryDeferral) wire.Time {
	at := never
	if q.entered() > 0 {
		at = r.expiry(q, wire.Time(q.oldest.time))
	}
	if q.ages.Len() > 0 {
		at = min(at, r.expiry(q, q.ages.At(0).sent))
	}
	return at
}

// expiryWork measures expiry, which reads whole records, so body sizes count.
type expiryWork struct{ messages, grouped, bytes int }

// expiryBudget limits the expiry of one step. The last message may exceed the byte limit.
type expiryBudget struct{ spent, limit expiryWork }

func (m *Machine) expiryBudget(messages int) expiryBudget {
	limit := expiryWork{min(messages, m.stepSize()), math.MaxInt, math.MaxInt}
	if m.format >= codec.FormatBoundedSteps {
		limit.bytes = maxStepBytes
	}
	if m.format >= codec.FormatGroupedExpiryLimit {
		limit.grouped = maxStepGrouped
	}
	return expiryBudget{limit: limit}
}

func (b *expiryBudget) isSpent() bool {
	return b.spent.messages >= b.limit.messages || b.spent.grouped >= b.limit.grouped || b.spent.bytes >= b.limit.bytes
}

// spend charges for one message with the given group ID, which may be empty, and body size.
func (b *expiryBudget) spend(group string, size int) {
	b.spent.messages++
	b.spent.bytes += size
	if group != "" {
		b.spent.grouped++
	}
}

// cost converts the work to messages, so that reaching any limit uses up a step.
func (b *expiryBudget) cost() int {
	return max(b.spent.messages, b.spent.grouped*maxStep/maxStepGrouped, b.spent.bytes/(maxStepBytes/maxStep))
}

// expire deletes expired messages within a budget, starting with those in queue.ages. It returns the number of transitions; a run of fresh
// messages counts as one.
func (m *Machine) expire(q *queue, left *expiryBudget) (n int) {
	limit := m.now - q.retention - m.deferral.Lead
	if !m.isExpired(q, limit) {
		return 0
	}

	for ; q.ages.Len() > 0 && q.ages.At(0).sent <= limit && !left.isSpent(); n++ {
		m.probe(ProbeExpiredMoved)
		first := *q.ages.At(0)
		r := m.readMessage(q, first.ordinal)
		if m.err != nil {
			return n
		}

		left.spend(r.group, len(r.body))
		m.updateGroup(q, m.removeExpired(q, &stored{first.ordinal, r.header}, r.source != ""))
		q.ages.Remove(m.sets(), q.keyspace, &first)
		m.deleteRecord(q, first.ordinal, r.size())
	}

	return n + m.expireOldest(q, limit, left)
}

// expireOldest deletes the messages whose orderTime is at or before limit, in ordinal order, and returns the number of transitions.
func (m *Machine) expireOldest(q *queue, limit wire.Time, left *expiryBudget) (n int) {
	old := expiryScan{Machine: m, queue: q}
	var fresh run // the current run, which counts as one transition

	for q.entered() > 0 && wire.Time(q.oldest.time) <= limit && !left.isSpent() {
		at := old.first()
		if m.err != nil {
			return n
		}

		isLive := q.orderTime(at.ordinal, &at.header) > limit
		if !fresh.has(at.ordinal) || isLive {
			q.setOldest(at.ordinal, &at.header)
		}
		if isLive {
			break
		}

		left.spend(at.group, at.bodyBytes)
		switch {
		case !q.isNextFresh(at.ordinal):
			n++
			old.remove(m.removeExpired(q, &at.stored, at.isDeadLetter))
			continue
		case !fresh.has(at.ordinal):
			n++
			fresh = q.firstRun
		}

		m.noteExpired(q, at.ordinal)
		q.Expired++
		m.takeFresh(q, 1)
		old.remove(&q.ungrouped)
	}

	old.end()
	return n
}

// expiryScan reads the oldest messages of a queue page by page, and batches the deletion of their records.
type expiryScan struct {
	*Machine
	queue   *queue
	page    []oldMessage
	size    int      // message limit of the latest page
	removed []uint64 // ordinals of the removed messages, ascending
	groups  []*group // groups from which messages were removed
}

type oldMessage struct {
	stored
	bodyBytes    int
	size         uint64 // with its attributes
	isDeadLetter bool
}

// first returns the oldest remaining message. The queue must not be empty.
func (b *expiryScan) first() *oldMessage {
	if len(b.page) > 0 {
		return &b.page[0]
	}

	from := b.queue.oldest.ordinal
	bytes := 0
	if n := len(b.removed); n > 0 {
		from = b.removed[n-1] + 1
	}
	b.size = min(max(2, 4*b.size), b.config.PageKeys)
	b.eachMessageIn(b.queue, run{from, b.queue.next}, func(at *stored, r *message) bool {
		at.group = strings.Clone(at.group) // a substring would pin the whole record in memory
		b.page = append(b.page, oldMessage{*at, len(r.body), r.size(), r.source != ""})
		bytes += len(r.body)
		return len(b.page) < b.size && bytes < maxStepBytes
	})

	if len(b.page) == 0 {
		b.failInvariant("queue %s counts %d messages, but has none from ordinal %d", b.queue.name, b.queue.entered(), from)
		return nil
	}
	return &b.page[0]
}

// remove schedules the deletion of the first message, which the caller has detached from g.
func (b *expiryScan) remove(g *group) {
	b.removed = append(b.removed, b.page[0].ordinal)
	b.uncountBytes(b.queue, b.page[0].ordinal, b.page[0].size)
	b.page = b.page[1:]
	b.countGroup(b.queue, g)
	if n := len(b.groups); n == 0 || b.groups[n-1] != g {
		b.groups = append(b.groups, g)
	}
}

// end updates the turns of the affected groups and deletes the records of the removed messages. No live record lies between them, so a
// large batch uses a single range deletion.
func (b *expiryScan) end() {
	for _, g := range b.groups {
		b.placeGroup(b.queue, g)
	}

	if n := len(b.removed); n > b.config.PageKeys/2 {
		b.probe(ProbeExpiredBulk)
		for _, ordinal := range b.removed {
			b.noteChange(keys.Numbered(b.key[:0], b.queue.keyspace, keys.Message, ordinal))
		}
		b.store.DeleteRange(keys.Numbered(nil, b.queue.keyspace, keys.Message, b.removed[0]),
			keys.Numbered(nil, b.queue.keyspace, keys.Message, b.removed[n-1]+1))
		return
	}

	for _, ordinal := range b.removed {
		b.store.Delete(keys.Numbered(b.key[:0], b.queue.keyspace, keys.Message, ordinal))
	}
}

// noteExpired reports an expired message to Config.OnEvent and TakeExpired.
func (m *Machine) noteExpired(q *queue, ordinal uint64) {
	m.emit(q, ordinal, Event{Kind: RetentionExpired})
	m.countExpired(q)
}

func (m *Machine) countExpired(q *queue) {
	m.expired++
	m.expiredIn = q.name
}

// TakeExpired returns how many messages have expired since the previous call, and the queue of the last.
func (m *Machine) TakeExpired() (n uint64, queueName string) {
	n = m.expired
	m.expired = 0
	return n, m.expiredIn
}

// mustBeStored is like storedFrom, but stops the machine if it finds no message.
func (m *Machine) mustBeStored(q *queue, ordinal uint64) stored {
	s, ok := m.storedFrom(q, ordinal)
	if !ok {
		m.failInvariant("queue %s counts %d messages, but has none from ordinal %d", q.name, q.entered(), ordinal)
	}
	return s
}

// removeExpired removes an expired message from its index and returns its group. The caller must delete the record and update the group.
// isDeadLetter only selects a coverage probe.
func (m *Machine) removeExpired(q *queue, at *stored, isDeadLetter bool) *group {
	m.noteExpired(q, at.ordinal)
	q.Expired++
	if isDeadLetter && q.isFIFO {
		m.probe(ProbeExpiredLetterInGroup)
	} else if isDeadLetter && at.group != "" {
		m.probe(ProbeExpiredLetter)
	}

	if s := q.inFlight.find(at.ordinal); s != nil {
		m.probe(ProbeExpiredInFlight)
		m.unhide(q, s)
		m.shortenWaits(q, s)
		g := m.group(q, at.group)
		g.unblock(at.ordinal)
		return g
	}

	s := &state{ordinal: at.ordinal, group: at.group}
	if m.isDelayed(q, at) {
		m.probe(ProbeExpiredDelayed)
		q.delayed.Remove(m.sets(), q.keyspace, q.asDelayed(&at.header, s))
		return m.group(q, at.group)
	}

	if at.group == "" || q.retries.Len() > 0 { // a redelivery is in another group
		s = m.visibleState(q, at)
		if s == nil {
			m.failInvariant("message %d of queue %s has expired, but is in no index", at.ordinal, q.name)
			return &q.ungrouped
		}
	}
	return m.detach(q, s)
}
