package host

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/task"
)

// maxTraced bounds the traces that wait for the consumer. Further ones are dropped.
const maxTraced = 1000

// tracer samples requests.
type tracer struct {
	every uint64
	calls atomic.Uint64
	ended *task.Mailbox[*Traced]
	now   func() time.Duration
}

// Traced is a sampled request with the times of its stages.
type Traced struct {
	Action string
	Steps  node.Trace // the last step marks the end of the request

	tracer *tracer
}

// Trace samples this node's requests at a rate of 1/every, and calls note for each sample until ctx is done. Only one trace can run at a
// time.
func (h *Host) Trace(ctx context.Context, every uint64, note func(*Traced)) error {
	t := &tracer{every: every, ended: task.NewMailbox[*Traced](h.rt), now: h.rt.Elapsed}
	if !h.tracer.CompareAndSwap(nil, t) {
		return errors.New("another trace is already running on this node")
	}
	defer h.tracer.Store(nil)
	for ctx.Err() == nil {
		if traced, err := t.ended.Take(ctx); err == nil {
			note(traced)
		}
	}
	return nil
}

// startTrace starts to trace a call if it is sampled, and otherwise returns nil.
func (h *Host) startTrace(c *node.Call) *Traced {
	t := h.tracer.Load()
	if t == nil || t.calls.Add(1)%t.every != 0 {
		return nil
	}
	traced := &Traced{Action: c.Request.Action(), tracer: t}
	traced.enter("waits for the event loop")
	c.Trace = &traced.Steps
	return traced
}

func (c *Traced) enter(stage string) {
	c.Steps = append(c.Steps, node.Step{Stage: stage, At: c.tracer.now()})
}

// end records the response.
func (c *Traced) end() {
	if c != nil && c.tracer.ended.Len() < maxTraced {
		c.enter("")
		c.tracer.ended.Put(c)
	}
}
