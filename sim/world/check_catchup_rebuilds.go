package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/daemon"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// A replica is removed or deleted, and a node gives up its data, only for a cause. With a replication factor, workload_members_placement.go
// judges the removal of voters. process.stopAfterFailure judges a rejoin after a loss of data.

func checkRebuilds(w *World) {
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		for _, id := range slices.Concat(e.Before.Voters, e.Before.Learners) {
			if !e.After.IsMember(id) && !mayLoseReplica(w, id, e) {
				w.findings.Unavailable("", "node %d has lost its replica of %v without a cause", w.byNode(id).id, model.Shard(e.Shard))
			}
		}
	})
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name != replica.ProbeRejoined || w.disaster.running {
			return
		}
		if s := w.machine(e.Machine).status(int(e.Shard)); s.Applied > 0 && w.seen.Members.Of[e.Shard].Has(s.Member) {
			w.findings.Unavailable("", "node %d deletes its replica of %v, which is still a member", e.Machine, model.Shard(e.Shard))
		}
	})
}

func mayLoseReplica(w *World, id topology.NodeID, e event.Members) bool {
	if w.leavers.mayLeave(id) || w.leavers.asked[id] || w.disaster.running || w.disaster.isDeclared(id) {
		return true
	}
	p := w.byNode(id)
	switch {
	case p.isAbandoned(), p.metadata.Leaving, p.diskLimit.wasEverSet, w.faults.divergence.explains(lostZone{p, e}):
		return true
	case w.plan.cluster.placement.replicas == 0:
		return false
	}
	return e.Before.IsVoter(id) || mayHaveFailed(p) || !w.wasAllConnected(w.Now()-staleDecision)
}

// brieflyFull is how long another program may fill a disk at no cost to the node's data.
const brieflyFull = 4 * time.Second

// checkLeaving checks a node's decision to rejoin with an empty disk: that is still short of space, and has not only just filled up.
func (p *process) checkLeaving(next daemon.Metadata) {
	w := p.world
	if !next.Leaving || p.metadata.Leaving {
		return
	}
	wasFull := func(c *cause) bool {
		return c.at == p && c.what == fullDiskCause && c.overlaps(p.startedAt, w.Now()-brieflyFull)
	}
	since := w.Now() - time.Second
	if !slices.ContainsFunc(w.causes.all, wasFull) || (p.hadSpace(since) && w.wasSteady(p, p, since)) {
		w.findings.Unavailable("", "node %d gives up its data for lack of space, although its disk has not stayed full", p.id)
	}
}
