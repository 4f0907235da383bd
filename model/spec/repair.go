package spec

import (
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// checkRepair checks that a repair loses only unreadable messages, and neither duplicates a message nor resurrects a removed one. It does
// not check which queue holds a message or how often it was received. repair_limits.go has the exceptions.
func (g *cluster) checkRepair(r *model.Repair, log []model.Commit) *model.Violation {
	limits := g.repairLimits(r, log)
	type expected struct {
		*message
		mayBeGone bool
	}

	quarantined := lists.Map(r.Quarantined, func(m model.BackupMessage) string { return m.Body })

	want := map[string][]expected{} // by body; messages that may be lost come last
	g.eachAtBarrier(&r.Backup, func(s *Spec, m *message) {
		same := want[m.content.MessageBody]
		isQuarantined := limits.mayQuarantine[m.queue.name] && slices.Contains(quarantined, m.content.MessageBody)
		if isQuarantined || mayHaveLost(r, m, s.now) || s.hasLostRecipient(r, m) {
			same = append(same, expected{m, true})
		} else {
			same = slices.Insert(same, 0, expected{m, false})
		}
		want[m.content.MessageBody] = same
	})

	// Bodies repeat, so messages that have kept their ID and queue are matched first, and then those that have kept their queue.
	changed := slices.Clone(r.Messages)
	for _, needsID := range []bool{true, false} {
		changed = slices.DeleteFunc(changed, func(got model.BackupMessage) bool {
			i := slices.IndexFunc(want[got.Body], func(m expected) bool {
				return !m.mayBeGone && (m.id == got.ID || !needsID) && m.queue.name == got.Queue
			})
			if i >= 0 {
				want[got.Body] = slices.Delete(want[got.Body], i, i+1)
			}
			return i >= 0
		})
	}

	// Next, match messages that could have been lost but survived. Otherwise a permitted duplicate in another queue could take their place.
	var survivors, others []model.BackupMessage
	for _, got := range changed {
		isSame := func(m expected) bool { return m.id == got.ID && m.queue.name == got.Queue }
		if !limits.mayRestore[got.Queue] && slices.ContainsFunc(want[got.Body], isSame) {
			survivors = append(survivors, got)
		} else {
			others = append(others, got)
		}
	}

	for _, got := range append(survivors, others...) { // the replay may also have moved some for the first time
		if left := want[got.Body]; len(left) > 0 {
			want[got.Body] = left[1:]
		} else if !limits.mayRestore[got.Queue] && g.haveSeen(&got) && !g.mayBeLeftOver(r, log, &got) {
			return violated(model.FinalDelete, got.Queue, got.ID, "the repair duplicated the message or brought it back after its removal")
		}
	}

	var gone *message
	for _, left := range want { // order: selects the lowest ID
		for _, m := range left {
			if !m.mayBeGone && (gone == nil || m.id < gone.id) {
				gone = m.message
			}
		}
	}
	if gone != nil {
		return violated(model.Durable, gone.queue.name, gone.id, "the repair lost the message, although it was readable")
	}
	return nil
}

// eachAtBarrier advances the shards to a barrier, and calls f with every message that is stored or in transfer.
func (g *cluster) eachAtBarrier(a *model.Backup, f func(*Spec, *message)) {
	for shard, at := range a.Barrier {
		s := g.Spec(uint32(shard))
		s.advance(max(s.now, at.Time))
	}

	for shard := range a.Barrier {
		s := g.Spec(uint32(shard))
		for _, q := range s.withLeaving() {
			if q == s.split.leaving && s.hasArrived() {
				continue // the new shard already has its messages
			}
			for _, m := range g.withReturning(q, s, a) {
				f(s, m)
			}
		}
		for _, c := range s.pendingCopies(a) {
			if q := g.queue(c.queue); q != nil {
				f(s, &message{queue: q, id: c.MessageID, content: c.content, sentAt: c.Published})
			}
		}
		for _, p := range s.moving(a) {
			f(s, p.message)
		}
	}
}

// mayHaveLost reports whether a repair may have lost a message.
// An expired message may be lost too: its removal may have been waiting behind corrupt messages.
func mayHaveLost(r *model.Repair, m *message, now wire.Time) bool {
	return m.disputed || now >= m.sentAt+m.queue.seconds(wire.AttrMessageRetentionPeriod) ||
		slices.ContainsFunc(r.Unreadable, func(body string) bool {
			rest, ok := strings.CutPrefix(m.content.MessageBody, body)
			return ok && (rest == "" || !wire.IsDigits(rest[:1]))
		})
}

// haveSeen reports whether the message was ever in its queue. The repair's replay may have given its ID to another message. The replay may
// also have accepted a message that was originally rejected, if the reason, such as the queue's deletion, was lost. In a FIFO queue, that
// may be an earlier message with the same deduplication ID and body.
// A message that only the replay moved may come from a queue that was later deleted or purged.
func (g *cluster) haveSeen(a *model.BackupMessage) bool {
	is := func(m *message) bool { return m.content.MessageBody == a.Body && m.queue.name == a.Queue }
	for _, s := range g.specs { // order: any match gives the same result
		if m := s.ids[a.ID]; m != nil && is(m) {
			return true
		}
		if wire.IsFIFO(a.Queue) {
			continue
		}
		for _, m := range s.ids { // order: any match gives the same result
			if is(m) {
				return true
			}
		}
	}
	return false
}
