package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// catchingUp is the time within which a node that was down has caught up. Snapshots take long if queues are full and chunks
// small.
const catchingUp = 4 * recoveryTime

// converge waits until all replicas of a shard have applied the same entries and compares their states.
func (w *World) converge() {
	w.phase("converge")
	for _, g := range w.groups() {
		var nodes []*process
		same := func() bool {
			nodes = w.having(g) // the controller may still be balancing disks
			first := nodes[0].status(g).Applied
			for _, p := range nodes {
				if p.status(g).Applied != first {
					return false
				}
			}
			return true
		}
		if !w.Until(w.Now()+catchingUp, same) {
			for _, p := range nodes {
				w.Trace.Printf(uint64(p.id), "shard %d has applied %d", g, p.status(g).Applied)
			}
			engine.Violate(model.Live, "", "the replicas of %v did not converge within %v", model.Shard(g), catchingUp)
		}
		w.formats.upgraded(g)
		w.compareMembers(nodes, g)
		w.checkForgotten(g)
		w.compareStates(nodes, g)
	}
	w.Until(w.Now()+time.Millisecond, nil)
}

// having are the nodes that are voters of a shard.
func (w *World) having(shard int) []*process {
	return slices.DeleteFunc(w.cluster(), func(p *process) bool { return !w.observer.members[shard].IsVoter(p.marker.Node) })
}

// checkForgotten waits until nodes without a replica of a shard have nothing of it any more, so that their disks have room for others.
func (w *World) checkForgotten(shard int) {
	has := func(p *process) bool {
		return !w.observer.members[shard].IsMember(p.marker.Node) && p.status(shard).Applied > 0
	}
	if !w.Until(w.Now()+recoveryTime, func() bool { return !slices.ContainsFunc(w.cluster(), has) }) {
		engine.Violate(model.Live, "", "a node that was removed from %v still holds its data after %v", model.Shard(shard), recoveryTime)
	}
}

// compareMembers checks that all members of a shard know its voters.
func (w *World) compareMembers(nodes []*process, shard int) {
	voters := w.observer.members[shard].Voters
	for _, p := range nodes {
		if m := p.status(shard).Members; !slices.Equal(m.Voters, voters) {
			engine.Violate(model.Durable, "", "node %d has voters %v and learners %v for %v, want %v", p.id, m.Voters,
				m.Learners, model.Shard(shard), voters)
		}
	}
}

// compareStates notes the first difference between replicas at the same entry, or between memory and disk of one. The run goes
// on, because what clients lose by it says more.
func (w *World) compareStates(nodes []*process, shard int) {
	type state struct {
		of   node.NodeID
		hash uint64
	}
	states := map[uint64]state{} // by entry
	for _, p := range nodes {
		if p.member(shard) == nil || w.divergence.excuses(p, shard) {
			continue
		}
		replica := p.member(shard).replica
		if err := replica.Check(); err != nil {
			w.differ(model.NoSilentCorruption, "", "the in-memory and on-disk state of node %d, %v, differ: %v", p.id, model.Shard(shard), err)
		}
		hash, err := replica.StateHash()
		if err != nil {
			engine.Violate(model.NoSilentCorruption, "", "node %d, %v: %v", p.id, model.Shard(shard), err)
		}
		index := replica.Status().Applied
		first, known := states[index]
		if !known {
			states[index] = state{p.id, hash}
		} else if hash != first.hash {
			w.differ(model.Linearizable, "", "the states of nodes %d and %d differ in %v at entry %d", first.of, p.id,
				model.Shard(shard), index)
		}
	}
}

// differ notes the first difference. The run fails with it if nothing else is found.
func (w *World) differ(promise model.Guarantee, queue, format string, args ...any) {
	if w.difference != nil {
		return
	}
	w.difference = model.NewViolation(model.ByMonitor, promise, queue, "", format, args...)
	w.record(Event{Kind: EventViolation, Violation: w.difference})
	w.Trace.Printf(0, "%v", w.difference)
}

const inspections = 6

// inspect compares replicas with their stores and with each other now and then. At the end nearly nothing is left that could
// differ.
func (w *World) inspect() {
	wait := w.random.inspections.Spread(w.plan.Chaos / inspections)
	if w.Now()+wait >= w.plan.Chaos {
		return
	}
	w.After(wait, func() {
		w.compareHealthy()
		w.inspect()
	})
}

// compareHealthy compares the replicas of all nodes that are up and whose disks are sound.
func (w *World) compareHealthy() {
	sound := w.sound()
	for _, g := range w.groups() {
		w.compareStates(sound, g)
	}
}

// sound are the nodes that are up and have nothing wrong with their disks.
func (w *World) sound() (some []*process) {
	for _, p := range w.cluster() {
		if p.open && !p.disk.IsCorrupt() && !p.hasLostData() && !p.sawDeviceError && p.failure == nil {
			some = append(some, p)
		}
	}
	return some
}
