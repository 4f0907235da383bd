package sim

import (
	"fmt"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// This file checks the node registry and the placement of replicas against the manual ("Scaling and rebalancing" in docs/operations.md).
// It does not call the controller.

// checkRegistry checks the node registry when the first replica changes it: it has one home and one history, no removed node comes back,
// and no node is forgotten.
func (o *observer) checkRegistry(shard node.ShardID, cmd wire.Request, result queue.Result) {
	has, ok := result.Response.(*queue.Nodes)
	if !ok || has.Version <= o.registryRecords[shard] {
		return
	}
	o.registryRecords[shard] = has.Version
	w := o.world
	now, err := controller.DecodeRegistry(has)
	if err != nil {
		engine.Violate(model.NoSilentCorruption, "", "cannot read the node registry: %v", err)
	}
	if o.cut != nil && w.disaster.running { // the recovery may roll it back
		o.registry = &controller.Registry{}
	}
	switch {
	case o.cut != nil && w.disaster.running:
	case w.hasControlGroup() != (shard == node.ControlShard):
		engine.Violate(model.NoSilentCorruption, "", "%v stored version %d of the node registry, but is not its home", model.Shard(shard), now.Version)
	case now.Version <= o.registry.Version:
		engine.Violate(model.NoSilentCorruption, "", "version %d of the node registry follows version %d", now.Version, o.registry.Version)
	case w.hasControlGroup() && !slices.Equal(now.Control, o.registry.Control):
		engine.Violate(model.NoSilentCorruption, "", "the control group's initial voters changed from %v to %v", o.registry.Control, now.Control)
	}
	for _, before := range o.registry.Nodes {
		switch n := now.Node(before.ID); {
		case n == nil:
			engine.Violate(model.NoSilentCorruption, "", "%s dropped node %d from the node registry", cmd.Action(), before.ID)
		case before.State == controller.Removed && n.State != controller.Removed:
			engine.Violate(model.NoSilentCorruption, "", "%s revived node %d, which had left the cluster", cmd.Action(), before.ID)
		}
	}
	o.registry, o.registrySince = now, min(o.registrySince, w.Now())
	w.splits.noteRegistry(now)
}

// hasStarted reports whether the node registry has a node as started. Until then a join from its address counts as a retry, and gets its ID.
func (o *observer) hasStarted(id node.NodeID) bool {
	return o.registry != nil && o.registry.Node(id) != nil && o.registry.Node(id).Started
}

// noteMembers is called with the status of the first replica that reaches an index.
func (o *observer) noteMembers(s *node.Status) {
	w, before := o.world, o.members[s.Shard]
	o.members[s.Shard] = s.Members
	w.recordMembers(s.Shard, before, s.Members)
	if slices.Equal(before.Voters, s.Members.Voters) {
		return
	}
	w.causes.noteVoters(s.Shard, s.Members.Voters)
	for _, id := range s.Members.Voters {
		p := w.byNode(id)
		switch {
		case before.IsEmpty() || before.IsVoter(id):
		case p == nil || p.marker.Node == id && p.restored[s.Shard] == 0:
			engine.Violate(model.Live, "", "node %d is a voter of %v but has not received the shard's state", id, model.Shard(s.Shard))
		case slices.Contains(o.removed, id):
			engine.Violate(model.Live, "", "node %d became a voter of %v after the operator was told that it is removed", id, model.Shard(s.Shard))
		}
	}
	// With a replication factor the new replica comes first. Only a replica that is gone anyway may be dropped before.
	if replicas := w.plan.cluster.placement.replicas; len(s.Members.Voters) < min(replicas, len(before.Voters)) && s.Format >= 3 {
		for _, id := range before.Voters {
			if !s.Members.IsVoter(id) && w.isCurrent(id) && !w.causes.hadNoSpace(w.byNode(id)) && !w.operator.keepsTooFew() &&
				!w.disaster.isDeclared(id) && !w.divergence.excuses(w.byNode(id), int(s.Shard)) {
				engine.Violate(model.Live, "", "%v is left with voters %v, although no node was lost", model.Shard(s.Shard), s.Members.Voters)
			}
		}
	}
}

// checkRemoved checks that no shard needs a node whose removal is complete. The operator stops it now.
func (w *World) checkRemoved(id node.NodeID) {
	w.observer.removed = append(w.observer.removed, id)
	for shard, m := range w.observer.members {
		if m.IsVoter(id) {
			engine.Violate(model.Live, "", "the removal of node %d is reported as complete, but it is a voter of %v", id, model.Shard(shard))
		}
	}
}

// checkPlacement returns what is wrong with the placement of a cluster at rest, or "".
func (w *World) checkPlacement() string {
	nodes := w.cluster()
	if w.plan.needsControlGroup(len(nodes)) && !w.hasControlGroup() {
		return fmt.Sprintf("a cluster of %d nodes has no control group", len(nodes))
	}
	for _, shard := range w.groups() {
		m, want := w.observer.members[shard], w.plan.votersOf(shard, len(nodes))
		var zones []string
		for _, id := range m.Voters {
			if !w.isCurrent(id) {
				return fmt.Sprintf("%v still has node %d, which is gone", model.Shard(shard), id)
			}
			zones = append(zones, w.plan.zone(w.byNode(id).id))
		}
		switch {
		case len(m.Voters) != want || len(m.Learners) > 0:
			return fmt.Sprintf("%v has voters %v and learners %v, want %d voters", model.Shard(shard), m.Voters, m.Learners, want)
		case distinct(zones) < min(want, distinct(w.zones())):
			return fmt.Sprintf("%v has its replicas in zones %v of %v", model.Shard(shard), zones, w.zones())
		}
	}
	return w.checkBalance()
}

// checkBalance checks that nodes of one zone hold about equally many shards. One with more data may have fewer.
func (w *World) checkBalance() string {
	count := func(p *process) (n int) {
		for _, m := range w.observer.members[:w.shards()] {
			if m.IsVoter(p.marker.Node) {
				n++
			}
		}
		return n
	}
	for _, p := range w.cluster() {
		for _, q := range w.cluster() {
			if w.plan.zone(p.id) == w.plan.zone(q.id) && count(p) > count(q)+1 && (count(q) == 0 || !w.plan.cluster.placement.large) {
				return fmt.Sprintf("node %d has %d shards, and node %d in the same zone has %d", p.id, count(p), q.id, count(q))
			}
		}
	}
	return ""
}

// zone is the failure domain of a machine; empty in runs without zones.
func (p *Plan) zone(machine node.NodeID) string {
	if zones := p.cluster.placement.zones; zones > 0 {
		return string(rune('a' + int(machine)%zones))
	}
	return ""
}

func (w *World) zones() (all []string) {
	for _, p := range w.cluster() {
		all = append(all, w.plan.zone(p.id))
	}
	return all
}

func distinct(all []string) int { return len(slices.Compact(slices.Sorted(slices.Values(all)))) }

// membersChanged reports whether any shard has had other members.
func (o *observer) membersChanged() bool {
	return slices.ContainsFunc(o.world.processes, func(p *process) bool { return len(p.ids) > 0 && p.ids[len(p.ids)-1] != p.id }) ||
		o.world.plan.cluster.spares > 0 || slices.ContainsFunc(o.members, func(m node.Members) bool { return len(m.Removed) > 0 })
}
