package check

import (
	"maps"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Leaders checks that a term has one leader, and that a leader leaves no receive waiting that it could serve.
type Leaders struct {
	Latest    [Groups]topology.NodeID // the machine that was last elected; 0 if none was
	Elections int                     // the number of terms that had a leader

	terms     map[term]topology.NodeID
	deposedAt [Groups]time.Duration // when a leader was last deposed
}

type term struct {
	shard  topology.ShardID
	number uint64
}

func checkLeaders(env *env) *Leaders {
	l := &Leaders{terms: map[term]topology.NodeID{}}
	env.on.Advanced.Subscribe(l.check)
	env.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == replica.ProbeLeaderDeposed {
			l.deposedAt[e.Shard] = env.Now()
		}
	})
	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		if e.Forgotten || e.Kept == 0 { // no replica is left that remembers a term, so the group may use it again
			maps.DeleteFunc(l.terms, func(t term, _ topology.NodeID) bool { return t.shard == e.Shard })
		}
	})
	return l
}

func (l *Leaders) check(e event.Progress) {
	if !e.Status.Leading {
		return
	}
	if queue, why := e.State.CheckPolls(); why != "" && e.Status.Failed == nil {
		engine.Violate(model.PromptDelivery, queue, "a receive is still waiting on node %d, although %s", e.Machine, why)
	}

	t := term{e.Shard, e.Status.Term}
	switch leader, known := l.terms[t]; {
	case !known:
		l.terms[t] = e.Machine
		l.Latest[e.Shard] = e.Machine
		l.Elections++
	case leader != e.Machine:
		engine.Violate(model.Linearizable, "", "nodes %d and %d both lead %v in term %d", leader, e.Machine, model.Shard(e.Shard), t.number)
	}
}
