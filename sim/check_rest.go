package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// checkLogsTrimmed checks that logs do not grow without end. At the end they hold what is kept for nodes that lag, and what comes
// between two checkpoints. If a snapshot was sent late and no checkpoint followed, they also hold what was kept for its receiver.
func (w *World) checkLogsTrimmed() {
	c := &w.plan.cluster
	most := len(w.groups()) * (int(c.keep) + c.checkpoint/smallestEntry + logSlack)
	for g, at := range w.observer.restored {
		if at > w.healedAt {
			most += int(w.having(g)[0].status(g).Applied)
		}
	}
	for _, p := range w.cluster() {
		if n := p.disk.Log.Visible.Tree.Len(); n > most {
			engine.Violate(model.Live, "", "the logs of node %d hold %d records, want at most %d after truncation: the disk would fill up", p.id,
				n, most)
		}
	}
}

const (
	smallestEntry = 16  // bytes
	logSlack      = 150 // records of what is not durable yet, and of others than entries
)

// checkPreferredLeaders waits until every shard is led by its preferred node. So the work is spread over the nodes.
func (w *World) checkPreferredLeaders() {
	for _, p := range w.cluster() {
		p.daemon.Host.Drain(false) // a request may have come after the operator had given it up
	}
	for _, g := range w.groups() {
		if !w.Until(w.Now()+catchingUp, func() bool { return w.leads(w.preferred(g), g) || w.hasWrongClock(w.preferred(g), g) }) {
			engine.Violate(model.Live, "", "%v is not led by its preferred node %d, %v after all faults ended", model.Shard(g), w.preferred(g).id,
				catchingUp)
		}
	}
}

// hasWrongClock reports whether a machine's clock is far from those of most voters of a shard, so that it must not lead. Fault-free runs never
// correct their drift.
func (w *World) hasWrongClock(p *process, shard int) bool {
	voters := w.observer.members[shard].Voters
	near := slices.DeleteFunc(slices.Clone(voters), func(id node.NodeID) bool { return w.clocksAreApart(p, w.byNode(id)) })
	return len(near) <= len(voters)/2
}

func (w *World) preferred(shard int) *process {
	voters := w.observer.members[shard].Voters
	return w.byNode(voters[shard%len(voters)])
}

// checkIdle checks that a cluster without calls does next to nothing: clocks tick, nodes ask each other for the time, leaders
// send heartbeats. Whatever wakes up without end would keep a core busy.
func (w *World) checkIdle() {
	const ticks = 20
	const most = 10 // events for each pair of nodes in each shard and tick; a healthy cluster has less than three
	c := &w.plan.cluster
	w.Until(w.Now()+ticks*c.tick, nil)
	before := w.Events()
	w.Until(w.Now()+ticks*c.tick, nil)
	nodes := len(w.cluster())
	if n := int(w.Events() - before); n > most*ticks*nodes*nodes*len(w.groups()) {
		engine.Violate(model.Live, "", "%d idle nodes processed %d events in %d ticks: the cluster never becomes idle", nodes, n, ticks)
	}
}

// checkAsleep checks that no shard sleeps while a voter lacks a part of its log: nothing would bring it.
func (w *World) checkAsleep(leader *process, shard int) {
	s := leader.status(shard)
	for _, id := range s.Members.Voters {
		p := w.byNode(id)
		if !p.open || p.marker.Node != id || p.disk.IsCorrupt() || p.hasLostData() || p.sawDeviceError || p.failure != nil {
			continue
		}
		if has := p.status(shard).Last; has < s.Last {
			engine.Violate(model.Live, "", "%v is asleep, but the log of node %d ends at %d and the leader's at %d", model.Shard(shard), id, has,
				s.Last)
		}
	}
}

// checkCallsForgotten checks that nodes forget a call some time after its client has given up.
func (w *World) checkCallsForgotten() {
	const abandoned, released, late = 1, 1, 1 // call timeouts: of a call, of the release of what it got, and of their last answers
	c := &w.plan.cluster
	w.Until(w.Now()+(abandoned+released+late)*c.callTimeout+2*c.tick, nil)
	for _, p := range w.cluster() {
		for g, m := range p.replicas {
			if n := m.replica.Status().Forwarded; n > 0 {
				engine.Violate(model.Live, "", "node %d still tracks %d pending requests for %v, although all clients have timed out", p.id, n,
					model.Shard(g))
			}
		}
	}
}
