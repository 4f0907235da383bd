package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

var invariantWorkload = workload{
	setUp: func(w *World) {
		checkLeaderInvariants(w, checkSpace(w), checkShutdowns(w))
		checkMemberInvariants(w)
		checkFencing(w)
		checkPermanentInvariants(w)
	},
	probes: rarities{
		probeGroupInDrain: {Placement: 30}, probeGroupInShutdown: {Placement: 100}, probeGroupOnLowDisk: {Placement: 50},
		probeGroupWhileEmpty: {Placement: 150}, probeRemovedUnready: {Placement: 100},
	},
}

// invariant is a rule that holds for a subject for some time. It begins when a command is acknowledged or a condition arises, and ends only
// when something that the manual names revokes it. It is checked on events and not on a list of shards, so it also covers the shards,
// replicas and leaders that appear later, and a violation that background repair would soon hide.
type invariant[S comparable] struct {
	world     *World
	guarantee model.Guarantee
	origin    string // completes "although ...", for the report
	held      []holding[S]
}

// holding is an invariant that is in force for a subject.
type holding[S any] struct {
	subject S
	since   time.Duration
}

func newInvariant[S comparable](w *World, g model.Guarantee, origin string) *invariant[S] {
	return &invariant[S]{world: w, guarantee: g, origin: origin}
}

// newBootInvariant returns an invariant about a machine that ends with its process.
func newBootInvariant(w *World, g model.Guarantee, origin string) *invariant[*process] {
	inv := newInvariant[*process](w, g, origin)
	w.on.Crashed.Subscribe(func(machine topology.NodeID) { inv.end(w.machine(machine)) })
	return inv
}

// begin has no effect on an invariant that is in force.
func (inv *invariant[S]) begin(subject S) {
	if inv.since(subject) == engine.Forever {
		inv.held = append(inv.held, holding[S]{subject, inv.world.Now()})
	}
}

func (inv *invariant[S]) end(subject S) {
	inv.held = slices.DeleteFunc(inv.held, func(h holding[S]) bool { return h.subject == subject })
}

func (inv *invariant[S]) endAll() { inv.held = nil }

// follow keeps the invariant in force exactly while a condition holds.
func (inv *invariant[S]) follow(subject S, condition bool) {
	if condition {
		inv.begin(subject)
	} else {
		inv.end(subject)
	}
}

// since returns when the invariant began, or engine.Forever if it is not in force.
func (inv *invariant[S]) since(subject S) time.Duration {
	for _, h := range inv.held {
		if h.subject == subject {
			return h.since
		}
	}
	return engine.Forever
}

// enforce checks an invariant on every event of a feed. broken describes how the event breaks it, or returns "".
func enforce[S comparable, E any](inv *invariant[S], feed *event.Feed[E], broken func(subject S, since time.Duration, e E) string) {
	feed.Subscribe(func(e E) {
		for _, h := range inv.held {
			if how := broken(h.subject, h.since, e); how != "" {
				engine.Violate(inv.guarantee, "", "%s, although %s at %v", phraseOf(how), phraseOf(inv.origin), model.TrueTime(h.since))
			}
		}
	})
}

// probeNewGroups counts the groups that are created while the invariant is in force.
func (inv *invariant[S]) probeNewGroups(name replica.Probe) {
	w := inv.world
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		if len(inv.held) > 0 && e.Before.IsEmpty() && int(e.Shard) >= w.plan.cluster.first() {
			w.probe(name)
		}
	})
}

const (
	probeGroupInDrain    replica.Probe = "invariant: new group while a node is drained"
	probeGroupInShutdown replica.Probe = "invariant: new group while a node shuts down"
	probeGroupOnLowDisk  replica.Probe = "invariant: new group while a node is low on space"
	probeGroupWhileEmpty replica.Probe = "invariant: new group while a node is empty"
	probeGroupRevoked    replica.Probe = "invariant: new group after a revocation"
	probeRemovedUnready  replica.Probe = "invariant: removed node is not ready"
)

// Some invariants need nodes to communicate. They are due only after a time without faults.

// lateRequest is how long the network may delay a copy of a membership request.
const lateRequest = 5 * time.Second

// wasFaultless reports whether no fault has touched some machines since an instant. Low disk space and a graceful shutdown do not count,
// because they have invariants of their own.
func (w *World) wasFaultless(machines []*process, since time.Duration) bool {
	return !slices.ContainsFunc(w.causes.all, func(c *cause) bool {
		if c.to < since || c.kind() == lowSpace || c.what == shutdownCause || (c.kind() == lagging && c.at.disk.Space() == replica.SpaceFull) {
			return false
		}
		return slices.Contains(machines, c.at) || slices.Contains(machines, c.peer)
	})
}

// wasConnected reports whether a group's voters have been the same since an instant, and could communicate promptly.
func (w *World) wasConnected(group topology.ShardID, since time.Duration) bool {
	if w.causes.shards[group].lastNoise >= since || w.plan.link.Bandwidth > 0 || w.plan.hasLoad() || w.disaster.running {
		return false
	}
	voters := w.having(int(group))
	return len(voters) > 0 && len(voters) == len(w.seen.Members.Of[group].Voters) && w.causes.votersSince(group) < since &&
		w.wasFaultless(voters, since)
}

// wasAllConnected is wasConnected for the whole cluster, whose voters may have changed.
func (w *World) wasAllConnected(since time.Duration) bool {
	isNoisy := func(group int) bool { return w.causes.shards[group].lastNoise >= since }
	return w.plan.link.Bandwidth == 0 && !w.plan.hasLoad() && !w.disaster.running && !slices.ContainsFunc(w.groups(), isNoisy) &&
		w.wasFaultless(w.cluster(), since)
}

// hadSpace reports whether the machine has not been low on disk space since an instant.
func (p *process) hadSpace(since time.Duration) bool {
	return !slices.ContainsFunc(p.world.causes.all, func(c *cause) bool { return c.at == p && c.kind() == lowSpace && c.to >= since })
}

// newRegistryInvariant returns an invariant that depends on the node registry, which a recovery may roll back.
func newRegistryInvariant[S comparable](w *World, origin string) *invariant[S] {
	inv := newInvariant[S](w, model.Durable, origin)
	w.on.RolledBack.Subscribe(func(event.Rollback) { inv.endAll() })
	w.on.RegistryReset.Subscribe(func(struct{}) { inv.endAll() })
	return inv
}

// enforceInRegistry checks an invariant on every new version of the node registry.
func enforceInRegistry[S comparable](inv *invariant[S], broken func(subject S) string) {
	enforce(inv, &inv.world.on.RegistryChanged, func(subject S, _ time.Duration, _ *controller.Registry) string { return broken(subject) })
}

// checkMemberInvariants checks that a node stays removed, empty or active until another command changes that.
func checkMemberInvariants(w *World) {
	removed := newRegistryInvariant[topology.NodeID](w, "it was removed")
	empty := newRegistryInvariant[topology.NodeID](w, "it was emptied")
	active := newRegistryInvariant[topology.NodeID](w, "it was undrained")
	leaving := newRegistryInvariant[topology.NodeID](w, "it has had no undrain, and began to leave")
	undrained := map[topology.NodeID]bool{}

	w.on.memberCommand.Subscribe(func(c memberCommand) {
		succeeded := c.ended && c.err == nil && !w.disaster.running
		switch c.name {
		case "remove":
			active.end(c.id)
			if succeeded {
				removed.begin(c.id)
			}
		case "empty":
			active.end(c.id)
			empty.follow(c.id, succeeded)
		case "undrain":
			undrained[c.id] = true
			leaving.end(c.id)
			empty.end(c.id)
			active.follow(c.id, succeeded && !c.machine.retired)
		}
	})

	empty.probeNewGroups(probeGroupWhileEmpty)
	for _, inv := range []*invariant[topology.NodeID]{removed, empty} {
		enforceInRegistry(inv, w.unlessRemoved)
		enforce(inv, &w.on.MembersChanged, func(id topology.NodeID, since time.Duration, e event.Members) string {
			// A delayed request may still add a learner, which the controller removes again.
			mustHaveArrived := w.plan.faultFree && w.Now() > since+w.plan.failover()
			if e.After.IsVoter(id) || (mustHaveArrived && e.After.IsLearner(id) && !e.Before.IsLearner(id)) {
				return fmt.Sprintf("node %d has a replica of %v", id, model.Shard(e.Shard))
			}
			return ""
		})
	}

	enforceInRegistry(active, w.unlessActive)

	// A command fails if its node becomes active too early, so this invariant begins in the registry. A delayed undrain may arrive at any
	// time.
	enforce(leaving, &w.on.RegistryChanged, func(id topology.NodeID, _ time.Duration, r *controller.Registry) string {
		return unless(!r.Is(id, controller.Active), "the node registry lists node %d as active", id)
	})
	w.on.RegistryChanged.Subscribe(func(r *controller.Registry) {
		for _, n := range r.Nodes {
			leaving.follow(n.ID, n.State == controller.Leaving && !undrained[n.ID] && !w.disaster.running)
		}
	})

	enforce(removed, &w.on.readiness, func(id topology.NodeID, since time.Duration, e readiness) string {
		switch from := e.began - removalNoticed; {
		case e.machine.metadata.Node != id || from < since:
		case e.err != nil:
			w.probe(probeRemovedUnready)
		case w.plan.faultFree || w.wasAllConnected(since):
			return fmt.Sprintf("node %d is ready", id)
		}
		return ""
	})
}

// removalNoticed is how long a removed node may stay ready: a round of the controller, and its timeout.
const removalNoticed = 4 * time.Second

// checkFencing checks that the nodes which a recovery has declared lost stay out, also after the survivors restart.
func checkFencing(w *World) {
	type fence struct{ survivor, lost topology.NodeID }
	const origin = "sqsd recover had fenced it"
	lost := newRegistryInvariant[topology.NodeID](w, origin)
	fenced := newInvariant[fence](w, model.Durable, origin)

	w.on.fenced.Subscribe(func(e fencing) {
		for _, id := range e.lost {
			lost.begin(id)
			for _, p := range e.survivors {
				fenced.begin(fence{p.metadata.Node, id})
			}
		}
	})

	enforce(lost, &w.on.MembersChanged, func(id topology.NodeID, _ time.Duration, e event.Members) string {
		if !e.Before.IsEmpty() && !e.Before.IsMember(id) && e.After.IsVoter(id) {
			return fmt.Sprintf("node %d became a voter of %v", id, model.Shard(e.Shard))
		}
		return ""
	})
	enforceInRegistry(lost, func(id topology.NodeID) string {
		return unless(slices.Contains(w.seen.Registry.Latest.Lost(), id), "the node registry no longer lists node %d as lost", id)
	})
	enforce(fenced, &w.on.Opened, func(f fence, _ time.Duration, machine topology.NodeID) string {
		if p := w.machine(machine); p.metadata.Node == f.survivor && !p.isAbandoned() && !slices.Contains(p.daemon.Peers.Lost(), f.lost) {
			return fmt.Sprintf("node %d has restarted and accepts node %d", p.id, f.lost)
		}
		return ""
	})
}
