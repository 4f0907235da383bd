package world

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/admission/flow"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// checkCreditTaken checks that a node accounts for the messages in each send and response. A limit that is bypassed would otherwise show
// only in the few runs whose load reaches it.
func checkCreditTaken(w *World) {
	require := func(op *model.Operation, p *process, pool string, bytes, counted int) {
		if counted < bytes {
			w.findings.Overloaded(op.Request.Resource().Key(), "node %d holds %d bytes for operation %d, but counts only %d in its %s", p.id,
				bytes, model.OperationID(op.ID), counted, pool)
		}
	}

	w.on.submitted.Subscribe(func(op *operation) {
		require(&op.Operation, op.node, "size of the request", documentedBytes(op.Request), flow.SendBytes(op.Request))
		if bytes := inspect.SentBytes(op.Request); bytes > 0 {
			require(&op.Operation, op.node, "windows", bytes, op.node.flow.Stats().WindowBytes)
			op.checkBodiesCounted()
		}
	})

	w.on.Responded.Subscribe(func(e event.Response) {
		p := w.machine(e.Machine)
		bytes := inspect.ReturnedBytes(e.Result.Response)
		if bytes == 0 || w.disaster.strikes > 0 {
			return
		}
		if s := p.flow.Stats(); s.Waiting == 0 { // a response that waits for memory stays in its leader's window
			require(e.Op, p, "response memory", bytes, s.ResponseBytes)
		}
	})
}

// documentedBytes returns the size of the messages in a request, as docs/reference/sqs-semantics.md defines it.
func documentedBytes(req wire.Request) (bytes int) {
	if send, ok := req.(wire.SendRequest); ok {
		send.MapMessages(func(m *wire.NewMessage) {
			bytes += len(m.MessageBody)
			for _, a := range m.MessageAttributes {
				bytes += len(a.Name) + len(a.DataType) + len(a.StringValue) + len(a.BinaryValue)
			}
		})
	}
	return bytes
}

// checkCreditReturned checks that a cluster without requests has its whole budget again. A node's own counters show a leak of a single
// byte, but only if they are correct, so runs with load also measure what the node admits.
func checkCreditReturned(w *World) {
	for _, p := range w.cluster() {
		if s := p.flow.Stats(); s.RequestBytes != 0 || s.ResponseBytes != 0 || s.WindowBytes != 0 || s.Waiting != 0 {
			engine.Violate(model.GracefulOverload, "",
				"idle node %d has leaked credit: %d bytes of request memory, %d of response memory, %d of windows, and %d waiting tickets",
				p.id, s.RequestBytes, s.ResponseBytes, s.WindowBytes, s.Waiting)
		}
		if w.plan.hasLoad() {
			p.tasks.begin(func() { checkCapacity(p) })
		}
	}
}

// windowMemory exceeds the time for which past throughput enlarges a window.
const windowMemory = time.Second

// fillerConn is the connection of a client that only occupies memory. A node aborts it if the run continues for long enough.
type fillerConn struct{}

func (fillerConn) Watch() {}
func (fillerConn) Abort() {}

// checkCapacity checks that the main pools of an idle node admit exactly as much of the heavy queue as on a new node, and that this is
// their documented size. It must run in a task, and at the end of a run, since it leaves the pools full.
func checkCapacity(p *process) {
	w := p.world
	plan := &w.plan.cluster
	fresh := flow.New(flow.Config{
		Budget: plan.budget, CallTimeout: plan.callTimeout, Runtime: &p.tasks, Logger: slog.New(slog.DiscardHandler),
	})
	queue := w.plan.load.heavy[0]
	size := 2 * fresh.SmallBody()
	hasShrunk := !slices.ContainsFunc(w.clients.history, func(op *operation) bool { return op.settledAt > w.Now()-windowMemory })
	memory := plan.budget * 3 / 10
	window := min(plan.budget, flow.DefaultBudget) / 128

	compare := func(pool string, limit int, admits func(*flow.Controller) bool) {
		bytes := 0
		for ; bytes < plan.budget && admits(fresh); bytes += size {
			if !admits(p.flow) {
				engine.Violate(model.GracefulOverload, "", "idle node %d has leaked credit: its %s admits only %d bytes, less than on a new node",
					p.id, pool, bytes)
			}
		}
		if bytes < limit*3/4-size || bytes > limit*3/4+limit/32+2*size { // a queue's share, and its allowance
			engine.Violate(model.GracefulOverload, "", "the %s of a new node admits %d bytes of one queue, want 3/4 of %d", pool, bytes, limit)
		}
		if hasShrunk && bytes < plan.budget && admits(p.flow) {
			engine.Violate(model.GracefulOverload, "", "the %s of idle node %d admits over %d bytes, more than on a new node", pool, p.id, bytes)
		}
	}

	noWait, cancel := p.tasks.WithCancel(context.Background())
	cancel(nil)
	compare("request memory", memory/2, func(c *flow.Controller) bool { return c.NewClient(fillerConn{}).Admit(noWait, queue, size) == nil })
	compare("filter memory", plan.budget/8/48, func(c *flow.Controller) bool {
		_, err := c.NewClient(fillerConn{}).AdmitFilters(noWait, queue, size)
		return err == nil
	})
	compare("response memory", memory, func(c *flow.Controller) bool { return c.ResponseMemory().Try(queue, size) != nil })

	send := &wire.SendMessageRequest{QueueRef: refTo(queue), NewMessage: wire.NewMessage{MessageBody: string(make([]byte, size))}}
	publish := &wire.PublishRequest{TopicRef: topicRef("t"), Entries: []wire.PublishEntry{{NewMessage: send.NewMessage}}}
	compareRoute := func(to string, shard topology.ShardID, leader topology.NodeID) {
		fresh.SetLeader(shard, leader)
		p.flow.SetLeader(shard, leader)
		admits := func(c *flow.Controller, req wire.Request) bool {
			_, _, err := c.AdmitSend(noWait, shard, req)
			return err == nil
		}
		compare("send window for "+to, window, func(c *flow.Controller) bool { return admits(c, send) })
		compare("publish window for "+to, window, func(c *flow.Controller) bool { return admits(c, publish) })
		compare("transfer window for "+to, window, func(c *flow.Controller) bool { return c.TransferWindow(shard).Try(queue, size) != nil })
	}

	for _, peer := range w.cluster() {
		id := peer.metadata.Node
		compareRoute(fmt.Sprint("node ", peer.id), 0, id)
		compare(fmt.Sprint("response window for node ", peer.id), window,
			func(c *flow.Controller) bool { return c.ResponseWindow(id).Try(queue, size) != nil })
	}

	for shard := range topology.ShardID(w.shards()) {
		compareRoute("leaderless "+shard.Name(), shard, 0)
		compare("copy window for "+shard.Name(), 2*window,
			func(c *flow.Controller) bool { return c.CopyWindow(shard).Try(queue, size) != nil })
	}
}
