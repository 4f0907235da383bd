package sim

import (
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// moveArrivals are the dead letters that have left a shard, and those that have arrived in another one.
type moveArrivals struct {
	sent    map[node.Position]queue.OutboxPosition // by the receive that moved them
	reached map[[2]uint32]uint64                   // by source and target shard: the number of the next move
	deposed []time.Duration                        // by shard: when a leader was last deposed
}

func newArrivals(shards int) moveArrivals {
	return moveArrivals{
		sent: map[node.Position]queue.OutboxPosition{}, reached: map[[2]uint32]uint64{}, deposed: make([]time.Duration, shards),
	}
}

// note is called for every replica that applies a command.
func (a *moveArrivals) note(at node.Position, cmd wire.Request, result queue.Result) {
	if result.Transferred != (queue.OutboxPosition{}) {
		a.sent[at] = result.Transferred
	}
	if c, ok := cmd.(*queue.AcceptCommand); ok {
		way := [2]uint32{c.From, c.To}
		if got, ok := result.Response.(*queue.AcceptResponse); ok {
			a.reached[way] = max(a.reached[way], got.First+uint64(len(got.Outcomes)))
		}
	}
}

// checkMovesArrived checks a receive that found only dead letters: when it is answered, these have arrived in their queue. The
// node stops waiting for them when its leadership ends, or after a fifth of the call timeout.
func (w *World) checkMovesArrived(op *operation, result node.Result) {
	a := &w.observer.arrivals
	sent, moved := a.sent[result.At]
	got, ok := result.Response.(*wire.ReceiveMessageResponse)
	if !moved || !ok {
		return
	}
	op.movedDeadLetters = true
	most := w.plan.cluster.callTimeout / 5
	if len(got.Messages) == 0 && a.reached[[2]uint32{uint32(result.At.Shard), sent.To}] < sent.Next &&
		a.deposed[result.At.Shard] < time.Duration(op.Call) && w.Now()-time.Duration(op.Call) < most-most/50 {
		engine.Violate(model.AtomicMoves, op.Request.Resource().Key(),
			"operation %d got its response before the messages it moved reached the dead-letter queue", model.OperationID(op.ID))
	}
}
