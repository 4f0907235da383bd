package queue

import "slices"

// All queues and topics of a shard share its outboxes, and the log settles transfers by number. In a replay, a corrupt one may start more
// or fewer transfers than it did originally, which would give those of intact ones the wrong outcomes, or none. The replay therefore
// restores the numbering from the target's log. A single-node server saves its state before it sends a transfer, so one that is no longer
// in that log is in the checkpoint, under its original number.

// fingerprint is what a transfer in the replay has in common with its original. Message IDs may differ, and a corrupt queue may move
// other messages, so a move has only its source.
type fingerprint struct{ source, target, body string }

func (v *Transfer) fingerprint() fingerprint {
	if v.Reason == Delivery {
		return fingerprint{v.Source, v.Target, v.record.body}
	}
	return fingerprint{source: v.Source}
}

// originalsOf returns the transfers of an outbox that the target's log still has, by the numbers in that log.
func (r *Replay) originalsOf(m *Machine, to uint32) map[uint64]fingerprint {
	if r.originals[to] == nil && r.EachAccept != nil {
		if r.originals == nil {
			r.originals = map[uint32]map[uint64]fingerprint{}
		}
		r.originals[to] = map[uint64]fingerprint{}
		r.EachAccept(TargetShard(to), func(cmd *AcceptCommand) {
			for i := 0; cmd.From == m.config.Shard|Route(to).lane() && i < len(cmd.Transfers); i++ {
				r.originals[to][cmd.First+uint64(i)] = cmd.Transfers[i].fingerprint()
			}
		})
	}
	return r.originals[to]
}

// AlignPending must follow the replay. It aligns the transfers that have reached their target, but are not settled yet.
func (r *Replay) AlignPending(m *Machine) {
	for _, b := range slices.Clone(m.outboxes.boxes) {
		if b.isHolding() || b.len()+m.held(b.to) == 0 {
			continue
		}
		end := b.first
		for seen := range r.originalsOf(m, b.to) { // order: a maximum
			if epochOf(seen) == m.recovery.epoch {
				end = max(end, seen-m.recovery.base()+1)
			}
		}
		r.alignOutbox(m, b.to, end)
		m.changes.shard = true // it has the checksum of the writes
	}
	m.Flush()
}

// alignOutbox gives each number below end to the oldest transfer that matches its original, or to a filler. Surplus transfers stay pending.
func (r *Replay) alignOutbox(m *Machine, to uint32, end uint64) {
	originals, first := r.originalsOf(m, to), m.outboxTo(to).first
	var aligned, surplus []*outboxEntry
	unread, previous := first, fillerTransfer()
	for n := first; n < end; n++ {
		original, isKnown := originals[m.recovery.base()+n]
		fits := func(o *outboxEntry) bool { return !isKnown || o.fingerprint() == original || o.Target == "" } // a filler stands for a lost entry
		i := slices.IndexFunc(surplus, fits)
		for ; i < 0 && (unread < m.outboxTo(to).next || m.releaseUpTo(to, fits)); unread++ {
			entry, _ := m.outboxEntry(to, unread)
			o := &entry
			if o.canShareRecord(previous) {
				o.record = previous.record // saves memory
			}
			previous = o
			m.unwatched().Delete(outboxEntryKey(nil, to, unread)) // SingleDelete requires that a key is set only once
			if surplus = append(surplus, o); fits(o) {
				i = len(surplus) - 1
			}
		}
		if i < 0 {
			aligned = append(aligned, fillerTransfer())
		} else {
			aligned = append(aligned, surplus[i])
			surplus = slices.Delete(surplus, i, i+1)
		}
	}
	b, all := m.outbox(to), slices.Concat(aligned, surplus)
	shareRecords(all)
	for i, o := range all { // a filler implies that all entries were read, so none is overwritten
		m.put(outboxEntryKey(nil, to, first+uint64(i)), o)
		b.next, m.changes.outboxes = max(b.next, first+uint64(i)+1), true
	}
	if b.detour.entries > 0 && (len(surplus) > 0 || unread < end) { // its entries may have moved back
		b.extendDetour(b.detour.lowest)
	}
}

// canShareRecord reports whether two complete entries are copies of one message. The record of a dead letter also names its queue.
func (o *outboxEntry) canShareRecord(other *outboxEntry) bool {
	a, b := &o.record, &other.record
	return o.Reason == Delivery && o.Source == other.Source && a.id == b.id && a.source == "" && b.source == "" && a.body == b.body
}

// shareRecords leaves a record only in the last of adjacent copies.
func shareRecords(all []*outboxEntry) {
	for i, holder := len(all)-2, len(all)-1; i >= 0; i-- {
		if o := all[i]; o.canShareRecord(all[holder]) {
			o.record, o.recordAhead = message{id: o.record.id}, uint32(holder-i)
		} else {
			holder = i
		}
	}
}

// releaseUpTo releases the held transfers up to the first that fits, if any does. They may be waiting for a surplus transfer, which the log
// never settles.
func (m *Machine) releaseUpTo(to uint32, fits func(*outboxEntry) bool) (found bool) {
	held := m.outboxTo(to | holdingFlag)
	end := held.first
	for ; end < held.next && !found; end++ {
		o, ok := m.outboxEntry(held.to, end)
		found = ok && fits(&o)
	}
	for n := held.first; found && n < end; n++ {
		o, _ := m.outboxEntry(held.to, n)
		m.removeOldest(held.to)
		m.passOn(&o, to)
	}
	return found
}
