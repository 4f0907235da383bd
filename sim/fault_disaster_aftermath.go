package sim

import (
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// A run continues after its recovery. Clients, faults, backups and key changes never stop. The operator also brings lost machines back, and
// adds, drains and removes nodes and adds shards. In a long run a second disaster follows, often before the first one is repaired.

var faultComeBack = &faultKind{
	name: "come back", about: "the node returns after a disaster, with its old disk or rebuilt with an empty one",
	fields: []string{"rebuilt"}, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		// Two fenced nodes could form a quorum of their own.
		w, p := f.world, f.victim(e)
		if p.retired && w.disaster.strikes == 1 && slices.Contains(w.disaster.lost, p) && !slices.ContainsFunc(w.cluster(), (*process).isFenced) {
			if f.happens(e); e.State && p.isFenced() {
				w.probe(probeRebuiltAfterDisaster)
				p.rebuild()
			}
			p.comeBack()
		}
	},
}

// drawAftermath schedules what follows a recovery.
func (f *faults) drawAftermath() {
	w, r := f.world, f.triggers.random
	if f.stopped {
		return
	}
	for i, p := range w.disaster.lost {
		if !w.disaster.lasting && r.Chance(70) {
			delay := time.Duration(i)*time.Second + r.Spread(200*time.Millisecond)
			f.injectAfter(delay, FaultEvent{Kind: faultComeBack, Node: p.id, State: r.Chance(40)})
		}
	}
	for _, kind := range []*faultKind{faultJoin, faultJoin, faultRemove, faultRejoin, faultDrain, faultAddShards, faultBackup} {
		f.at(w.Now()+r.Duration(0, 4*time.Second), func() {
			e := f.decide(kind)
			if e.Side = nil; kind == faultAddShards {
				e.Count = w.plan.cluster.shards
			}
			if e.Node != 0 && (kind == faultAddShards && e.Count > w.splits.wanted || kind != faultAddShards && r.Chance(50)) {
				f.injectAfter(0, e)
			}
		})
	}
	if w.disaster.strikes == 1 && w.plan.Chaos >= twoDisasters {
		f.at(w.Now()+oneOf(r, r.Spread(200*time.Millisecond), r.Duration(time.Second, 5*time.Second)), f.aimSecondDisaster)
	}
	f.corruptSoleReplica()
	w.on.MembersChanged.Subscribe(func(event.Members) { f.corruptSoleReplica() })
}

// corruptSoleReplica strikes the only voter of a recovered shard, if no other group needs it. Its node can then rejoin unfenced,
// and no survivor remembers the shard's recovery.
func (f *faults) corruptSoleReplica() {
	w := f.world
	for _, p := range w.cluster() {
		others := slices.DeleteFunc(w.sound(), func(q *process) bool { return q == p })
		hasOnly := func(m node.Members) bool { return slices.Equal(m.Voters, []node.NodeID{p.marker.Node}) }
		needs := func(m node.Members) bool { return !hasOnly(m) && countVoters(m, others) < check.Quorum(len(m.Voters)) }
		if shards := w.seen.Members.Of[:w.shards()]; slices.ContainsFunc(shards, hasOnly) && !slices.ContainsFunc(shards, needs) &&
			registryHasQuorum(w, others) && w.disaster.isPossible([]node.NodeID{p.id}) {
			f.injectAfter(0, FaultEvent{Kind: faultDisaster, Node: p.id, State: true})
			return
		}
	}
}

// aimSecondDisaster keeps trying until the cluster has a node that would survive.
func (f *faults) aimSecondDisaster() {
	w, r := f.world, f.triggers.random
	if w.disaster.strikes == 1 {
		f.aimDisaster(w.busyShard(r), r.Chance(50))
		f.at(w.Now()+2*time.Second, f.aimSecondDisaster)
	}
}

const (
	probeSecondDisaster       node.Probe = "after a recovery: second disaster"
	probeUnrepairedDisaster   node.Probe = "after a recovery: second disaster before the repair"
	probeRebuiltAfterDisaster node.Probe = "after a recovery: machine rebuilt"
	probeCorruptInDisaster    node.Probe = "recovery: a replica was quarantined"
)

// aftermathProbes gives the number of runs in which each probe is reached at least once.
var aftermathProbes = map[node.Probe]int{
	probeSecondDisaster: 20, probeUnrepairedDisaster: 40, probeCorruptInDisaster: 60, probeRebuiltAfterDisaster: 20,
	afterRecovery("PurgeQueue"): 20, afterRecovery("DeleteQueue"): 20, afterRecovery("expiry"): 100, afterRecovery("migration"): 40,
	afterRecovery("sqsd backup"): 10, afterRecovery("sqsd key create"): 20, afterRecovery("sqsd shards"): 20,
	afterRecovery("the join"): 20, afterRecovery("sqsd members remove"): 20, afterRecovery("sqsd members drain"): 40,
	afterRecovery("sqsd members undrain"): 40,
}

func afterRecovery(what string) node.Probe { return node.Probe("after a recovery: " + what) }

func countAftermath(w *World) {
	count := func(what string) {
		if w.seen.Log.WasRecovered() && aftermathProbes[afterRecovery(what)] > 0 {
			w.probe(afterRecovery(what))
		}
	}
	w.on.acknowledged.Subscribe(count)
	w.on.Committed.Subscribe(func(e event.Command) {
		if _, isRequest := e.Request.(wire.QueueRequest); isRequest && e.Result.Err == nil {
			count(e.Request.Action())
		}
	})
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == queue.ProbeMigrated {
			count("migration")
		}
	})
	w.on.GroupAdvanced.Subscribe(func(e event.Progress) {
		if w.seen.Log.WasRecovered() && w.Now() > retention && w.probes[afterRecovery("expiry")] == 0 {
			if sum, _ := e.State.Total(); sum.Expired > 0 {
				count("expiry")
			}
		}
	})
}
