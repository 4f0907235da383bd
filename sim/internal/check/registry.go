package check

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Registry checks the node registry: it has one home and one history, no removed node returns, and no node is forgotten.
type Registry struct {
	Latest *controller.Registry // the latest committed version; never nil
	Since  time.Duration        // when the first version was committed, or engine.Forever
	Moved  bool                 // some version has named a control group, even if a recovery has undone it

	env     *env
	log     *Log
	records [Groups]uint64 // the version of the record that stores it
}

func checkRegistry(env *env, log *Log) *Registry {
	r := &Registry{Latest: &controller.Registry{}, Since: engine.Forever, env: env, log: log}
	env.on.Committed.Subscribe(r.check)
	env.on.RolledBack.Subscribe(func(e event.Rollback) { r.records[e.Shard] = 0 })
	return r
}

// HasControlGroup reports whether the registry names a control group.
func (r *Registry) HasControlGroup() bool { return len(r.Latest.Control) > 0 }

// HasStarted reports whether the registry has a node as started. Until then a join from its address counts as a retry, and gets its ID.
func (r *Registry) HasStarted(id topology.NodeID) bool {
	n := r.Latest.Node(id)
	return n != nil && n.Started
}

func (r *Registry) check(e event.Command) {
	has, ok := e.Result.Response.(*queue.Nodes)
	if !ok || has.Version <= r.records[e.Shard] {
		return
	}

	isFirstInControlGroup := e.Shard == topology.ControlShard && r.records[e.Shard] == 0
	r.records[e.Shard] = has.Version
	now, err := controller.DecodeRegistry(has)
	engine.NoError(err, model.NoSilentCorruption, "cannot read the node registry")

	switch {
	case r.log.WasRecovered() && r.env.IsRecovering() && e.Shard == 0 && r.records[topology.ControlShard] > 0:
		return // the recovered shard 0 has an old copy, which the control group's supersedes
	case isFirstInControlGroup && r.env.IsRecovering() && r.HasControlGroup() && now.Version <= r.Latest.Version:
		r.Latest = &controller.Registry{} // it completes a move that only the lost nodes have recorded
		r.env.on.RegistryReset.Publish(struct{}{})
	case r.log.WasRecovered() && r.env.IsRecovering(): // the recovery may roll it back
		r.Latest = &controller.Registry{}
	case r.HasControlGroup() != (e.Shard == topology.ControlShard):
		engine.Violate(model.NoSilentCorruption, "", "%v stored version %d of the node registry, but is not its home",
			model.Shard(e.Shard), now.Version)
	case now.Version <= r.Latest.Version:
		engine.Violate(model.NoSilentCorruption, "", "version %d of the node registry follows version %d", now.Version, r.Latest.Version)
	case r.HasControlGroup() && !slices.Equal(now.Control, r.Latest.Control):
		engine.Violate(model.NoSilentCorruption, "", "the control group's initial voters changed from %v to %v", r.Latest.Control, now.Control)
	}

	for _, before := range r.Latest.Nodes {
		switch n := now.Node(before.ID); {
		case n == nil:
			engine.Violate(model.NoSilentCorruption, "", "%s dropped node %d from the node registry", e.Request.Action(), before.ID)
		case before.State == controller.Removed && n.State != controller.Removed:
			engine.Violate(model.NoSilentCorruption, "", "%s revived node %d, which had left the cluster", e.Request.Action(), before.ID)
		}
	}

	r.Latest = now
	r.Since = min(r.Since, r.env.Now())
	r.Moved = r.Moved || r.HasControlGroup()
	r.env.on.RegistryChanged.Publish(now)
}
