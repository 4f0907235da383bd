package world

import (
	"cmp"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Package check has the checks that need only events. Those in this package also read the simulated machines, the clients or the
// fault record. Both kinds subscribe to events and own their state.

func (p *Plan) checkConfig() check.Config {
	c := &p.cluster
	return check.Config{
		Config: p.modelConfig(), Epoch: Epoch, Machines: c.nodes + c.spares,
		CallTimeout: c.callTimeout, Failover: p.failover(), MaxEntryBytes: c.maxEntry,
		SmallQueueBytes: c.smallQueue, MaxPendingCopies: c.maxPendingCopies, MaxSubscribers: mostSubscribers,
	}
}

// clusterView implements check.Cluster.
type clusterView struct{ world *World }

func (v clusterView) Now() time.Duration                           { return v.world.Now() }
func (v clusterView) MachineOf(id topology.NodeID) topology.NodeID { return v.world.machineOf(id).id }
func (v clusterView) HasLostData(m topology.NodeID) bool           { return v.world.machine(m).hasLostData() }
func (v clusterView) HasForked(r event.Replica) bool {
	return v.world.machine(r.Machine).hasForked(r.Shard)
}
func (v clusterView) IsRecovering() bool        { return v.world.disaster.running }
func (v clusterView) ClockError() time.Duration { return v.world.faults.clockError(v.Now()) }
func (v clusterView) Probe(p replica.Probe)     { v.world.probe(p) }

// checkEffectTimes checks that the replicated time of a call is near the true time between request and response: a node with a wrong clock
// must not lead. A read does not advance the time, so its time may be earlier.
func checkEffectTimes(w *World) {
	w.on.finished.Subscribe(func(report func(*model.Violation)) { report(wrongEffectTime(w)) })
}

func wrongEffectTime(w *World) *model.Violation {
	for _, op := range w.clients.history {
		if op.At == nil {
			continue
		}

		at := time.Duration(op.At.Time-Epoch) * time.Millisecond
		called, returned := time.Duration(cmp.Or(op.began, op.Call)), time.Duration(op.Return)
		early := at < called-w.faults.clockError(called) && !op.At.Read
		if early || at > returned+w.faults.clockError(returned) {
			return model.NewViolation(model.ByFinalCheck, model.MonotonicTime, op.Request.Resource().Key(), "",
				"%s, operation %d, took effect at queue time %v, but started at %v and returned at %v", op.Request.Action(),
				model.OperationID(op.ID), at, called, returned)
		}
	}
	return nil
}

// checkQuiescence checks that no shard quiesces while a voter lacks a part of its log, because nothing would replicate it.
func checkQuiescence(w *World) {
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == replica.ProbeQuiesced {
			checkCaughtUp(w, w.machine(e.Machine), int(e.Shard))
		}
	})
}

func checkCaughtUp(w *World, leader *process, shard int) {
	s := leader.status(shard)
	for _, id := range s.Members.Voters {
		p := w.byNode(id)
		if p.metadata.Node != id || !p.isSound() { // the voter is not running, or may have lost what it had acknowledged
			continue
		}
		if has := p.status(shard).Last; has < s.Last {
			engine.Violate(model.Live, "", "%v is asleep, but the log of node %d ends at %d and the leader's at %d", model.Shard(shard), id, has,
				s.Last)
		}
	}
}

// fallbacks are the paths by which a replica recovers from a fault. They also recover from bugs in the normal path, and so hide them.
var fallbacks = []replica.Probe{
	replica.ProbeCreditExpired, replica.ProbeOrphanedPollEnded, replica.ProbeLeaderSteppedDown, replica.ProbeLeadershipDeclinedClock,
	replica.ProbeWallClockSet, replica.ProbeEntriesDroppedDiskFull, replica.ProbeSnapshotRejectedDiskFull, replica.ProbePeerRolledBack,
}

// checkFallbacks checks that a fault-free run takes no fallback, unless a node has just started or stopped, or clocks have drifted apart.
func checkFallbacks(w *World) {
	w.on.Probed.Subscribe(func(e event.Probe) {
		if w.plan.faultFree && slices.Contains(fallbacks, e.Name) && !w.causes.follows(2*w.plan.cluster.callTimeout) {
			w.findings.Unavailable("", "node %d reacts to a fault in %v, although there was none: %s", e.Machine, model.Shard(e.Shard), e.Name)
		}
	})
}
