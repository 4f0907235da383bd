package queue

import (
	"crypto/sha256"
	"slices"
	"strings"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// All queues and topics of a shard share its outboxes, and the log settles transfers by number. In a replay, a corrupt one may start more
// or fewer transfers than it did originally, and a detour may then release held ones at other times. That would give the transfers of
// intact ones the wrong outcomes, or none. So only the numbers in the checkpoint are trusted, and the replay restores the others from the
// target's log. A single-node server saves its state before it sends a transfer, so each number that was sent is in one of the two.

// numbering is what a replay knows about the original numbers of its transfers.
type numbering struct {
	saved     map[uint32]uint64                 // by route: the end of the checkpoint's outbox
	isLost    bool                              // the outboxes may have had entries beyond those ends
	originals map[uint32]map[uint64]fingerprint // caches originalsOf
	sent      map[uint32]map[fingerprint]bool   // caches wasSent
	unsent    uint64                            // the moves that the replay has started, but that no target's log has
}

// NoteOutboxes must precede the [Repair] of a checkpoint, which may release held transfers. gaps counts its unreadable key ranges so far.
func (r *Replay) NoteOutboxes(checkpoint Store, gaps func() int) {
	m := newMachine(checkpoint, Config{}) // Repair reports the errors
	before := gaps()
	r.numbering.saved = map[uint32]uint64{}

	if m.get(keys.InShard(nil, keys.Outboxes), &m.outboxes) {
		for _, b := range m.outboxes.boxes {
			r.numbering.saved[b.to] = b.next
		}
		return
	}

	r.numbering.isLost = gaps() > before
	m.eachShardKey(keys.OutboxEntry, func(key, _ []byte) error {
		r.numbering.saved[keys.RouteOf(key)] = keys.LastNumber(key) + 1
		return nil
	})
}

// fingerprint is what a transfer in the replay has in common with its original. Message IDs may differ.
type fingerprint struct {
	source, target string
	body           [sha256.Size]byte // an export has the fingerprints of whole logs in memory
	sent           wire.Time
}

func (v *Transfer) fingerprint() fingerprint {
	return fingerprint{strings.Clone(v.Source), strings.Clone(v.Target), sha256.Sum256([]byte(v.record.body)), v.record.sent}
}

// matches reports whether v is the original transfer. One that was withdrawn has no target in the log.
func (original fingerprint) matches(v *Transfer) bool {
	return original.sent == v.record.sent && original.source == v.Source && (original.target == "" || original.target == v.Target) &&
		original.body == v.fingerprint().body
}

// originalsOf returns the transfers of an outbox that the target's log still has, by the numbers in that log.
func (r *Replay) originalsOf(m *Machine, to uint32) map[uint64]fingerprint {
	n := &r.numbering
	if n.originals[to] == nil && r.EachAccept != nil {
		if n.originals == nil {
			n.originals = map[uint32]map[uint64]fingerprint{}
		}
		n.originals[to] = map[uint64]fingerprint{}
		r.EachAccept(TargetShard(to), func(cmd *AcceptCommand) {
			for i := 0; cmd.From == m.config.Shard|Route(to).lane() && i < len(cmd.Transfers); i++ {
				n.originals[to][cmd.First+uint64(i)] = cmd.Transfers[i].fingerprint()
			}
		})
	}
	return n.originals[to]
}

// wasSent reports whether the log of a route's target has a transfer.
func (r *Replay) wasSent(m *Machine, to uint32, v fingerprint) bool {
	n := &r.numbering
	if n.sent[to] == nil {
		if n.sent == nil {
			n.sent = map[uint32]map[fingerprint]bool{}
		}
		n.sent[to] = map[fingerprint]bool{}
		for _, original := range r.originalsOf(m, to) { // order: it fills a set
			n.sent[to][original] = true
		}
	}

	withdrawn := v
	withdrawn.target = ""
	return n.sent[to][v] || n.sent[to][withdrawn]
}

// hasLostRoutes reports whether m is in a replay that may have forgotten complete splits, because the record of the outboxes has them.
func (m *Machine) hasLostRoutes() bool { return m.replay != nil && m.replay.numbering.isLost }

// originalRoute returns the route on which a new transfer starts, given the one that m has chosen. If m has lost its routes, the original
// run may have used a later shard. The log settles the transfer only there, so it would arrive a second time through the earlier one.
func (m *Machine) originalRoute(v *Transfer, to uint32) uint32 {
	if m.hasLostRoutes() && m.config.NextShard != nil {
		lane := Route(to).lane()
		transfer := v.fingerprint()
		for shard := TargetShard(to); shard < holdingFlag; shard = m.config.NextShard(v.Target, shard) {
			if m.replay.wasSent(m, shard|lane, transfer) {
				return shard | lane
			}
		}
	}
	return to
}

// onOriginalRoutes applies originalRoute to the recipients of a message. It changes no subscription.
func (m *Machine) onOriginalRoutes(t *queue, recipients []*subscription, r *message) {
	for i := 0; m.hasLostRoutes() && i < len(recipients); i++ {
		s := *recipients[i]
		s.shard = TargetShard(m.originalRoute(&Transfer{Source: t.resource().Name, Target: s.queue, record: *r}, s.shard|copyLane))
		recipients[i] = &s
	}
}

// noteMove must be called with each transfer that a queue starts.
func (r *Replay) noteMove(m *Machine, v *Transfer, to uint32) {
	if r != nil && !r.wasSent(m, to, v.fingerprint()) {
		r.numbering.unsent++
	}
}

// exemptMoves returns how many pending transfers a move task may ignore when it checks v against the limit on pending transfers.
//
// The log never settles the surplus transfers that only the replay has started. If they counted, the task could stall before a message
// that its target has already accepted, and would move it again after the repair. But they are indistinguishable from transfers that the
// original run had yet to send, so they are exempt only if the target's log has v.
func (r *Replay) exemptMoves(m *Machine, v *Transfer) uint64 {
	if r == nil || r.numbering.unsent == 0 || !r.wasSent(m, m.originalRoute(v, m.shardFor(v.Target)), v.fingerprint()) {
		return 0
	}
	return r.numbering.unsent
}

// eachTarget calls f with each outbox of m whose target is among the shards, and with a copy of the target's inbox for it.
func (m *Machine) eachTarget(shards []*Machine, f func(b outbox, target *Machine, in inbox)) {
	for _, b := range slices.Clone(m.outboxes.boxes) {
		i := slices.IndexFunc(shards, func(other *Machine) bool { return other.config.Shard == TargetShard(b.to) })
		if i >= 0 && !b.isHolding() {
			f(b, shards[i], shards[i].inboxFrom(m.config.Shard|Route(b.to).lane()))
		}
	}
}

// AlignPending must follow the replay of all shards. It aligns m's unsettled transfers with the numbers that their targets have seen.
func (r *Replay) AlignPending(m *Machine, shards []*Machine) {
	m.eachTarget(shards, func(b outbox, target *Machine, in inbox) {
		first, current := m.outboxNumber(in.first)
		if !current || b.len()+m.held(b.to) == 0 {
			return
		}

		r.alignOutbox(m, b.to, first, first+uint64(len(in.outcomes)))
		for i, outcome := range in.outcomes {
			var o outboxEntry
			if outcome == Forwarded && m.get(keys.ForOutboxEntry(nil, b.to, first+uint64(i)), &o) && o.Target == "" {
				target.inbox(in.from).outcomes[i] = Rejected // a filler has no next shard
				target.put(keys.ForRoute(nil, keys.Inbox, in.from), target.inbox(in.from))
				target.changes.shard = true
			}
		}

		m.changes.shard = true // it has the checksum of the writes
		target.Flush()
	})
	m.Flush()
}

// EachUnproven calls f with the unsettled transfers of m that a [Backup] of the shards may omit without proof of their arrival: the target
// has seen their numbers, but perhaps with other messages. That happens even on an intact state, if its last entries were never committed.
func (r *Replay) EachUnproven(m *Machine, shards []*Machine, f func(Orphan)) {
	m.eachTarget(shards, func(b outbox, _ *Machine, in inbox) {
		base := m.recovery.base()
		for n := b.first; n < b.next && base+n < in.next(); n++ {
			if n < r.numbering.saved[b.to] && epochOf(in.first) == m.recovery.epoch {
				continue
			}

			o, _ := m.outboxEntry(b.to, n)
			if base+n >= in.first {
				outcome := in.outcomes[base+n-in.first]
				returns := outcome.IsRejected() && o.Reason != TopicCopy && m.returnsTo(&o) != nil
				if outcome == Forwarded || returns {
					continue // the backup has it
				}
			}

			if s, ok := m.orphanedTransfer(b.to, n); ok && !r.originalsOf(m, b.to)[base+n].matches(&o.Transfer) {
				f(s)
			}
		}
	})
}

// alignOutbox renumbers an outbox to agree with its target, which has seen the numbers in [first, end). Each number goes to the oldest
// transfer that matches the original in the target's log, or to a filler if none does. The remaining transfers are surplus, and stay
// pending after end. If the original is unknown, the number goes to the oldest transfer, unless entries may be missing.
//
// For example, if the target has seen A, B, C and the replay has produced A, X, C, the outbox becomes A, filler, C, X.
func (r *Replay) alignOutbox(m *Machine, to uint32, first, end uint64) {
	m.renumber(m.outbox(to), first)
	originals := r.originalsOf(m, to)
	first = max(m.outboxTo(to).first, r.numbering.saved[to])

	var aligned, surplus []*outboxEntry
	unread := first
	previous := fillerTransfer()

	for n := first; n < end; n++ {
		original, isKnown := originals[m.recovery.base()+n]
		takesOldest := !isKnown && !r.numbering.isLost
		fits := func(o *outboxEntry) bool { return original.matches(&o.Transfer) || takesOldest }

		i := slices.IndexFunc(surplus, fits)
		for ; i < 0 && (unread < m.outboxTo(to).next || m.releaseUpTo(to, fits)); unread++ {
			entry, _ := m.outboxEntry(to, unread)
			o := &entry
			if o.canShareRecord(previous) {
				o.record = previous.record // saves memory
			}
			previous = o
			m.unwatched().Delete(keys.ForOutboxEntry(nil, to, unread)) // SingleDelete requires that a key is set only once
			surplus = append(surplus, o)
			if fits(o) {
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
	all := slices.Concat(aligned, surplus)
	shareRecords(all)
	for i, o := range all { // a filler implies that all entries were read, so none is overwritten
		m.put(keys.ForOutboxEntry(nil, to, first+uint64(i)), o)
		b.next = max(b.next, first+uint64(i)+1)
		m.changes.outboxes = true
	}

	if b.detour.entries > 0 && (len(surplus) > 0 || unread < end) { // its entries may have moved back
		b.extendDetour(b.detour.lowest)
	}
}

// canShareRecord reports whether two complete entries are copies of one message.
func (o *outboxEntry) canShareRecord(other *outboxEntry) bool {
	a, b := &o.record, &other.record
	switch {
	case o.Reason != TopicCopy || o.Source != other.Source: // only copies from one topic share records
		return false
	case a.id != b.id: // they are copies of different messages
		return false
	case a.source != "" || b.source != "": // the record of a dead letter also names its queue
		return false
	}
	return a.body == b.body
}

// shareRecords leaves a record only in the last of adjacent copies.
func shareRecords(all []*outboxEntry) {
	for i, holder := len(all)-2, len(all)-1; i >= 0; i-- {
		if o := all[i]; o.canShareRecord(all[holder]) {
			o.record = message{id: o.record.id}
			o.recordAhead = uint32(holder - i)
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
