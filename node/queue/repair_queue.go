package queue

import (
	"fmt"
	"math"

	"sqsd/node/codec"
	"sqsd/wire"
)

// rebuild puts the messages of a corrupt queue into a new keyspace.
func (r *repair) rebuild(q *queue) {
	old, expected := r.counted(q)
	if expected == Unknown {
		old.purgedTransfers = r.transfersBefore(q)
	}
	q.counts = counts{next: old.next, turnCount: old.turnCount, fanOut: old.fanOut, Statistics: old.Statistics}
	r.newKeyspace(q)
	q.purgedTransfers = old.purgedTransfers
	r.recall(old, q)
	for _, s := range r.storedSubscriptions(old.keyspace) {
		r.put(subscriptionKey(nil, q.keyspace, s.id), s)
		q.subscribed++
	}
	r.loadInFlight(old)
	known := r.findStates(old)
	r.eachPaged(numberKey(nil, old.keyspace, classMessage, 0), classKey(nil, old.keyspace, classMessage+1), func(key, value string) {
		var m message
		r.check(r.coder.Read(value, &m))
		ordinal := lastNumber([]byte(key))
		if q.stored() == 0 {
			q.oldest = position{ordinal, uint64(m.enqueued)}
		}
		q.next = max(q.next, ordinal+1)
		r.putIn(q, ordinal, &m, known(&stored{ordinal, m.header}))
		if q.isFIFO && q.inFlight.find(ordinal) != nil {
			r.holdGroup(q, m.group, ordinal)
		}
		r.pause(q)
	})
	for _, o := range r.transfers {
		if o.origin == q.id && o.serial >= q.purgedTransfers {
			q.next = max(q.next, o.ordinal+1)
			if q.isFIFO && o.task == 0 {
				r.holdGroup(q, o.record.group, o.ordinal)
			} else if q.isFIFO {
				g := r.group(q, o.record.group)
				g.leaving++
				r.updateGroup(q, g)
			}
		}
	}
	r.removeMessages(old)
	if r.split.keyspace == old.keyspace {
		r.split.keyspace = q.keyspace
		r.saveSplit()
	}
	r.touchAgain(q)
	r.note(q, old, expected, q.stored())
	if expected == Unknown || q.sendsByScope != old.sendsByScope {
		r.hit[len(r.hit)-1].shifted = q.next
	}
}

func (r *repair) holdGroup(q *queue, name string, ordinal uint64) {
	g := r.group(q, name)
	g.hold(ordinal)
	r.updateGroup(q, g)
}

// transfersBefore is purgedTransfers of a queue that has lost it, as far as the moves in the outboxes need it.
func (r *repair) transfersBefore(q *queue) (n uint64) {
	for _, o := range r.transfers {
		if o.origin == q.id && q.purged != never && o.record.enqueued <= q.purged {
			n = max(n, o.serial+1)
		}
	}
	return n
}

// findStates returns a function that finds the state of a message wherever it is, or returns nil.
func (r *repair) findStates(old *queue) func(at *stored) *state {
	visible := r.hasKeys(classKey(nil, old.keyspace, classVisible), classKey(nil, old.keyspace, classVisible+1))
	delayed := r.hasKeys(classKey(nil, old.keyspace, classDelayed), classKey(nil, old.keyspace, classDelayed+1))
	return func(at *stored) *state {
		if s := old.inFlight.find(at.ordinal); s != nil {
			return s
		}
		for _, group := range []string{at.group, ownGroup(at.ordinal)} {
			s := &state{ordinal: at.ordinal, group: group}
			if visible && r.get(elementKey(nil, old.keyspace, s), s) {
				return s
			}
		}
		if w := old.asDelayed(&at.header, &state{ordinal: at.ordinal}); delayed && r.get(elementKey(nil, old.keyspace, w), w) {
			return &w.state
		}
		return nil
	}
}

func (r *repair) hasKeys(lo, hi []byte) (found bool) {
	r.each(lo, hi, func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	return found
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

// recall restores the deduplication records of a FIFO queue.
func (r *repair) recall(old, q *queue) {
	r.eachPaged(classKey(nil, old.keyspace, classSend), classKey(nil, old.keyspace, classAttempt+1), func(key, value string) {
		r.recallOne(q, key[prefixLen-1:], value)
		r.pause(q)
	})
}

// recallOne restores the record of an acceptedSend or an attempt. The key begins with its class.
func (r *repair) recallOne(q *queue, key, value string) {
	e := dedupRecord{class: key[0], id: key[1:]}
	var what codec.Record
	if e.class == classSend {
		var s acceptedSend
		r.check(r.coder.Read(value, &s))
		end := 2 + int(key[1])
		e.at, e.number, e.group, e.id, what = s.at, s.number, key[2:end], key[end:], &s
		q.sendsByScope[scopeOf(e.group)]++
		q.next = max(q.next, s.ordinal+1)
	} else {
		var a attempt
		r.check(r.coder.Read(value, &a))
		e.at, e.number, what = a.at, a.number, &a
	}
	q.recorded = max(q.recorded, e.number)
	q.dedupRecords.add(r.Machine, q.keyspace, &e)
	r.put(e.valueKey(nil, q.keyspace), what)
}

// pause commits from time to time, to free memory.
func (r *repair) pause(q *queue) {
	if r.puts++; r.puts%r.config.PageKeys == 0 {
		r.touchAgain(q)
		r.save()
		r.commit()
	}
}

// findQueues makes new queues for messages whose queue has lost its record.
func (r *repair) findQueues() {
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
		first, ok := r.storedFrom(old, 0)
		if !ok {
			r.removeMessages(old)
			continue
		}
		m := r.readMessage(old, first.ordinal)
		q := r.createFound(number, m.dedup != "")
		q.keyspace = number
		r.rebuild(q)
		r.hit[len(r.hit)-1].Found = true
	}
}

// createFound makes a queue for the messages of a keyspace. Its name belongs to this shard.
func (r *repair) createFound(number uint64, isFIFO bool) *queue {
	attributes := wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: fmt.Sprint(wire.MaxRetentionSeconds)}}
	suffix := ""
	if isFIFO {
		attributes, suffix = attributes.With(wire.AttrFIFOQueue, "true"), ".fifo"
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
