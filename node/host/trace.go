package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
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
	Steps  replica.Trace // the last step marks the end of the request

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
func (h *Host) startTrace(c *replica.Call) *Traced {
	t := h.tracer.Load()
	if t == nil || t.calls.Add(1)%t.every != 0 {
		return nil
	}

	traced := &Traced{Action: c.Request.Action(), tracer: t}
	if c.Waited > 0 {
		traced.Steps = replica.Trace{{Stage: "waits for admission", At: t.now() - c.Waited}}
	}
	traced.enter("waits for the event loop")
	c.Trace = &traced.Steps
	return traced
}

func (c *Traced) enter(stage string) {
	c.Steps = append(c.Steps, replica.Step{Stage: stage, At: c.tracer.now()})
}

// end records the response.
func (c *Traced) end() {
	if c != nil && c.tracer.ended.Len() < maxTraced {
		c.enter("")
		c.tracer.ended.Put(c)
	}
}

// traceRoute must be deferred, so that the stack shows which return statement has decided. Only a split leaves a choice.
func (h *Host) traceRoute(req wire.Request, s *settlement, first *topology.ShardID) {
	if by := req.By(); h.Shards() > h.InitialShards() {
		h.cfg.Tracer.Step(req, replica.StepDecision, fmt.Sprintf(
			"is routed to shard %d (attempt %d, proxied: %t, resubmitted: %t; shards: %d initial, %d open, %d settled, %d for retries)",
			*first, by.Attempt.Number, by.Proxied, by.Resubmitted, h.InitialShards(), h.Shards(), s.shards, h.forRetries(s)))
	}
}

func (h *Host) traceSettlement(s *settlement, isInformed bool) {
	if h.cfg.Tracer != nil {
		h.cfg.Tracer.Step(nil, replica.StepDecision, fmt.Sprintf(
			"routing: %d shards are settled; opens a full retry window: %t (first registry since the start: %t, has asked its peers: %t)",
			s.shards, s.before != nil, !h.hasRegistry, isInformed))
	}
}
