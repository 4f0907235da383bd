package queue

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"

	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// Check reads the whole store and verifies that it is consistent with itself and with memory; in particular, each message must be in
// exactly one index. Call it between Flush and the next Begin. Its cost is proportional to the stored data.
func (m *Machine) Check() error {
	if m.err != nil {
		return m.err
	}

	rebuilt, err := Open(m.store, m.config)
	if err != nil {
		return err
	}
	rebuilt.setStopsClock(m.stopsClock)

	if err := cmp.Or(
		sameValue("shard", m.shard, rebuilt.shard), sameElements("tombstones", m.tombstones, rebuilt.tombstones),
		sameValue("len(queues)", len(m.queues), len(rebuilt.queues)),
		deeplySame("outboxes", m.outboxes, rebuilt.outboxes), deeplySame("inboxes", m.inboxes, rebuilt.inboxes),
		sameValue("split", m.split, rebuilt.split), sameValue("recovery", m.recovery, rebuilt.recovery),
		sameValue("namespace", m.namespace, rebuilt.namespace), sameValue("users", m.users, rebuilt.users),
	); err != nil {
		return err
	}
	if !slices.EqualFunc(m.busy, rebuilt.busy, func(a, b *queue) bool { return a.id == b.id }) {
		return errors.New("the queues with an active move task differ between memory and the store, or are in another order")
	}

	moves, err := m.checkOutboxes()
	contents := map[uint64]bool{m.split.arriving.keyspace: true}
	m.scanAll(func(q *queue) bool {
		if err == nil {
			contents[q.keyspace] = true
			err = m.checkQueue(q, rebuilt, moves)
		}
		return err == nil
	})

	for _, number := range m.keyspaces() {
		if err == nil && !contents[number] {
			err = fmt.Errorf("keyspace %d has messages but belongs to no queue", number)
		}
	}

	if err == nil {
		err = m.indexes.compare(&rebuilt.indexes)
	}
	return errors.Join(err, m.err)
}

// keyspaces returns the non-empty keyspaces in ascending order, excluding the shard's own.
func (m *Machine) keyspaces() (numbers []uint64) {
	for next := uint64(keys.ShardKeyspace + 1); next != 0; {
		from := next
		next = 0
		m.each(keys.Prefix(nil, from, 0), keys.Prefix(nil, math.MaxUint64, 0), func(key, _ []byte) (bool, error) {
			numbers = append(numbers, keys.KeyspaceOf(key))
			next = numbers[len(numbers)-1] + 1
			return false, nil
		})
	}
	return numbers
}

// checkOutboxes verifies that the store holds exactly the unsettled transfers, and returns them.
func (m *Machine) checkOutboxes() (moves []outboxEntry, err error) {
	for _, b := range m.outboxes.boxes {
		for n := b.first; n < b.next; n++ {
			var o outboxEntry
			if !m.get(keys.ForOutboxEntry(nil, b.to, n), &o) {
				return nil, errors.Join(fmt.Errorf("transfer %d to shard %d is missing from the store", n, b.to), m.err)
			}
			moves = append(moves, o)
		}
	}

	if n := m.count(keys.InShard(nil, keys.OutboxEntry), keys.InShard(nil, keys.OutboxEntry+1)); n != len(moves) {
		return nil, fmt.Errorf("the store has %d transfers, want %d", n, len(moves))
	}
	return moves, nil
}

// hasKeys reports whether there is a key in [lo, hi).
func (m *Machine) hasKeys(lo, hi []byte) (found bool) {
	m.each(lo, hi, func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	return found
}

// count returns the number of keys in [lo, hi).
func (m *Machine) count(lo, hi []byte) (n int) {
	m.each(lo, hi, func(_, _ []byte) (bool, error) {
		n++
		return true, nil
	})
	return n
}

// checkQueue verifies a queue against the store, a freshly opened machine and the shard's unsettled transfers.
func (m *Machine) checkQueue(q *queue, rebuilt *Machine, moves []outboxEntry) error {
	c := &queueCheck{Machine: m, queue: q, now: m.now, rebuilt: rebuilt, other: rebuilt.queues[q.id], waits: map[string]*group{}}
	if m.isFrozen(q) {
		c.now = 0 // a frozen queue's timers are paused, so none is overdue
		if slices.ContainsFunc(moves, func(o outboxEntry) bool { return o.origin == q.id }) {
			return fmt.Errorf("queue %s is frozen for a cutover but still has messages in transfer", q.name)
		}
	}

	findMoves := func() error { return c.expectTransfers(moves) }
	checks := [...]func() error{c.checkCounts, findMoves, c.checkInFlight, c.checkSets, c.checkGroups, c.checkKept, c.checkMessages}
	for _, run := range checks {
		if err := errors.Join(run(), m.err, rebuilt.err); err != nil {
			return fmt.Errorf("%s: %w", q.resource(), err)
		}
	}
	return nil
}

// queueCheck compares the messages of one queue with its counters and sets.
type queueCheck struct {
	*Machine
	*queue
	now     wire.Time // the time against which deadlines are checked
	rebuilt *Machine
	other   *queue            // the same queue in the rebuilt machine
	waits   map[string]*group // expected blockers and inTransfer counts of the unchecked groups
	runs    []run             // unchecked runs of fresh messages, excluding lastRun
	located int               // number of messages found in sets, groups and runs
	keys    int               // number of keys accounted for, excluding message records
	sums    groupSums
}

func (c *queueCheck) checkCounts() error {
	o := c.other
	if o == nil {
		return errors.New("the queue is missing from the store")
	}
	if !slices.EqualFunc(c.subscriptions, o.subscriptions, func(a, b *subscription) bool { return reflect.DeepEqual(a, b) }) {
		return difference("subscriptions", c.subscriptions, o.subscriptions)
	}
	c.keys += len(c.subscriptions)
	return cmp.Or(
		deeplySame("catalog", c.catalog, o.catalog), sameValue("settings", c.settings, o.settings), sameValue("counts", c.counts, o.counts),
		sameValue("inFlight.endedBackoffRound", c.inFlight.endedBackoffRound, o.inFlight.endedBackoffRound),
		sameElements("sizes", c.sizes, o.sizes),
		sameValue("due", c.queue.due, o.due), sameValue("seen", c.seen, o.seen), deeplySame("tasks", c.tasks, o.tasks),
		sameElements("copies", c.copies, o.copies),
		sameElements("kept.spans", c.kept.spans, o.kept.spans), sameValue("kept", c.kept.keptHistory, o.kept.keptHistory))
}

func (c *queueCheck) checkInFlight() error {
	if c.inFlight.len() != c.other.inFlight.len() || len(c.inFlight.byOrdinal) != c.inFlight.len() {
		return fmt.Errorf("in-flight count differs: memory has %d, the store has %d", c.inFlight.len(), c.other.inFlight.len())
	}
	if got, want := c.inFlight.grouped, c.other.inFlight.grouped; got.total != want.total || !maps.Equal(got.byTenant, want.byTenant) {
		return difference("inFlight.grouped", got, want)
	}

	for s := range c.inFlight.all {
		got, want := *s, state{}
		if o := c.other.inFlight.find(s.ordinal); o != nil {
			want = *o
		}
		got.slot, want.slot = 0, 0

		switch {
		case got != want:
			return difference(fmt.Sprintf("inFlight[%d]", s.ordinal), got, want)
		case s.until <= c.now && !c.queue.behind:
			return fmt.Errorf("message %d is still in flight at %d, after its timeout at %d", s.ordinal, c.now, s.until)
		case c.inFlight.find(s.ordinal) != s:
			return fmt.Errorf("in-flight message %d is not indexed by its ordinal", s.ordinal)
		}

		if c.isFIFO {
			c.block(s.group, s.ordinal)
		}
	}

	c.located += c.inFlight.len()
	c.keys += c.inFlight.len()
	return nil
}

// checkSets checks the sets that are not part of groups.
func (c *queueCheck) checkSets() error {
	c.runs = []run{c.firstRun}
	c.located += int(c.freshCount + c.delayed.Len())

	return errors.Join(
		checkSet(c, &c.fresh, func(r *run) error {
			c.runs = append(c.runs, *r)
			return nil
		}),
		checkSet(c, &c.turns, func(*turn) error { return nil }), // checkGroups compares them
		checkSet(c, &c.retries, func(*turn) error { return nil }),
		checkSet(c, &c.delayed, func(w *delayed) error {
			if c.endOfDelay(w) <= c.now && !c.queue.behind {
				return fmt.Errorf("message %d is still delayed at %d, after its delay ended at %d", w.ordinal, c.now, c.endOfDelay(w))
			}
			return nil
		}),
		checkSet(c, &c.ages, func(a *age) error {
			at, ok := c.storedFrom(c.queue, a.ordinal)
			if !ok || at.ordinal != a.ordinal {
				return fmt.Errorf("the age index has message %d, which is not stored", a.ordinal)
			}
			if at.sent != a.sent {
				return difference(fmt.Sprintf("ages[%d].sent", a.ordinal), a.sent, at.sent)
			}
			return nil
		}),
		checkSet(c, &c.dedupRecords, func(e *dedupRecord) error {
			c.keys++ // the acceptedSend or the attempt
			var send acceptedSend
			var receive attempt
			hasSend := e.class == keys.Send && c.get(e.valueKey(nil, c.keyspace), &send) && send.number == e.number
			hasAttempt := e.class == keys.Attempt && c.get(e.valueKey(nil, c.keyspace), &receive) && receive.number == e.number
			if hasSend || hasAttempt {
				return nil
			}
			return fmt.Errorf("deduplication record %d matches neither its send (number %d) nor its receive attempt (number %d)",
				e.number, send.number, receive.number)
		}))
}

// checkSet reads a set from the store and compares its first elements with those in memory.
func checkSet[E comparable, P set.Element[E]](c *queueCheck, s *set.Set[E, P], check func(*E) error) error {
	if s.Len() == 0 && s.Cached() == 0 {
		return nil // checkMessages finds orphaned keys
	}

	n := 0
	lo, hi := s.Prefix(c.keyspace), keys.MaxPosition.Append(s.Prefix(c.keyspace))
	c.each(lo, hi, func(key, value []byte) (bool, error) {
		var e E
		P(&e).ParseKey(key)
		err := c.coder.Read(string(value), P(&e))
		n++
		if err == nil && n <= s.Cached() && e != *s.At(n - 1) {
			err = difference(fmt.Sprintf("set of %T[%d]", e, n-1), *s.At(n - 1), e)
		}
		if err == nil {
			err = check(&e)
		}
		return true, err
	})

	c.keys += n
	_, hasUncached := s.FirstUncached()
	hidesElements := s.Cached() < n && !hasUncached
	lacksFirst := n > 0 && s.Cached() == 0
	if n != int(s.Len()) || s.Cached() > n || hidesElements || lacksFirst {
		return fmt.Errorf("the counter is %d for the %T set, but %d elements are cached and %d are stored", s.Len(), *new(E), s.Cached(), n)
	}
	return nil
}

// checkMessages verifies that every message is in a set, group or run. It also compares the totals, which proves that
// no message is in two of them.
func (c *queueCheck) checkMessages() error {
	n := 0
	c.eachStored(c.queue, 0, c.next, func(at stored) bool {
		n++
		if !c.find(&at) {
			c.failInvariant("message %d is in no index", at.ordinal)
		} else if since := c.orderTime(at.ordinal, &at.header); at.ordinal < c.oldest.ordinal || since < wire.Time(c.oldest.time) {
			c.failInvariant("message %d of time %d precedes the recorded oldest, %d of time %d", at.ordinal, since, c.oldest.ordinal, c.oldest.time)
		}
		return true
	})
	n += c.checkScheduled()

	if n != c.located || n != c.stored() {
		return fmt.Errorf("the store has %d messages, the indexes have %d and the counters say %d", n, c.located, c.stored())
	}
	if total := c.count(keys.Prefix(nil, c.keyspace, 0), keys.Prefix(nil, c.keyspace, keys.Change)); total != c.keys+n {
		return fmt.Errorf("the keyspace has %d keys, but only %d are accounted for", total, c.keys+n)
	}
	return nil
}

// checkKept compares the kept messages with their spans. checkMessages finds any outside them.
func (c *queueCheck) checkKept() error {
	for _, want := range c.kept.spans {
		got := want
		got.messages, got.bytes = 0, 0
		c.each(c.keptKey(nil, want.first), c.keptKey(nil, want.last+1), func(_, value []byte) (bool, error) {
			var k keptMessage
			err := c.coder.Read(string(value), &k)
			got.messages++
			got.bytes += k.size()
			return true, err
		})

		if got != want {
			return difference("a span of kept messages", got, want)
		}
		c.keys += int(got.messages)
	}
	return nil
}

// checkScheduled verifies the scheduled messages, and returns their number.
func (c *queueCheck) checkScheduled() int {
	found := scheduledCounts{assigned: c.scheduled.assigned, largest: c.scheduled.largest}
	c.eachMessageIn(c.queue, c.scheduled.ordinals(), func(at *stored, r *message) bool {
		if !c.isDelayed(c.queue, at) {
			c.failInvariant("scheduled message %d is in no index", at.ordinal)
		}
		found.add(at.ordinal, r.size())
		return true
	})

	if found != c.scheduled {
		c.failInvariant("the scheduled messages add up to %+v, but the counters say %+v", found, c.scheduled)
	}
	return int(found.messages)
}

// find reports whether a message is in any index. Calls must be in ascending ordinal order.
func (c *queueCheck) find(at *stored) bool {
	for len(c.runs) > 0 && c.runs[0].end <= at.ordinal {
		c.runs = c.runs[1:]
	}

	if inNextRun := len(c.runs) > 0 && c.runs[0].has(at.ordinal); inNextRun || c.lastRun.has(at.ordinal) {
		return true
	}
	if c.inFlight.find(at.ordinal) != nil {
		return true
	}
	waits := c.asDelayed(&at.header, &state{ordinal: at.ordinal})
	return c.visibleState(c.queue, at) != nil || c.get(set.Key(nil, c.keyspace, waits), &delayed{})
}
