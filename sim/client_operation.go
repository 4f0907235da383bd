package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/wire"
)

// operation is a call on its way between client and node, which share no memory.
type operation struct {
	model.Operation
	step             Step
	hops             hops
	client           *client
	node             *process
	boot             uint64
	shard            node.ShardID
	call             *node.Call
	neverArrived     bool          // the node was down
	barred           bool          // it was refused because of its key, so that it had no effect
	validKey         uint64        // when it reached the node
	ended            bool          // the client has an answer or has given up
	settled          bool          // the node has answered, or has crashed
	unavailable      bool          // the node has answered ServiceUnavailable; the call may still take effect
	refusedAt        time.Duration // when that was, if the client was still waiting
	movedDeadLetters bool          // it has moved dead letters to another shard, and waited until they had arrived
	then             func()
}

// hops are the times that request, answer and hang-up travel.
type hops struct{ request, answer, hangUp time.Duration }

// drawHops has a random stream for each operation, so that others may come or go without changing it.
func (w *World) drawHops(operation int) hops {
	r := newNumberedRandom(w.plan.environment(), "hops", operation)
	hop := func() time.Duration { return 50*time.Microsecond + r.spread(w.plan.work.hop) }
	return hops{request: hop(), answer: hop(), hangUp: hop()}
}

func (op *operation) loses(way Loss) bool { return !op.node.healed && op.step.Loses&way != 0 }

// arrive hands the call to the node.
func (op *operation) arrive() {
	p, w := op.node, op.client.world
	if !p.alive {
		// The connection is refused: nothing happened, and the history leaves the operation out.
		op.neverArrived = true
		w.after(op.hops.answer, op.end)
		return
	}
	w.faults.seeCall(op)
	op.boot, op.validKey = p.boot, w.keys.valid
	op.call = &node.Call{Request: op.Request, Done: op.done}
	w.clients.inFlight[p.id-1] = append(w.clients.inFlight[p.id-1], op)
	p.event(int(op.shard), func() { p.members[op.shard].replica.Submit(op.call) })
	if op.ended && !op.loses(LoseHangUp) {
		w.after(op.hops.hangUp, op.cancel)
	}
}

// done is called by the replica.
func (op *operation) done(result node.Result) {
	w := op.client.world
	if op.settled {
		w.violate(model.Linearizable, op.Request.Queue(), "operation %d got two responses", model.OperationID(op.ID))
	}
	if op.follow(result) {
		return
	}
	op.forget()
	w.checkMovesArrived(op, result)
	w.checkSpace(op, result)
	w.keys.checkResponse(op.node, op.Request, op.validKey, result)
	op.unavailable = result.Err != nil && result.Err.Code == wire.ServiceUnavailable
	if op.unavailable && !op.ended {
		op.refusedAt = w.now
	}
	w.record(Event{Kind: EventResponse, Node: op.node.id, Operation: op.ID, Text: errorCode(result.Err)})
	w.trace.hash(kindResponse, uint64(op.node.id), digestResponse(result.Response, result.Err)^uint64(op.ID))
	if w.trace.writing() {
		w.trace.printf(uint64(op.node.id), "responds to operation %d at %d/%d.%d: %s", op.ID, result.At.Shard,
			result.At.Index, result.At.Sub, describe(op.Request, result.Response, result.Err))
	}
	if op.loses(LoseResponse) {
		return
	}
	w.after(op.hops.answer, func() { op.respond(result) })
}

func (op *operation) forget() {
	op.settled = true
	calls := op.client.world.clients.inFlight[op.node.id-1]
	if i := slices.Index(calls, op); i >= 0 {
		op.client.world.clients.inFlight[op.node.id-1] = slices.Delete(calls, i, i+1)
	}
}

// respond reaches the client.
func (op *operation) respond(result node.Result) {
	if op.ended {
		return
	}
	w := op.client.world
	if result.Err == nil || result.Err.Code != wire.ServiceUnavailable {
		op.Unknown = false
		op.Return = int64(w.now)
		op.Response, op.Err, op.barred = result.Response, result.Err, isBarred(result)
		if result.At != (node.Position{}) {
			at := modelPosition(result.At)
			if at.Read && result.Err == nil && op.Request.By().Attempt.Number > 1 { // a first attempt must be stored
				op.findFirst(&at)
			}
			op.At = &at
		}
		op.client.remember(op)
		w.probeResponse(op)
	}
	op.end()
}

// giveUp ends the wait at the client's timeout. The node may notice that it hangs up.
func (op *operation) giveUp() {
	if op.ended {
		return
	}
	w := op.client.world
	w.trace.printf(0, "client %d times out on operation %d", op.Client, op.ID)
	if op.call != nil && !op.settled && !op.loses(LoseHangUp) {
		w.after(op.hops.hangUp, op.cancel)
	}
	op.end()
}

// cancel tells the node that the client has gone.
func (op *operation) cancel() {
	p := op.node
	if op.settled || !p.alive || p.boot != op.boot {
		return
	}
	p.event(int(op.shard), func() {
		if !op.settled {
			p.members[op.shard].replica.Cancel(op.call)
		}
	})
}

func (op *operation) end() {
	if op.ended {
		return
	}
	op.ended = true
	op.client.world.clients.open--
	op.client.world.record(Event{Kind: EventEnd, Node: op.node.id, Operation: op.ID})
	if op.then != nil {
		op.then()
	}
}
