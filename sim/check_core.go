package sim

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
)

// This file checks liveness (G10): requests complete while a quorum can communicate and has working disks. In some runs the faults
// of a random quorum, the core, end first; the core is the same for every shard. The other nodes stay down, paused, partitioned or
// out of space until the heal phase. Once its pending syncs have finished, the core must
//
//   - elect leaders that serve requests within recovery (15 s, enough for a few elections);
//   - apply on all its nodes what any of them had applied, within catchingUp (60 s, enough for a snapshot over a slow link);
//   - keep the same leaders for two seconds, within another recovery;
//   - respond to every request in those two seconds before its client times out.

// drawCore draws a majority in some of the runs with several nodes.
func drawCore(r random, nodes int) []node.NodeID {
	if nodes < 3 || !r.chance(35) {
		return nil
	}
	var core []node.NodeID
	for _, i := range r.Perm(nodes)[:nodes/2+1] {
		core = append(core, node.NodeID(i+1))
	}
	slices.Sort(core)
	return core
}

func (p *Plan) checkCore() error {
	n := len(p.core)
	distinct := slices.Compact(slices.Sorted(slices.Values(p.core)))
	most := p.cluster.nodes
	if n > 0 && (p.faultFree || p.cluster.spares > 0 || n <= most/2 || len(distinct) != n || int(distinct[n-1]) > most) {
		return fmt.Errorf("core is %s, want a quorum of %d nodes, in a plan that has faults and no spares",
			listText(p.core, nodeText), most)
	}
	return nil
}

// liveCore ends the faults of the core and checks what stands at the head of this file.
func (w *World) liveCore() {
	w.phase("core")
	w.onlyCoreHealed = true
	w.faults.heal(w.inCore)
	w.faults.keepOut()
	w.until(max(w.stallsEnd, w.now+w.noticeTime()), nil) // until then some may still count as low on disk
	w.demandLeaders(w.now + recovery)
	for g := range w.plan.cluster.shards {
		w.demandEntries(g)
	}
	for deadline := w.now + recovery; ; {
		w.demandLeaders(deadline)
		led := w.now
		w.until(w.now+w.plan.settle, nil)
		if !w.observer.electedSince(int64(led)) {
			w.demandResponses(led)
			break
		}
	}
	w.onlyCoreHealed = false
}

func (w *World) demandLeaders(deadline time.Duration) {
	if !w.until(deadline, w.coreLed) || w.now > deadline {
		w.violate(model.Live, "", "a shard has no stable leader in core %s, %v after the core healed", listText(w.plan.core, nodeText),
			recovery)
	}
}

func (w *World) inCore(i int) bool { return slices.Contains(w.plan.core, node.NodeID(i+1)) }

func (w *World) coreLed() bool {
	for g := range w.plan.cluster.shards {
		if !slices.ContainsFunc(w.plan.core, func(id node.NodeID) bool { return w.leads(w.processes[id-1], g) }) {
			return false
		}
	}
	return true
}

// demandResponses checks that calls to nodes of the core are answered that began at an instant or later.
func (w *World) demandResponses(since time.Duration) {
	var calls []*operation
	var timeout time.Duration
	for _, op := range w.clients.history {
		if time.Duration(op.Call) >= since && w.inCore(int(op.node.id)-1) {
			calls = append(calls, op)
			timeout = max(timeout, w.plan.clientTimeout(op.Request))
		}
	}
	w.until(w.now+timeout, func() bool { return !slices.ContainsFunc(calls, func(op *operation) bool { return !op.ended }) })
	w.until(w.now+time.Millisecond, nil) // clients begin their next calls first
	for _, op := range calls {
		if op.Unknown && op.step.Timeout == 0 && !op.neverArrived && !w.excused(op) {
			w.violate(model.Live, op.Request.Queue(), "operation %d on node %d of core %s got no response: %s",
				model.OperationID(op.ID), op.node.id, listText(w.plan.core, nodeText), describeRequest(op.Request))
		}
	}
}

// demandEntries waits until all replicas of a shard in the core have applied what any of them has applied by now.
func (w *World) demandEntries(shard int) {
	applied := func(id node.NodeID) uint64 { return w.processes[id-1].members[shard].replica.Status().Applied }
	var most uint64
	for _, id := range w.plan.core {
		most = max(most, applied(id))
	}
	behind := func(id node.NodeID) bool { return applied(id) < most }
	if !w.until(w.now+catchingUp, func() bool { return !slices.ContainsFunc(w.plan.core, behind) }) {
		w.violate(model.Live, "", "the replicas of %v in core %s did not reach entry %d within %v", model.Shard(shard),
			listText(w.plan.core, nodeText), most, catchingUp)
	}
}

// keepOut disables every node outside the core that is not already down, paused or partitioned. A disk without free space is enough
// for that: the core must take messages all the same.
func (f *faults) keepOut() {
	w, r := f.world, newRandom(f.world.plan.environment(), "core")
	n := len(w.processes)
	deaf, mute := make([]bool, n), make([]bool, n)
	for i, p := range w.processes {
		if w.inCore(i) {
			continue
		}
		for _, id := range w.plan.core {
			deaf[i] = deaf[i] || w.network.links[id-1][i].blocked
			mute[i] = mute[i] || w.network.links[i][id-1].blocked
		}
		if !p.alive || p.paused || deaf[i] || mute[i] {
			continue
		}
		switch r.IntN(8) {
		case 0:
			p.crash("not in the core")
		case 1:
			p.pause(longest)
		case 2:
			deaf[i] = true
		case 3:
			mute[i] = true
		case 4:
			deaf[i], mute[i] = true, true
		default:
			p.shorten(oneOf(r, node.SpaceLow, node.SpaceFull), w.now+longest)
		}
	}
	w.network.partition(func(from, to int) bool {
		return w.network.links[from][to].blocked || w.inCore(from) && deaf[to] || mute[from] && w.inCore(to)
	})
}
