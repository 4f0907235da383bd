package check

import (
	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// ProbeQuarantineDeleted is hit when a node deletes quarantined data that the cluster does not need.
const ProbeQuarantineDeleted replica.Probe = "data loss: quarantined data deleted"

// initialIndex is the applied index of a replica that has just been bootstrapped. No entry has that index.
const initialIndex = 1

// dataCopy describes the data of a machine, in use or in quarantine.
type dataCopy struct {
	applied [Groups]uint64
	lastOf  []model.Location // the shards whose recovery has discarded entries that this copy has
}

// checkQuarantine checks that no node deletes quarantined data with committed entries that a recovery has discarded.
func checkQuarantine(env *env) {
	copies := make([]dataCopy, 2*env.Machines)
	inUse, quarantined := copies[:env.Machines], copies[env.Machines:]

	env.on.Advanced.Subscribe(func(e event.Progress) { inUse[e.Machine-1].applied[e.Shard] = e.Status.Applied })
	env.on.Quarantined.Subscribe(func(machine topology.NodeID) { quarantined[machine-1] = inUse[machine-1] })
	env.on.Wiped.Subscribe(func(machine topology.NodeID) { inUse[machine-1] = dataCopy{} })

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		for i := range copies {
			if c := &copies[i]; c.applied[e.Shard] > max(e.Kept, initialIndex) {
				c.lastOf = append(c.lastOf, model.Shard(e.Shard))
			}
		}
	})

	env.on.QuarantineDeleted.Subscribe(func(machine topology.NodeID) {
		if shards := quarantined[machine-1].lastOf; len(shards) > 0 {
			engine.Violate(model.Durable, "", "node %d deleted its quarantined data, which has entries that the recovery of %v discarded",
				machine, shards[0])
		}
		env.Probe(ProbeQuarantineDeleted)
	})
}
