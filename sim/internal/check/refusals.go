package check

import (
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// The probes for copies that find their queue at the size limit.
const (
	ProbeRefusedCopy node.Probe = "publish: copy refused by its queue's size limit"
	ProbeLateCopy    node.Probe = "publish: late copy exceeds its queue's size limit"
)

// refusals checks that a leader refuses a topic's copy only if its queue is at the size limit and the copy is not late (docs/topics.md).
type refusals struct {
	env       *env
	sizes     *Sizes
	published map[string]wire.Time // by message ID
}

func checkRefusals(env *env, sizes *Sizes) {
	r := &refusals{env, sizes, map[string]wire.Time{}}
	env.on.Committed.Subscribe(r.noteCommitted)
}

func (r *refusals) noteCommitted(e event.Command) {
	if got, ok := e.Commit.Response.(*wire.PublishResponse); ok {
		for _, m := range got.Messages {
			if _, isDuplicate := r.published[m.MessageID]; !isDuplicate {
				r.published[m.MessageID] = e.Commit.At.Time
			}
		}
	}
	if accept, ok := e.Request.(*queue.AcceptCommand); ok && accept.HasDeliveries() {
		for i := range accept.Transfers {
			r.check(&accept.Transfers[i], e.Commit.At.Time)
		}
	}
}

// check checks a copy in an entry that was proposed at a time.
func (r *refusals) check(t *queue.Transfer, at wire.Time) {
	published, known := r.published[t.MessageID()]
	age := time.Duration(at-published) * time.Millisecond
	isLate := known && age >= 250*time.Millisecond
	wasFull := r.sizes.WasAtLimit(t.Target, time.Duration(at-r.env.Epoch)*time.Millisecond-r.env.ClockError())
	switch {
	case t.IsRefused() && !wasFull:
		engine.Violate(model.FanOut, t.Target, "the leader refused a message from topic %s, although the queue was below its size limit",
			t.Source)
	case t.IsRefused() && isLate:
		engine.Violate(model.FanOut, t.Target, "the size limit refused a message from topic %s that sqsd had delayed by %v", t.Source, age)
	case t.IsRefused():
		r.env.Probe(ProbeRefusedCopy)
	case isLate && wasFull:
		r.env.Probe(ProbeLateCopy)
	}
}
