package world

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// operation is a call between a client and a node, which share no memory.
type operation struct {
	model.Operation
	step    Step
	hops    hops
	http    exchange
	client  *client
	node    *process // nil until the load balancer has chosen one
	hangUp  func()   // signals a client disconnect to the node; nil until the request arrives
	result  replica.Result
	submits int   // how often the node has submitted it, including retries
	began   int64 // the start of a recognized send's first attempt; otherwise 0
	then    func()

	neverArrived   bool // the node was down
	lost           bool // the request or the response was lost between client and node
	barred         bool // it was rejected for its key, lack of space or overload, or never read, so it had no effect
	interrupted    bool // the connection was closed in the middle of a body
	ended          bool // the client has a response or has given up
	settled        bool // the node has responded, or has crashed
	settledAt      time.Duration
	submittedTo    *topology.ShardID // nil before the first shard, and between a redirect and the next
	inShard        bool              // a call to a shard is in progress
	waitedAtNode   bool              // its task last blocked for something other than such a call
	unavailable    *wire.Error       // the ServiceUnavailable that the client received; the call may still take effect
	abandoned      bool              // the node abandoned it and must release any messages it receives
	outsideCluster bool              // a fenced sole voter executed it
	excused        bool              // it would have been allowed to fail
}

// hops holds the network delays of a request, its response and a client disconnect.
type hops struct{ request, answer, hangUp time.Duration }

// drawHops uses a separate random stream for each operation, so that adding or removing other operations does not change the result.
func (w *World) drawHops(operation int) hops {
	r := engine.NewNumberedRandom(w.plan.environment(), "hops", operation)
	hop := func() time.Duration { return 50*time.Microsecond + r.Spread(w.plan.work.hop) }
	return hops{request: hop(), answer: hop(), hangUp: hop()}
}

// loses reports whether the network drops a message between client and node, and records the loss.
func (op *operation) loses(way Loss) bool {
	healed := op.client.world.faults.stopped
	if op.node != nil {
		healed = op.node.healed
	}
	loses := !healed && op.step.Loses&way != 0
	op.lost = op.lost || (loses && way != LoseHangUp)
	return loses
}

func (op *operation) atNode() event.Request {
	return event.Request{Op: &op.Operation, Machine: op.node.id}
}

// arrive hands the call to the node.
func (op *operation) arrive() {
	w := op.client.world
	if op.node == nil {
		op.node = w.balancer.choose(op.ID)
	}

	p := op.node
	if p == nil || !p.acceptsClients() {
		// The connection is refused: nothing happened, and the history omits the operation.
		op.neverArrived = true
		w.After(op.hops.answer, op.end)
		return
	}

	w.on.Arrived.Publish(op.atNode())
	ctx, cancel := p.tasks.WithCancel(context.Background())
	op.hangUp = func() { cancel(nil) }
	w.clients.inFlight[p.id-1] = append(w.clients.inFlight[p.id-1], op)
	p.event(ofNode, func() { p.tasks.begin(func() { op.serve(ctx) }) })

	if op.ended && !op.loses(LoseHangUp) {
		w.After(op.hops.hangUp, op.cancel)
	}
}

// backend sits between the node's retries and filters and its host, where the server has its encryption layer. It records in the history
// what the node submits, with messages as queues store them, without envelopes.
type backend struct{ *process }

func (b backend) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	w := b.world
	op := w.task.op
	if _, isStale := op.result.Response.(*wire.FiltersResponse); isStale {
		w.probe(probeStaleFilters)
	} else {
		op.submits++
		if op.submits > 1 {
			op.noteRetry(req)
		}
	}

	op.waitedAtNode = false
	op.result = b.daemon.Host.Execute(ctx, req)
	op.outsideCluster = op.result.At != (replica.Position{}) && b.isFencedSoleVoter(op.result.At.Shard)
	if op.result.Err != nil && op.result.Err.Code == wire.ServiceUnavailable {
		op.abandoned = true
	}
	return copyMessages(op.result.Response, func(*wire.Message) {}), op.result.Err // package fanout would rewrite those of the history
}

// noteRetry adds the previous attempt to the history. It may have taken effect, as if its client had given up.
func (op *operation) noteRetry(req wire.Request) {
	w := op.client.world
	w.probe(probeServerRetry)
	w.on.retried.Publish(nodeRetry{op, req})

	first := *op
	first.ID += serverRetries
	first.ended = true
	first.settled, first.settledAt = true, w.Now()
	w.clients.history = append(w.clients.history, &first)

	op.Request = req
	op.abandoned = false
}

// trackShard is called whenever the node submits the operation to a shard.
func (op *operation) trackShard(shard topology.ShardID, c *replica.Call) {
	op.submittedTo = &shard
	op.inShard = true
	done := c.Done
	c.Done = func(r replica.Result) {
		if replica.IsRedirect(r) {
			op.submittedTo = nil
		}
		op.inShard = false
		done(r)
	}
}

// noteBlock is called when the task of an operation blocks. op may be nil.
func (op *operation) noteBlock() {
	if op != nil {
		op.waitedAtNode = !op.inShard
	}
	op.followBlock()
}

// serverRetries is added to the ID of an operation for the attempt that the node has retried.
const serverRetries = 1_000_000

// publishResponse announces the response that the node begins to write.
func (op *operation) publishResponse() {
	w := op.client.world
	result := op.result
	_, isReceive := result.Response.(*wire.ReceiveMessageResponse)
	op.EndedByShutdown = isReceive && op.node.stopping && result.At == (replica.Position{})
	op.abandoned = op.abandoned || op.EndedByShutdown
	w.on.Responded.Publish(event.Response{Request: op.atNode(), Result: result, ByShutdown: op.EndedByShutdown})
	w.record(Event{Kind: EventResponse, Node: op.node.id, Operation: op.ID, Text: errorCode(result.Err)})
	w.Trace.Hash(engine.KindResponse, uint64(op.node.id), digestResponse(result.Response, result.Err)^uint64(op.ID))
	if w.Trace.Writing() {
		w.Trace.Printf(uint64(op.node.id), "responds to operation %d at %d/%d.%d: %s", op.ID, result.At.Shard,
			result.At.Index, result.At.Sub, inspect.Call(op.Request, result.Response, result.Err))
	}
}

func (op *operation) forget() {
	w := op.client.world
	op.settled, op.settledAt = true, w.Now()
	w.clients.inFlight[op.node.id-1] = slices.DeleteFunc(w.clients.inFlight[op.node.id-1], func(other *operation) bool { return other == op })
}

// respond delivers the result to the client.
func (op *operation) respond(result replica.Result) {
	if op.ended {
		return
	}

	w := op.client.world
	switch {
	case op.EndedByShutdown: // the response says nothing about the queue, and the receive may have taken messages
		op.lost = true
	case result.Err != nil && result.Err.Code == wire.ServiceUnavailable:
		op.unavailable = result.Err
		op.barred = isDefinite(result.Err)
	case op.outsideCluster: // see checkSoleVoters for when such a node may serve
		op.lost = true
	default:
		op.Unknown = false
		op.Return = int64(w.Now())
		op.Response, op.Err = result.Response, result.Err
		op.barred = isBarred(result)
		if result.At != (replica.Position{}) {
			at := w.seen.Log.Position(result.At)
			if at.Read && result.Err == nil && wire.IsSend(op.Request) && (op.step.isRetry() || op.submits > 1) { // a first attempt must be stored
				op.findFirst(&at)
			}
			op.At = &at
		}
		op.client.remember(op)
	}

	op.end()
}

// giveUp stops waiting at the client's timeout. The node may notice the disconnect.
func (op *operation) giveUp() {
	if op.ended {
		return
	}

	w := op.client.world
	left := time.Duration(op.Call) + w.plan.cluster.callTimeout + w.plan.overloadDelay() - w.Now() // as in a run with load
	if left > 0 && op.step.Timeout == 0 && op.outrunsCopies() {
		w.After(left, op.giveUp)
		return
	}

	w.Trace.Printf(0, "client %d times out on operation %d", op.Client, op.ID)
	if op.hangUp != nil && !op.settled && !op.loses(LoseHangUp) {
		w.After(op.hops.hangUp, op.cancel)
	}
	op.end()
}

// cancel signals a client disconnect to the node.
func (op *operation) cancel() {
	if !op.settled {
		op.node.event(ofNode, op.hangUp)
	}
}

func (op *operation) end() {
	if op.ended {
		return
	}

	op.ended = true
	op.client.latest = op
	w := op.client.world
	machine := op.step.Node
	if op.node != nil {
		machine = op.node.id
	}

	w.clients.open--
	w.record(Event{Kind: EventEnd, Node: machine, Operation: op.ID})
	w.on.ended.Publish(op)
	if op.then != nil {
		op.then()
	}
}

// digestResponse hashes the content of a response.
func digestResponse(resp wire.Response, err *wire.Error) uint64 {
	var d xxhash.Digest
	d.Reset()
	if err != nil {
		d.Write([]byte{byte(err.Code)})
	}

	switch r := resp.(type) {
	case *wire.SendMessageResponse:
		d.WriteString(r.MessageID)
	case *wire.SendMessageBatchResponse:
		for i := range r.Successful {
			d.WriteString(r.Successful[i].MessageID)
		}
	case *wire.PublishResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].MessageID)
		}
	case *wire.ReceiveMessageResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].ReceiptHandle)
		}
	case *wire.GetQueueAttributesResponse:
		for _, p := range r.Attributes {
			d.WriteString(p.Name)
			d.WriteString(p.Value)
		}
	case *wire.PeekResponse:
		for i := range r.Messages {
			d.WriteString(r.Messages[i].Message.MessageID)
			d.Write([]byte{byte(r.Messages[i].State)})
		}
	case *wire.ListQueuesResponse:
		for _, name := range r.QueueURLs {
			d.WriteString(name)
		}
	case *wire.BatchResponse:
		d.Write([]byte{byte(len(r.Successful)), byte(len(r.Failed))})
	}

	return d.Sum64()
}

// checkReturned checks that a node's retries and filters return the shard's result, which is what the history has, with envelopes added.
func (op *operation) checkReturned(got wire.Response) {
	if want := copyMessages(op.result.Response, (*wire.Message).Unwrap); op.result.Err != nil || !reflect.DeepEqual(got, want) {
		engine.Violate(model.Linearizable, op.Request.Resource().Key(), "node %d returned %s for operation %d, want %s", op.node.id,
			inspect.JSON(got), model.OperationID(op.ID), inspect.Call(op.Request, want, op.result.Err))
	}
}

// copyMessages returns a response whose messages are edited copies.
func copyMessages(resp wire.Response, edit func(*wire.Message)) wire.Response {
	switch r := resp.(type) {
	case *wire.ReceiveMessageResponse:
		c := *r
		c.Messages = slices.Clone(r.Messages)
		for i := range c.Messages {
			edit(&c.Messages[i])
		}
		return &c
	case *wire.PeekResponse:
		c := *r
		c.Messages = slices.Clone(r.Messages)
		for i := range c.Messages {
			edit(&c.Messages[i].Message)
		}
		return &c
	}
	return resp
}

// sendTo sends a request that is not in the script to a machine, or through the load balancer if that is 0.
func (c *client) sendTo(machine topology.NodeID, req wire.Request, then func()) *operation {
	s := Step{Number: c.world.clients.numbers, Client: c.id, Node: machine, Request: req}
	c.world.clients.numbers++
	return c.perform(s, then)
}
