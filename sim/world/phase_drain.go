package world

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// recoveryTime is the time within which a fault-free cluster must serve all requests again (G10). It allows for a few elections and for
// restarted nodes to catch up.
const recoveryTime = 15 * time.Second

// emptying returns the time limit for draining all queues: the longest delay or timeout, plus the time to receive the backlog. A queue may
// return only three messages at a time.
func (w *World) emptying() time.Duration {
	return (beyondRetention+60)*time.Second + time.Duration(len(w.clients.history))*(100*time.Millisecond)
}

// drainPhase receives and deletes everything until all queues stay empty.
func drainPhase(w *World) {
	w.expectWithin(recoveryTime, w.led, "a shard has no leader %v after all faults ended", recoveryTime)

	convergePhase(w) // while the queues still hold messages
	checkGathered(w)
	w.runStage(func(l workload) stage { return l.draining })

	var drainers []*drainer
	for i, name := range w.queuesToDrain() {
		d := &drainer{client: newClient(w, len(w.clients.all)+i), queue: name}
		drainers = append(drainers, d)
		d.stopMoves()
	}
	awaitEmpty(w, drainers)

	// Wait for messages that are in transit between queues.
	w.Until(w.Now()+recoveryTime, nil)
	awaitCopies(w)
	for _, d := range drainers {
		d.empty = false
		d.readCounters()
	}
	awaitEmpty(w, drainers)

	drainedAt := w.Now()
	w.on.reporting.Subscribe(func(r *Report) { r.History.DrainedAt = int64(drainedAt) })
	w.on.drained.Publish(struct{}{})
}

// queuesToDrain returns the queues of the plan, and those that an import has created because a subscription names them.
// Backups check the renamed copies that the operator imports, whose messages no client has sent.
func (w *World) queuesToDrain() []string {
	names := slices.Clone(w.plan.queues())
	for shard := range w.shards() {
		for _, c := range w.seen.Log.Commands[shard] {
			create, ok := c.Request.(*wire.CreateQueueRequest)
			if ok && queue.IsImport(create) && !strings.HasPrefix(create.QueueName, importPrefix) && !slices.Contains(names, create.QueueName) {
				names = append(names, create.QueueName)
			}
		}
	}
	return names
}

// awaitCopies waits while the backlog of the topics shrinks. With a small max-entry, each copy takes a round trip of its own.
func awaitCopies(w *World) {
	for before := uint64(math.MaxUint64); ; w.Until(w.Now()+recoveryTime, nil) {
		pending := uint64(0)
		for g := range w.shards() {
			for _, p := range w.processes {
				if p.leads(g) {
					pending += p.status(g).PendingDeliveries
				}
			}
		}
		if pending == 0 || pending >= before {
			return
		}
		before = pending
	}
}

func awaitEmpty(w *World, drainers []*drainer) {
	within := w.emptying()
	hasMessages := func(d *drainer) bool { return !d.empty }
	if !w.Until(w.Now()+within, func() bool { return !slices.ContainsFunc(drainers, hasMessages) }) {
		d := lists.Find(drainers, hasMessages)
		engine.Violate(model.Live, d.queue, "the queue could not be drained within %v; its counters are %s", within, d.counters)
	}
}

// drainer empties one queue.
type drainer struct {
	client   *client
	queue    string
	counters string
	empty    bool
	backedUp bool // see discardScheduled
}

func (d *drainer) ref() wire.QueueRef { return refTo(d.queue) }

// mustCall retries a request until it gets a response. The availability oracle checks the failed attempts.
func (d *drainer) mustCall(req wire.Request, then func(op *operation)) {
	var op *operation
	op = d.client.call(req, func() {
		if op.Unknown {
			d.client.world.After(300*time.Millisecond, func() { d.mustCall(req, then) })
			return
		}
		then(op)
	})
}

// stopMoves removes the redrive policy, so that messages do not move in circles.
func (d *drainer) stopMoves() {
	d.mustCall(setAttribute(d.queue, wire.AttrRedrivePolicy, ""), func(*operation) { d.readCounters() })
}

// readCounters finishes if the queue is empty, and receives otherwise.
func (d *drainer) readCounters() {
	d.mustCall(&wire.GetQueueAttributesRequest{QueueRef: d.ref(), AttributeNames: []string{"All"}}, func(op *operation) {
		if op.Err != nil && op.Err.Code == wire.QueueDoesNotExist {
			d.empty = true
			return
		}
		if op.Err != nil {
			engine.Violate(model.Linearizable, d.queue, "GetQueueAttributes failed during the drain: %v", op.Err)
		}

		d.empty = true
		d.counters = ""
		onlyDelayed := true
		attributes := op.Response.(*wire.GetQueueAttributesResponse).Attributes
		for _, p := range attributes {
			if strings.HasPrefix(p.Name, "ApproximateNumberOf") {
				d.counters += p.Name + "=" + p.Value + " "
				d.empty = d.empty && p.Value == "0"
				onlyDelayed = onlyDelayed && (p.Value == "0" || strings.HasSuffix(p.Name, "Delayed"))
			}
		}

		if req := unblockRequest(d.ref(), attributes); req != nil {
			d.empty = false
			d.mustCall(req, func(*operation) { d.readCounters() })
		} else if !d.empty && onlyDelayed && d.client.world.plan.longDelay > 0 {
			d.discardScheduled()
		} else if !d.empty {
			d.receive()
		}
	})
}

// receive takes ten messages and deletes them, or waits a little if there are none.
func (d *drainer) receive() {
	w := d.client.world
	req := &wire.ReceiveMessageRequest{
		QueueRef: d.ref(), MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(30), WaitTimeSeconds: wire.Int(0),
	}
	d.mustCall(req, func(op *operation) {
		if op.Err != nil || len(op.Response.(*wire.ReceiveMessageResponse).Messages) == 0 {
			w.After(300*time.Millisecond, d.readCounters)
			return
		}

		del := &wire.DeleteMessageBatchRequest{QueueRef: d.ref()}
		for i, m := range op.Response.(*wire.ReceiveMessageResponse).Messages {
			del.Entries = append(del.Entries, wire.DeleteMessageBatchEntry{ID: fmt.Sprintf("d%d", i), ReceiptHandle: m.ReceiptHandle})
		}
		d.mustCall(del, func(*operation) { d.receive() })
	})
}
