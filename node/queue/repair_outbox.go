package queue

import "slices"

// All queues of a shard share its outboxes, and the log settles transfers by number. In a replay, a corrupt queue may start more or fewer
// transfers than it did originally, which would give those of intact queues the wrong outcomes, or none. The target's log has the source
// queue of each number, so the replay restores the numbering from it. Deliveries share their records, and cannot be reordered.

// sourcesOf returns the source queues of the transfers that a shard's log still has from m, by the numbers in that log.
func (r *Replay) sourcesOf(m *Machine, to uint32) map[uint64]string {
	if r.sources[to] == nil && r.EachAccept != nil {
		if r.sources == nil {
			r.sources = map[uint32]map[uint64]string{}
		}
		r.sources[to] = map[uint64]string{}
		r.EachAccept(to, func(cmd *AcceptCommand) {
			for i := 0; cmd.From == m.config.Shard && i < len(cmd.Transfers); i++ {
				r.sources[to][cmd.First+uint64(i)] = cmd.Transfers[i].Source
			}
		})
	}
	return r.sources[to]
}

// AlignPending must follow the replay. It aligns the transfers that have reached their target, but are not settled yet.
func (r *Replay) AlignPending(m *Machine) {
	for _, b := range slices.Clone(m.outboxes.boxes) {
		if b.hasDeliveries() || b.isHolding() || b.len()+m.held(b.to) == 0 {
			continue
		}
		end := b.first
		for seen := range r.sourcesOf(m, b.to) { // order: a maximum
			if epochOf(seen) == m.recovery.epoch {
				end = max(end, seen-m.recovery.base()+1)
			}
		}
		r.alignOutbox(m, b.to, end)
		m.changes.shard = true // it has the checksum of the writes
	}
	m.Flush()
}

// alignOutbox gives each number below end to the oldest transfer from its original source, or to a filler. Surplus transfers stay pending.
func (r *Replay) alignOutbox(m *Machine, to uint32, end uint64) {
	sources, first := r.sourcesOf(m, to), m.outboxTo(to).first
	var aligned, surplus []*outboxEntry
	unread := first
	for n := first; n < end; n++ {
		source, isKnown := sources[m.recovery.base()+n]
		fits := func(o *outboxEntry) bool { return !isKnown || o.Source == source || o.Target == "" } // a filler stands for a lost entry
		i := slices.IndexFunc(surplus, fits)
		for ; i < 0 && (unread < m.outboxTo(to).next || m.releaseOldest(to)); unread++ {
			o := new(outboxEntry)
			m.get(outboxEntryKey(nil, to, unread), o)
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
	b := m.outbox(to)
	for i, o := range slices.Concat(aligned, surplus) { // a filler implies that all entries were read, so none is overwritten
		m.put(outboxEntryKey(nil, to, first+uint64(i)), o)
		b.next, m.changes.outboxes = max(b.next, first+uint64(i)+1), true
	}
	if b.detour.entries > 0 && (len(surplus) > 0 || unread < end) { // its entries may have moved back
		b.extendDetour(b.detour.lowest)
	}
}

// releaseOldest releases a held transfer, if there is one. It may be waiting for a surplus transfer, which the log never settles.
func (m *Machine) releaseOldest(to uint32) bool {
	if m.held(to) == 0 {
		return false
	}
	o, ok := m.oldestEntry(to | holdingFlag)
	if ok {
		m.removeOldest(to | holdingFlag)
		m.passOn(&o, to)
	}
	return ok
}
