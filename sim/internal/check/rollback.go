package check

import (
	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/node/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// These probes record what recoveries lose.
const (
	ProbeLostWrites      node.Probe = "recovery: acknowledged writes discarded"
	ProbeLostArrival     node.Probe = "recovery: arrival of a transfer discarded"
	ProbeRecoveredTarget node.Probe = "recovery: a source that was spared continues transfers that their target has lost"
	ProbeLostMigration   node.Probe = "recovery: migration of a queue discarded"
	ProbeRecoveredEmpty  node.Probe = "recovery: backup imported into an empty shard"
	ProbeRecoveredParent node.Probe = "recovery: parent recovered in the middle of a split"
	ProbeRecoveredGroup  node.Probe = "recovery: control group recovered"
)

// checkRollbacks checks that a recovery discards only what the plan that the operator has confirmed announces.
func checkRollbacks(env *env) {
	announced := map[node.ShardID]recovery.ShardPlan{}
	env.on.RecoveryConfirmed.Subscribe(func(plan *recovery.Plan) {
		for _, s := range plan.Shards {
			announced[s.Shard] = s
		}
	})

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		switch _, isAnnounced := announced[e.Shard]; {
		case e.Forgotten:
		case e.Shard == node.ControlShard:
			env.Probe(ProbeRecoveredGroup)
		case !isAnnounced:
			engine.Violate(model.Durable, "", "%v was recovered, but no plan has announced that", model.Shard(e.Shard))
		}
	})

	env.on.Discarded.Subscribe(func(c model.Commit) {
		if until := announced[node.ShardID(c.At.Shard)].Until; c.Err == nil && c.At.Time < until {
			engine.Violate(model.Durable, c.Request.Resource().Key(),
				"the recovery of %v undid %s at %d (%v), although its plan keeps everything before %d",
				model.Shard(c.At.Shard), c.Request.Action(), c.At.Time, c.At.Location(), until)
		}
		switch c.Request.(type) {
		case wire.SendRequest:
			env.Probe(ProbeLostWrites)
		case *model.Accept:
			env.Probe(ProbeLostArrival)
		case *model.Ingest:
			env.Probe(ProbeLostMigration)
		}
	})

	env.on.Committed.Subscribe(func(e event.Command) {
		if r, ok := e.Commit.Request.(*model.Recover); ok && len(r.Moved) > 0 {
			env.Probe(ProbeRecoveredParent)
		}
	})
	env.on.ShardsImported.Subscribe(func(e event.Import) {
		if len(e.Backup.Messages) > 0 {
			env.Probe(ProbeRecoveredEmpty)
		}
	})

	countRecoveredTargets(env)
}

// countRecoveredTargets counts the transfers that follow a discarded one on its route, from a shard that was never recovered.
func countRecoveredTargets(env *env) {
	type route struct {
		from, to   uint32
		deliveries bool
	}
	lost := map[route]bool{}
	env.on.Discarded.Subscribe(func(c model.Commit) {
		if accept, ok := c.Request.(*model.Accept); ok && !accept.IsImport() {
			lost[route{accept.From, c.At.Shard, accept.Deliveries}] = true
		}
	})

	env.on.Committed.Subscribe(func(e event.Command) {
		accept, ok := e.Request.(*queue.AcceptCommand)
		if ok && !accept.FollowsRecovery() && lost[route{accept.Source().Shard(), uint32(e.Shard), accept.HasDeliveries()}] {
			env.Probe(ProbeRecoveredTarget)
		}
	})
}
