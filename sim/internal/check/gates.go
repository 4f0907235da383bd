package check

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// checkGates checks that a log entry has nothing that a binary of its format cannot decode, and that an upgraded shard omits nothing. An
// old binary of the simulator is the current code, which would not notice. The formats are literals, so that a wrong gate is a violation.
func checkGates(env *env) {
	env.on.Committed.Subscribe(func(e event.Command) {
		if need := leastFormat(e); e.Commit.Format < need {
			engine.Violate(model.NoSilentCorruption, e.Request.Resource().Key(), "the %s at %v needs format %d, but its entry has format %d",
				e.Request.Action(), e.Commit.At.Location(), int(need), int(e.Commit.Format))
		}
	})
	checkPermittedQueues(env)
}

// leastFormat returns the format of the first release that can decode a command.
func leastFormat(e event.Command) byte {
	isTopic := e.Request.Resource().Kind == wire.TopicKind
	switch r := e.Commit.Request.(type) {
	case *model.Accept:
		if r.Sent != 0 {
			return 6
		}
		isTopic = r.Deliveries
	case *model.Settle:
		if len(r.Causes) > 0 {
			return 5
		}
	case *wire.StartMessageMoveTaskRequest:
		if len(r.Permitted) > 0 {
			return 5
		}
	case *model.Remember:
		if isTopic {
			return 5
		}
		return 4
	case *model.ResetImport:
		return 5
	case *model.Recover, *wire.DiscardRequest:
		return 4
	case *model.Split:
		if r.Settled {
			return 6
		}
		return 3
	case *model.Copy, *model.Freeze, *model.Ingest, *model.Cutover:
		return 3
	}
	switch _, isRegistry := e.Request.(*queue.PutNodesCommand); {
	case isTopic:
		return 4
	case isRegistry:
		return 3
	case e.Request.By().Attempt.Number != 0:
		return 2
	}
	return 1
}

// checkPermittedQueues checks that a move task keeps its caller's restriction if its node had the shard in format 5. The specification
// takes the restriction from the log.
func checkPermittedQueues(env *env) {
	formats, want, got := byReplica[node.Format]{}, map[*model.Operation][]string{}, map[node.Position][]string{}
	env.on.Advanced.Subscribe(func(e event.Progress) { *formats.of(e.Replica) = e.Status.Format })
	env.on.Crashed.Subscribe(formats.resetMachine)
	shardOf := func(op *model.Operation) node.ShardID {
		return node.ShardID(env.Sharding.First(op.Request.Resource().Key()))
	}
	env.on.Arrived.Subscribe(func(e event.Request) {
		r, ok := e.Op.Request.(*wire.StartMessageMoveTaskRequest)
		if ok && *formats.of(event.Replica{Machine: e.Machine, Shard: shardOf(e.Op)}) >= 5 {
			want[e.Op] = r.Permitted
		}
	})
	env.on.Committed.Subscribe(func(e event.Command) {
		if r, ok := e.Request.(*wire.StartMessageMoveTaskRequest); ok {
			got[e.At] = r.Permitted
		}
	})
	env.on.Responded.Subscribe(func(e event.Response) {
		logged, ok := got[e.Result.At]
		if ok && want[e.Op] != nil && e.Result.At.Shard == shardOf(e.Op) && !slices.Equal(logged, want[e.Op]) {
			engine.Violate(model.AtomicMoves, e.Op.Request.Resource().Key(), "operation %d may move messages only to %q, but its task has %q",
				model.OperationID(e.Op.ID), want[e.Op], logged)
		}
	})
}
