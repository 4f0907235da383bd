package check

import (
	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// checkPromotions checks that a learner becomes a voter only on request. Otherwise a delayed request to add a node could make a shard
// depend on a node that the operator is about to stop.
func checkPromotions(env *env) {
	type promotion struct {
		shard  topology.ShardID
		member topology.MemberID
	}
	requested := map[promotion]bool{}
	env.on.ChangeRequested.Subscribe(func(e event.Change) {
		if e.Kind == replica.PromoteMember {
			requested[promotion{e.Shard, e.Member}] = true
		}
	})
	env.on.MembersChanged.Subscribe(func(e event.Members) {
		for _, id := range e.Before.Learners {
			// A recovery may make a learner the only voter, but gives it a new member ID.
			if member := e.Before.ID(id); e.After.IsVoter(id) && e.After.Has(member) && !requested[promotion{e.Shard, member}] {
				engine.Violate(model.Live, "", "node %d became a voter of %v, although its promotion was not requested", id, model.Shard(e.Shard))
			}
		}
	})
}
