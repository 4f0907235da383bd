package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/control/controller"
	"sqsd/node/daemon"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// This file checks the placement of replicas against the manual ("Scaling and rebalancing" in docs/operate/scaling.md).
// It does not call the controller.

// checkVoters checks that a new voter has the shard's state, and that a replacement joins before the old voter leaves.
func checkVoters(w *World) {
	w.leavers = newLeavers(w)
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		checkVoterChange(w, e)
		checkZonesKept(w, e)
	})
}

// checkZonesKept checks that a rebalance never loses a zone that the replication factor can cover. Only a node that leaves or fails may
// cost one.
func checkZonesKept(w *World, e event.Members) {
	if w.plan.cluster.placement.zones == 0 || len(e.After.Voters) >= len(e.Before.Voters) {
		return
	}

	var before, after []string
	var dropped *process
	for _, id := range e.Before.Voters {
		if !w.isCurrent(id) {
			return
		}
		zone := w.plan.Zone(w.byNode(id).id)
		before = append(before, zone)
		if e.After.IsVoter(id) {
			after = append(after, zone)
		} else {
			dropped = w.byNode(id)
		}
	}

	needed := min(len(after), distinct(before), cmp.Or(w.replicationFactor(), len(after)))
	if distinct(after) < needed && !isExcused(w, lostZone{dropped, e}) {
		engine.Violate(model.Live, "", "a rebalance left %v in zones %v of %v", model.Shard(e.Shard), after, before)
	}
}

// lostZone is the removal of a group's only voter in a zone, and lostVoter that of a voter before it has a replacement.
type (
	lostZone struct {
		dropped *process
		event.Members
	}
	lostVoter lostZone
)

func (l lostZone) hasCause() bool {
	p := l.dropped
	w := l.dropped.world
	if w.faults.divergence.explains(l) || p.diskLimit.wasEverSet { // the node replaces its own replica
		return true
	}
	return slices.ContainsFunc(l.Before.Voters, w.leavers.mayLeave) || mayHaveFailed(p) || w.disaster.running ||
		w.faults.staleUntil > max(0, w.Now()-staleDecision)
}

func (l lostVoter) hasCause() bool {
	p := l.dropped
	w := l.dropped.world
	cannotWait := w.causes.hadNoSpace(p) || w.Now() < w.leavers.irreplaceableUntil || w.leavers.tooFewAfterReplacement()
	return (cannotWait && w.leavers.mayLeave(p.metadata.Node)) ||
		w.operator.keepsTooFew() || w.disaster.isDeclared(p.metadata.Node) || w.faults.divergence.explains(lostZone(l))
}

// staleDecision is how long after its reason has ended a decision of the controller may take effect.
const staleDecision = calmTime + lateRequest

// leavers records the nodes that have a reason to lose their replicas. A state in the node registry alone is not a reason.
type leavers struct {
	world *World
	asked map[topology.NodeID]bool          // nodes asked to be emptied or removed
	until map[topology.NodeID]time.Duration // when the node became active again, or engine.Forever

	replacedUntil map[topology.NodeID]time.Duration // when a failed node stopped counting as replaced, or engine.Forever

	outgrown []topology.NodeID // see noteMetadata
	// A removal that was requested while too few nodes stayed can take effect until irreplaceableUntil, although one has rejoined.
	// The mutant place-removed-before-the-next-votes still fails the check.
	irreplaceableUntil time.Duration
}

func newLeavers(w *World) *leavers {
	l := &leavers{world: w, asked: map[topology.NodeID]bool{}, until: map[topology.NodeID]time.Duration{}}
	l.replacedUntil = map[topology.NodeID]time.Duration{}

	w.on.RegistryChanged.Subscribe(l.noteReplacements)
	w.on.memberCommand.Subscribe(func(c memberCommand) { l.asked[c.id] = l.asked[c.id] || c.name == "remove" || c.name == "empty" })
	w.on.Quarantined.Subscribe(func(topology.NodeID) {
		if w.operator.keepsTooFew() {
			l.irreplaceableUntil = w.Now() + lateRequest
		}
	})

	w.on.RegistryChanged.Subscribe(func(r *controller.Registry) {
		for _, n := range r.Nodes {
			switch p := w.byNode(n.ID); {
			case n.State == controller.Active:
				l.until[n.ID] = min(l.until[n.ID], w.Now())
			case l.asked[n.ID], w.disaster.isDeclared(n.ID), p != nil && (p.isAbandoned() || !p.hadSpace(w.Now()-catchingUp)):
				l.until[n.ID] = engine.Forever
			}
		}
	})
	return l
}

func (l *leavers) noteReplacements(r *controller.Registry) {
	for _, n := range r.Nodes {
		switch p := l.world.byNode(n.ID); {
		case !n.Replaced:
			l.replacedUntil[n.ID] = min(l.replacedUntil[n.ID], l.world.Now())
		case p != nil && mayHaveFailed(p):
			l.replacedUntil[n.ID] = engine.Forever
		}
	}
}

// mayCountAsReplaced reports whether some node may still act on a registry in which p is replaced.
func (l *leavers) mayCountAsReplaced(p *process) bool {
	return l.replacedUntil[p.metadata.Node] > max(0, l.world.Now()-staleDecision)
}

// tooFewAfterReplacement reports whether fewer nodes than the replication factor stay, because a failed one has been replaced. A leaving
// node does not wait for its return ("Node loss" in docs/reference/cluster-rules.md).
func (l *leavers) tooFewAfterReplacement() bool {
	w := l.world
	staying := slices.DeleteFunc(w.cluster(), func(p *process) bool { return l.mayCountAsReplaced(p) || l.mayLeave(p.metadata.Node) })
	return slices.ContainsFunc(w.cluster(), l.mayCountAsReplaced) && len(staying) < w.replicationFactor()
}

// noteMetadata records a node's decision to rejoin with an empty disk, if it has just lacked space. That decision is final.
func (l *leavers) noteMetadata(p *process, next daemon.Metadata) {
	if next.Leaving && !p.metadata.Leaving && !p.hadSpace(l.world.Now()-catchingUp) {
		l.outgrown = append(l.outgrown, next.Node)
	}
}

// unaskedDeparture is a node that the registry lists as leaving after an undrain.
type unaskedDeparture struct {
	*leavers
	id topology.NodeID
}

func (u unaskedDeparture) followsFullDisk() bool { return slices.Contains(u.outgrown, u.id) }

func (l *leavers) mayLeave(id topology.NodeID) bool {
	w := l.world
	return !w.isCurrent(id) || w.seen.Registry.Latest.Node(id) == nil || l.until[id] > max(0, w.Now()-staleDecision)
}

// restartTime is how long the controller waits for the only replica in a zone, unless --replace-after is shorter.
const restartTime = 15 * time.Second

// mayHaveFailed reports whether a controller may have considered a machine failed rather than restarting.
func mayHaveFailed(p *process) bool {
	w := p.world
	grace := min(restartTime, p.daemonConfig().ReplaceAfter) - 2*beatEvery // downtime counts from the last heartbeat to the next handshake
	return p.moves > 0 || slices.ContainsFunc(w.causes.all, func(c *cause) bool {
		isRestart := (c.what == downtime && c.from > w.Now()-grace) || c.what == shutdownCause || c.kind() == lagging
		return c.to >= w.Now()-staleDecision && (c.what == pauseCause || ((c.at == p || c.peer == p) && !isRestart))
	})
}

func checkVoterChange(w *World, e event.Members) {
	for _, id := range e.After.Voters {
		p := w.byNode(id)
		switch {
		case e.Before.IsEmpty() || e.Before.IsVoter(id):
		case p == nil || (p.metadata.Node == id && p.restored[e.Shard] == 0):
			engine.Violate(model.Live, "", "node %d is a voter of %v but has not received the shard's state", id, model.Shard(e.Shard))
		case slices.Contains(w.seen.Members.Removed, id):
			engine.Violate(model.Live, "", "node %d became a voter of %v after the operator was told that it is removed", id, model.Shard(e.Shard))
		}
	}

	if w.disaster.isRecovery(e) { // "A recovered shard has one replica at first" (docs/troubleshoot/data-loss.md)
		return
	}
	// With a replication factor, the new replica is added first. Only a replica that is already lost may be dropped earlier.
	replicas := w.replicationFactor()
	if len(e.After.Voters) < min(replicas, len(e.Before.Voters)) {
		for _, id := range e.Before.Voters {
			if !e.After.IsVoter(id) && w.isCurrent(id) && !isExcused(w, lostVoter{w.byNode(id), e}) {
				engine.Violate(model.Live, "", "%v is left with voters %v, although no node was lost", model.Shard(e.Shard), e.After.Voters)
			}
		}
	}
}

// misplacement describes a placement error in a cluster at rest, or returns "".
func misplacement(w *World) string {
	nodes := w.cluster()
	if w.plan.needsControlGroup(len(nodes)) && !w.seen.Registry.HasControlGroup() {
		return fmt.Sprintf("a cluster of %d nodes has no control group", len(nodes))
	}

	for _, shard := range w.groups() {
		m := w.seen.Members.Of[shard]
		want := w.plan.votersOf(shard, len(nodes))
		var zones []string
		for _, id := range m.Voters {
			if !w.isCurrent(id) {
				return fmt.Sprintf("%v still has node %d, which is gone", model.Shard(shard), id)
			}
			zones = append(zones, w.plan.Zone(w.byNode(id).id))
		}

		switch {
		case len(m.Voters) != want || len(m.Learners) > 0:
			return fmt.Sprintf("%v has voters %v and learners %v, want %d voters", model.Shard(shard), m.Voters, m.Learners, want)
		case distinct(zones) < min(want, distinct(clusterZones(w))):
			return fmt.Sprintf("%v has its replicas in zones %v of %v", model.Shard(shard), zones, clusterZones(w))
		}
	}
	return imbalance(w)
}

// imbalance checks that nodes of one zone hold about equally many shards. One with more data may have fewer.
func imbalance(w *World) string {
	for _, p := range w.cluster() {
		for _, q := range w.cluster() {
			more, fewer := p.votingShards(), q.votingShards()
			if w.plan.Zone(p.id) == w.plan.Zone(q.id) && more > fewer+1 && (fewer == 0 || !w.plan.cluster.placement.large) {
				return fmt.Sprintf("node %d has %d shards, and node %d in the same zone has %d", p.id, more, q.id, fewer)
			}
		}
	}
	return ""
}

// votingShards returns the number of shards in which the node is a voter.
func (p *process) votingShards() int {
	w := p.world
	return lists.Count(w.seen.Members.Of[:w.shards()], func(m topology.Members) bool { return m.IsVoter(p.metadata.Node) })
}

// Zone returns a machine's failure domain, or "" in runs without zones.
func (p *Plan) Zone(machine topology.NodeID) string {
	if zones := p.cluster.placement.zones; zones > 0 {
		return string(rune('a' + int(machine)%zones))
	}
	return ""
}

func clusterZones(w *World) []string {
	return lists.Map(machineIDs(w.cluster()), w.plan.Zone)
}

func distinct(all []string) int { return len(slices.Compact(slices.Sorted(slices.Values(all)))) }
