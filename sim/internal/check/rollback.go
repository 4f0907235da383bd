package check

import (
	"sqsd/model"
	"sqsd/node/control/recovery"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// These probes record what recoveries lose.
const (
	ProbeLostWrites      replica.Probe = "recovery: acknowledged writes discarded"
	ProbeLostArrival     replica.Probe = "recovery: arrival of a transfer discarded"
	ProbeRecoveredTarget replica.Probe = "recovery: a source that was spared continues transfers that their target has lost"
	ProbeLostMigration   replica.Probe = "recovery: migration of a queue discarded"
	ProbeRecoveredEmpty  replica.Probe = "recovery: backup imported into an empty shard"
	ProbeRecoveredParent replica.Probe = "recovery: parent recovered in the middle of a split"
	ProbeRecoveredGroup  replica.Probe = "recovery: control group recovered"
)

// checkRollbacks checks that a recovery discards only what the plan that the operator has confirmed announces.
func checkRollbacks(env *env) {
	announced := map[topology.ShardID]recovery.ShardPlan{}
	env.on.RecoveryConfirmed.Subscribe(func(plan *recovery.Plan) {
		for _, s := range plan.Shards {
			announced[s.Shard] = s
		}
	})

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		switch _, isAnnounced := announced[e.Shard]; {
		case e.Forgotten:
		case e.Shard == topology.ControlShard:
			env.Probe(ProbeRecoveredGroup)
		case !isAnnounced:
			engine.Violate(model.Durable, "", "%v was recovered, but no plan has announced that", model.Shard(e.Shard))
		}
	})

	env.on.Discarded.Subscribe(func(c model.Commit) {
		if until := announced[topology.ShardID(c.At.Shard)].Until; c.Err == nil && c.At.Time < until {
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
		from, to uint32
		copies   bool
	}
	lost := map[route]bool{}
	env.on.Discarded.Subscribe(func(c model.Commit) {
		if accept, ok := c.Request.(*model.Accept); ok && !accept.IsImport() {
			lost[route{accept.From, c.At.Shard, accept.Copies}] = true
		}
	})

	env.on.Committed.Subscribe(func(e event.Command) {
		accept, ok := e.Request.(*queue.AcceptCommand)
		if ok && !accept.FollowsRecovery() && lost[route{accept.Source().Shard(), uint32(e.Shard), accept.HasCopies()}] {
			env.Probe(ProbeRecoveredTarget)
		}
	})
}
