package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// A transfer starts at its queue's entry shard, and is forwarded from there if the queue has migrated. The entry shard is the last one in
// the queue's chain whose split the source knows to be complete, so a [RerouteCommand] ends the dependency on the earlier ones.
//
// Transfers that are pending at that moment stay on their detour through the old shard, because only that shard knows whether it has
// accepted them. To keep the order, their successors wait in a holding outbox, which is never sent. Once the detour is empty, they are
// released into the new shard's outbox, behind the forwarded ones. No new transfer takes the detour, so it empties under any load.

// RerouteCommand tells a shard that the splits up to a shard count are complete.
type RerouteCommand struct {
	wire.Caller
	Settled uint32
}

// Action names the command in traces.
func (*RerouteCommand) Action() string { return "Reroute" }

// Resource implements wire.Request.
func (*RerouteCommand) Resource() wire.Resource { return wire.Resource{} }

// SettledShards returns the highest count of any [RerouteCommand], or 0.
func (m *Machine) SettledShards() uint32 { return m.outboxes.settled }

// detour describes the oldest entries of an outbox, which may be for queues that have a later entry shard by now.
type detour struct {
	entries uint64
	lowest  uint32 // none of them is forwarded to a shard below this one
}

func (d *detour) code(c *codec.Coder) {
	c.Uint(&d.entries)
	c.Uint32(&d.lowest)
}

// extendDetour makes the detour cover the whole outbox.
func (b *outbox) extendDetour(lowest uint32) {
	if b.detour.entries > 0 {
		lowest = min(lowest, b.detour.lowest)
	}
	b.detour = detour{b.len(), lowest}
}

func (m *Machine) reroute(cmd *RerouteCommand) Result {
	p := &m.outboxes
	if cmd.Settled <= p.settled {
		return done()
	}

	for i := range p.boxes {
		p.boxes[i].extendDetour(p.settled)
	}
	p.settled = cmd.Settled
	m.changes.outboxes = true

	m.topics.Scan(func(_ string, t *queue) bool {
		for _, s := range t.subscriptions {
			s.shard = m.entryShard(s.queue)
		}
		return true
	})
	return done()
}

// entryShard returns the shard at which a new transfer to a queue starts.
func (m *Machine) entryShard(queueName string) uint32 {
	shard := m.config.firstShard(queueName)
	for shard < m.outboxes.settled && m.config.NextShard != nil {
		next := m.config.NextShard(queueName, shard)
		if next >= m.outboxes.settled {
			break
		}
		shard = next
	}
	return shard
}

// findDetour returns the first shard through which earlier transfers to a queue may still reach the outbox for a route.
func (m *Machine) findDetour(queueName string, to uint32) (shard uint32, found bool) {
	for shard = m.config.firstShard(queueName); shard < TargetShard(to) && m.config.NextShard != nil; {
		next := m.config.NextShard(queueName, shard)
		via := shard | Route(to).lane()
		for _, route := range [...]uint32{via, via | holdingFlag} {
			if d := m.outboxTo(route).detour; d.entries > 0 && d.lowest <= next && next < m.outboxes.settled {
				return shard, true
			}
		}
		shard = next
	}
	return 0, false
}

// addTransfer appends a new transfer to the outbox for a route, or holds it back if it could overtake an earlier one. Each shard forwards
// restored messages itself, so they are never on a detour.
func (m *Machine) addTransfer(o *outboxEntry, to uint32) {
	if m.outboxes.settled > 0 {
		_, isBehind := m.findDetour(o.Target, to)
		if mayOvertake := isBehind && o.Reason != Restored; mayOvertake || m.held(to) > 0 {
			m.probe(ProbeTransferHeld)
			m.outbox(to) // listings of the outboxes find a holding outbox through this one
			to |= holdingFlag
		}
	}
	m.appendToOutbox(o, to)
}

// passOn appends a forwarded or released transfer to an outbox, which is a detour if its queue has migrated further.
func (m *Machine) passOn(o *outboxEntry, to uint32) {
	m.appendToOutbox(o, to)
	if o.Reason != Restored && m.entryShard(o.Target) > TargetShard(to) && m.outboxes.settled > 0 {
		m.outbox(to).extendDetour(m.config.NextShard(o.Target, TargetShard(to)))
	}
}

// held returns the number of transfers that wait to enter the outbox for a route.
func (m *Machine) held(to uint32) uint64 { return m.outboxTo(to | holdingFlag).len() }

// endOf returns the position that covers all transfers of a route, unless more are forwarded ahead of the held ones.
func (m *Machine) endOf(to uint32) OutboxPosition {
	return OutboxPosition{to, m.outboxTo(to).next + m.held(to)}
}

// maxRelease is the number of transfers after which a release stops. It exceeds a batch, so that releases outpace the outbox.
const maxRelease = 2 * maxTransfers

// releaseHeld takes one bounded step of releasing the transfers that no detour precedes. It leaves none of their outboxes empty, so a later
// settlement always takes the next step.
func (m *Machine) releaseHeld() {
	var routes []uint32
	for _, b := range m.outboxes.boxes {
		if b.isHolding() && b.len() > 0 {
			routes = append(routes, b.to&^holdingFlag)
		}
	}

	n, size := 0, 0
	for _, to := range routes {
		for sharesRecord := false; m.held(to) > 0; { // entries that share a record must stay adjacent
			if !sharesRecord && (n >= maxRelease || size >= maxStepBytes) && m.outboxTo(to).len() > 0 {
				break
			}

			o, ok := m.oldestEntry(to | holdingFlag)
			if _, isBehind := m.findDetour(o.Target, to); !ok || isBehind {
				break
			}

			m.removeOldest(to | holdingFlag)
			m.passOn(&o, to)
			n++
			size += o.Size()
			sharesRecord = o.recordAhead > 0
		}
	}
}

// repairDetours keeps held transfers behind all others after the record of the outboxes was lost. The surviving entries have restored the
// outboxes and, as far as they tell, the settled count.
func (r *repair) repairDetours() {
	for _, b := range slices.Clone(r.outboxes.boxes) {
		if r.outboxes.settled > 0 {
			r.outbox(b.to).extendDetour(0)
		}
		r.outbox(b.to &^ holdingFlag)
	}
	r.releaseHeld()
}

// settledBefore returns the settled count that a held entry proves. Only a move out of the queue's entry shard goes to an unsettled one.
func (m *Machine) settledBefore(o *outboxEntry, to uint32) uint32 {
	switch {
	case o.Target == "":
		return 0
	case o.Reason != TopicCopy && m.config.next(o.Target) == TargetShard(to):
		return m.config.Shard + 1
	}
	return TargetShard(to) + 1
}

// BeginStream returns the filler with which an import begins to send a queue's messages to a shard. Once the queue has a later entry shard,
// the shard leaves it without an outcome. Its log thus decides whether the stream is here, also between concurrent imports.
func BeginStream(queueName string) Transfer { return Transfer{Source: queueName, Reason: Restored} }

func (m *Machine) declinesStream(v *Transfer) bool {
	return v.Reason == Restored && v.Source != "" && m.outboxes.settled > 0 && m.entryShard(v.Source) > m.config.Shard
}
