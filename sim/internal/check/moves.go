package check

import (
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Moves checks that a receive which found only dead letters responds after they have arrived in their queue on another shard. The node
// stops waiting for them when it is deposed, or after a fifth of the call timeout.
type Moves struct {
	env     *env
	leaders *Leaders
	sent    map[replica.Position]queue.OutboxPosition // by the receive that moved them
	arrived map[route]uint64                          // the number of the next transfer
	held    map[*model.Operation]bool
}

// route is the source and the target of an outbox.
type route struct{ from, to uint32 }

func checkMoves(env *env, leaders *Leaders) *Moves {
	m := &Moves{env, leaders, map[replica.Position]queue.OutboxPosition{}, map[route]uint64{}, map[*model.Operation]bool{}}
	env.on.Applied.Subscribe(m.follow)
	env.on.Responded.Subscribe(m.check)
	return m
}

// Held reports whether the response to a receive had to wait for its dead letters.
func (m *Moves) Held(op *model.Operation) bool { return m.held[op] }

func (m *Moves) follow(e event.Command) {
	if e.Result.Transferred != (queue.OutboxPosition{}) {
		m.sent[e.At] = e.Result.Transferred
	}
	if c, ok := e.Request.(*queue.AcceptCommand); ok {
		if got, ok := e.Result.Response.(*queue.AcceptResponse); ok {
			r := route{c.From, c.To}
			m.arrived[r] = max(m.arrived[r], got.First+uint64(len(got.Outcomes)))
		}
	}
}

func (m *Moves) check(e event.Response) {
	sent, moved := m.sent[e.Result.At]
	got, ok := e.Result.Response.(*wire.ReceiveMessageResponse)
	if !moved || !ok {
		return
	}

	m.held[e.Op] = true
	shard := e.Result.At.Shard
	if len(got.Messages) == 0 && m.arrived[route{uint32(shard), sent.To}] < sent.Next && m.leaders.deposedAt[shard] < e.Since() &&
		m.env.Now()-e.Since() < onFastClock(m.env.CallTimeout/5) {
		engine.Violate(model.AtomicMoves, e.Op.Request.Resource().Key(),
			"operation %d got its response before the messages it moved reached the dead-letter queue", model.OperationID(e.Op.ID))
	}
}

// onFastClock returns the least true time in which a node's timeout can expire.
func onFastClock(timeout time.Duration) time.Duration { return timeout - timeout/50 }
