package sim

import (
	"time"

	"sqsd/node"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/event"
)

// Package check has the checks that need only events. Those in the files check_*.go also read the simulated machines, the clients or the
// fault record. Both kinds subscribe to events and own their state.

func startChecks(w *World) {
	checkReleases(w)
	checkAvailability(w)
	checkEffectTimes(w)
	checkRetries(w)
	checkAdmission(w)
	checkReadiness(w)
	checkLeaderPromises(w, checkSpace(w), checkShutdowns(w))
	checkMemberPromises(w)
	checkFencing(w)
	checkSoleVoters(w)
	checkQuiescence(w)
	checkVoters(w)
	checkBusyRepairs(w)
	checkRemovals(w)
	checkRecoveries(w)
	checkRestarts(w)
	checkFallbacks(w)
	checkCreditTaken(w)
	checkEntrySizes(w)
	checkApplyBatches(w)
}

func (p *Plan) checkConfig() check.Config {
	c := &p.cluster
	return check.Config{
		Config: p.modelConfig(), Epoch: Epoch, Machines: c.nodes + c.spares, OldFormat: p.oldFormat(),
		CallTimeout: c.callTimeout, Failover: p.failover(), MaxEntryBytes: c.maxEntry,
		SmallQueueBytes: c.smallQueue, MaxDeliveries: c.maxDeliveries, MaxSubscribers: mostSubscribers,
	}
}

// clusterView implements check.Cluster.
type clusterView struct{ world *World }

func (v clusterView) Now() time.Duration                   { return v.world.Now() }
func (v clusterView) MachineOf(id node.NodeID) node.NodeID { return v.world.machineOf(id).id }
func (v clusterView) HasLostData(m node.NodeID) bool       { return v.world.machine(m).hasLostData() }
func (v clusterView) IsRecovering() bool                   { return v.world.disaster.running }
func (v clusterView) ClockError() time.Duration            { return v.world.faults.clockError(v.Now()) }
func (v clusterView) Probe(p node.Probe)                   { v.world.probe(p) }

func (v clusterView) Voters(r event.Replica) []node.NodeID {
	return v.world.machine(r.Machine).status(int(r.Shard)).Members.Voters
}
