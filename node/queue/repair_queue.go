package queue

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// rebuild puts the messages of a corrupt queue into a new keyspace.
func (r *repair) rebuild(q *queue) {
	old, expected := r.counted(q)
	if expected == Unknown {
		old.purgedTransfers = r.transfersBefore(q)
	}

	q.counts = counts{next: old.next, turnCount: old.turnCount, fanOut: old.fanOut, bucket: old.bucket, Statistics: old.Statistics}
	r.newKeyspace(q)
	q.purgedTransfers = old.purgedTransfers
	q.copies = nil
	q.scheduled = old.scheduled.emptied()

	r.restoreDedupRecords(old, q)
	for _, s := range r.storedSubscriptions(old.keyspace) {
		r.put(subscriptionKey(nil, q.keyspace, s.id), s)
		q.subscribed++
	}

	r.loadInFlight(old)
	known := r.findStates(old)
	r.eachPaged(keys.Numbered(nil, old.keyspace, keys.Message, 0), keys.Prefix(nil, old.keyspace, keys.Message+1), func(key, value string) {
		var m message
		r.check(r.coder.Read(value, &m))
		ordinal := keys.LastNumber([]byte(key))

		if wire.IsScheduled(ordinal) {
			r.storeScheduled(q, ordinal, &m)
			r.maybeCommit(q)
			return
		}

		if q.stored() == 0 {
			q.setOldest(ordinal, &m.header)
		}
		q.next = max(q.next, ordinal+1)
		r.storeMessage(q, ordinal, &m, known(&stored{ordinal, m.header}))
		if q.isFIFO && q.inFlight.find(ordinal) != nil {
			r.blockGroup(q, m.group, ordinal)
		}
		r.maybeCommit(q)
	})

	lostKept := r.copyKept(old, q)
	for _, o := range r.transfers {
		if o.origin == q.id && o.serial >= q.purgedTransfers {
			q.next = max(q.next, o.ordinal+1)
			if q.isFIFO && o.task == 0 {
				r.blockGroup(q, o.record.group, o.ordinal)
			} else if q.isFIFO {
				g := r.group(q, o.record.group)
				g.inTransfer++
				r.updateGroup(q, g)
			}
		}
	}

	r.removeMessages(old)
	if r.split.keyspace == old.keyspace && r.split.name == q.name { // a recovered queue does not inherit the migration
		r.split.keyspace = q.keyspace
		r.saveSplit()
	}

	r.markChanged(q)
	r.note(q, old, expected, q.stored())
	r.losses[len(r.losses)-1].lostKept = lostKept
	if expected == Unknown || q.sendsByScope != old.sendsByScope || q.scheduled.messages != old.scheduled.messages {
		r.losses[len(r.losses)-1].shifted = q.next
	}
}

// copyKept copies the kept messages of a queue into its new keyspace, because the log may undelete them, and returns how many are lost.
// It must follow the live ones. The spans keep their bounds, so that the replay drops each no earlier than the original run did.
func (r *repair) copyKept(old, q *queue) (lost int) {
	q.kept = keptSpans{slices.Clone(old.kept.spans), old.kept.keptHistory}
	for i := range q.kept.spans {
		q.kept.spans[i].messages, q.kept.spans[i].bytes = 0, 0
	}

	// A message has two records if the store has lost the deletion of one.
	taken := map[uint64]bool{}
	for _, o := range r.transfers {
		taken[o.ordinal] = taken[o.ordinal] || o.origin == q.id
	}

	r.eachPaged(old.keptKey(nil, 0), keys.Prefix(nil, old.keyspace, keys.Kept+1), func(key, value string) {
		var k keptMessage
		r.check(r.coder.Read(value, &k))
		position := keys.LastNumber([]byte(key))
		s := q.kept.find(position)
		switch {
		case taken[k.ordinal], r.exists(q, k.ordinal), s == nil && position <= q.kept.last:
			return
		case s == nil: // the counters are lost
			q.kept.add(position, k.size(), cmp.Or(q.keepsFor, wire.Time(wire.MaxKeepDeleted.Milliseconds())))
		default:
			s.messages++
			s.bytes += k.size()
		}

		taken[k.ordinal] = true
		q.next = max(q.next, k.ordinal+1)
		r.put(q.keptKey(nil, position), &k)
		r.maybeCommit(q)
	})

	expected, _ := old.kept.total()
	found, _ := q.kept.total()
	return int(expected) - int(found)
}

func (r *repair) blockGroup(q *queue, name string, ordinal uint64) {
	g := r.group(q, name)
	g.block(ordinal)
	r.updateGroup(q, g)
}

// transfersBefore reconstructs a lost purgedTransfers counter, accurately enough to classify the transfers that are still in the outboxes.
func (r *repair) transfersBefore(q *queue) (n uint64) {
	for _, o := range r.transfers {
		if o.origin == q.id && q.purged != never && o.record.enqueued <= q.purged {
			n = max(n, o.serial+1)
		}
	}
	return n
}

// findStates returns a function that looks up a message's state in all indexes of old. That function returns nil if no state has survived.
func (r *repair) findStates(old *queue) func(at *stored) *state {
	visible := r.hasKeys(keys.Prefix(nil, old.keyspace, keys.Visible), keys.Prefix(nil, old.keyspace, keys.Visible+1))
	delayed := r.hasKeys(keys.Prefix(nil, old.keyspace, keys.Delayed), keys.Prefix(nil, old.keyspace, keys.Delayed+1))

	return func(at *stored) *state {
		if s := old.inFlight.find(at.ordinal); s != nil {
			return s
		}
		for _, group := range []string{at.group, ownGroup(at.ordinal), retryGroup(at.group)} {
			s := &state{ordinal: at.ordinal, group: group}
			if visible && r.get(set.Key(nil, old.keyspace, s), s) {
				return s
			}
		}
		if w := old.asDelayed(&at.header, &state{ordinal: at.ordinal}); delayed && r.get(set.Key(nil, old.keyspace, w), w) {
			return &w.state
		}
		return nil
	}
}

// eachPaged calls f with a range of keys and their values. It reads a page at a time, so that f may write.
func (r *repair) eachPaged(lo, hi []byte, f func(key, value string)) {
	type record struct{ key, value string }
	for lo != nil && r.err == nil {
		var page []record
		size := 0
		r.each(lo, hi, func(key, value []byte) (bool, error) {
			page = append(page, record{string(key), string(value)})
			size += len(value)
			return len(page) < r.config.PageKeys && size < aheadBytes, nil
		})

		lo = nil
		for _, e := range page {
			f(e.key, e.value)
			lo = append([]byte(e.key), 0)
		}
	}
}

// restoreDedupRecords copies the deduplication state of a FIFO queue into its new keyspace.
func (r *repair) restoreDedupRecords(old, q *queue) {
	r.eachPaged(keys.Prefix(nil, old.keyspace, keys.Send), keys.Prefix(nil, old.keyspace, keys.Attempt+1), func(key, value string) {
		r.restoreDedupRecord(q, key[keys.PrefixLen-1:], value)
		r.maybeCommit(q)
	})
}

// restoreDedupRecord copies one acceptedSend or attempt and rebuilds its index entry. The key starts with the class byte.
func (r *repair) restoreDedupRecord(q *queue, key, value string) {
	e := dedupRecord{class: key[0], id: key[1:]}
	var what codec.Record
	if e.class == keys.Send {
		var s acceptedSend
		r.check(r.coder.Read(value, &s))
		end := 2 + int(key[1])
		e.at = s.at
		e.number = s.number
		e.group = key[2:end]
		e.id = key[end:]
		what = &s
		q.sendsByScope[scopeOf(e.group)]++
		q.next = max(q.next, s.ordinal+1)
	} else {
		var a attempt
		r.check(r.coder.Read(value, &a))
		e.at = a.at
		e.number = a.number
		what = &a
	}

	q.recorded = max(q.recorded, e.number)
	q.dedupRecords.Add(r.sets(), q.keyspace, &e)
	r.put(e.valueKey(nil, q.keyspace), what)
}

// maybeCommit commits the batch every Config.PageKeys records, to bound memory use.
func (r *repair) maybeCommit(q *queue) {
	r.puts++
	if r.puts%r.config.PageKeys == 0 {
		r.markChanged(q)
		r.save()
		r.commit()
	}
}

// adoptOrphans creates a queue for each keyspace that has stored or kept messages, but no catalog record.
func (r *repair) adoptOrphans() {
	taken := map[uint64]bool{r.split.arriving.keyspace: true}
	r.scanAll(func(q *queue) bool {
		taken[q.keyspace] = true
		return true
	})

	for _, number := range r.keyspaces() {
		if taken[number] {
			continue
		}

		old := &queue{catalog: catalog{keyspace: number}, counts: counts{next: math.MaxUint64}}
		m, ok := r.anyMessage(old)
		if !ok {
			r.removeMessages(old)
			continue
		}

		q := r.createRecovered(number, m.dedup != "")
		q.keyspace = number
		r.rebuild(q)
		r.losses[len(r.losses)-1].Found = true
	}
}

// anyMessage returns a stored message, or else a kept one, which the log may undelete.
func (r *repair) anyMessage(q *queue) (m message, found bool) {
	if first, ok := r.storedFrom(q, 0); ok {
		return r.readMessage(q, first.ordinal), true
	}

	var k keptMessage
	r.each(q.keptKey(nil, 0), keys.Prefix(nil, q.keyspace, keys.Kept+1), func(_, value []byte) (more bool, err error) {
		found = true
		return false, r.coder.Read(string(value), &k)
	})
	return k.message, found
}

// createRecovered creates the queue for an orphaned keyspace, under an unused name that maps to this shard.
func (r *repair) createRecovered(number uint64, isFIFO bool) *queue {
	attributes := wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: fmt.Sprint(wire.MaxRetentionSeconds)}}
	suffix := ""
	if isFIFO {
		attributes = attributes.With(wire.AttrFIFOQueue, "true")
		suffix = ".fifo"
	}

	for i := 1; ; i++ {
		name := fmt.Sprintf("recovered-%d-%d%s", number, i, suffix)
		if _, taken := r.names.Get(name); !taken && r.isHome(name) {
			r.createQueue(&wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
			q, _ := r.names.Get(name)
			return q
		}
	}
}
