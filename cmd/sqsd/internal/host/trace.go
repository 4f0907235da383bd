package host

import (
	"context"
	"errors"
	"sync/atomic"

	"sqsd/node"
)

// maxTraced is how many traces wait to be taken. More are dropped.
const maxTraced = 1000

// tracer follows one in so many calls.
type tracer struct {
	every uint64
	calls atomic.Uint64
	ended chan *Traced
}

// Traced is a sampled request with the times of its stages.
type Traced struct {
	Action string
	Steps  node.Trace // the last one is its end

	tracer *tracer
	clock  *member
}

// Trace samples one in every requests to this node and calls note for each, until ctx ends. Only one trace can run at a time.
func (h *Host) Trace(ctx context.Context, every uint64, note func(*Traced)) error {
	t := &tracer{every: every, ended: make(chan *Traced, maxTraced)}
	if !h.tracer.CompareAndSwap(nil, t) {
		return errors.New("another trace is already running on this node")
	}
	defer h.tracer.Store(nil)
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-t.ended:
			note(c)
		}
	}
}

// follow begins to follow a call, if it is one's turn; else it returns nil.
func (h *Host) follow(m *member, c *node.Call) *Traced {
	t := h.tracer.Load()
	if t == nil || t.calls.Add(1)%t.every != 0 {
		return nil
	}
	traced := &Traced{Action: c.Request.Action(), tracer: t, clock: m}
	traced.enter("waits for the event loop")
	c.Trace = &traced.Steps
	return traced
}

func (c *Traced) enter(stage string) {
	c.Steps = append(c.Steps, node.Step{Stage: stage, At: c.clock.Elapsed()})
}

// end is called when the call has its answer.
func (c *Traced) end() {
	if c == nil {
		return
	}
	c.enter("")
	select {
	case c.tracer.ended <- c:
	default:
	}
}
