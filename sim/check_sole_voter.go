package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// peerWait is how long a restarted sole voter waits for peers that could fence it ("Recovery" in docs/guarantees.md).
const peerWait = 2 * time.Second

// checkSoleVoters checks that a fenced node serves its abandoned copy of a shard only if no survivor could tell it. Few runs have such a
// node, but a node cannot know whether it is one, so every restarted sole voter must wait for the peers that it knows.
func checkSoleVoters(w *World) {
	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		p := w.machine(e.Machine)
		if !e.Status.Leading || len(e.Status.Members.Voters) != 1 {
			return
		}
		for _, q := range w.sound() {
			c := p.transport.to(q.marker.Node)
			if c == nil || c.peer != nil || !slices.Contains(c.addresses, q.address()) || w.disaster.isDeclared(c.to) {
				continue
			}
			isEarly := w.Now() < p.openedAt+peerWait*3/4 // its clock may run fast
			if isEarly || p.isFenced() && w.causes.couldMeet(p, q) {
				engine.Violate(model.Durable, "", "node %d serves %v alone, before node %d could tell it whether it was declared lost", p.id,
					model.Shard(e.Shard), q.id)
			}
		}
	})
}

// couldMeet reports whether nothing has hindered a handshake between two machines since the first one opened.
func (c *causes) couldMeet(p, q *process) bool {
	return !slices.ContainsFunc(c.all, func(f *cause) bool {
		return f.to > p.openedAt && (f.at == q || f.peer == q || f.at == p && f.what != lostDataCause)
	})
}

// awaitsPeers reports whether a machine has just opened as the sole voter of a group, and lacks a connection to some peer.
func (p *process) awaitsPeers() bool {
	w := p.world
	isOwn := func(m node.Members) bool { return len(m.Voters) == 1 && m.Voters[0] == p.marker.Node }
	return w.Now() < p.openedAt+peerWait && slices.ContainsFunc(p.transport.outgoing, func(c *connection) bool { return c.peer == nil }) &&
		slices.ContainsFunc(w.seen.Members.Of[:], isOwn)
}
