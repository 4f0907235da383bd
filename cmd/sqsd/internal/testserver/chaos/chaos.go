package chaos

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"sync"

	"sqsd/wire"
)

// Chaos is a wire.Backend that injects faults into the requests to another backend.
type Chaos struct {
	node   wire.Backend
	plan   Plan
	logger *slog.Logger

	mu     sync.Mutex
	calls  map[place]int
	first  map[string]struct{}     // handles of messages that were delivered for the first time, until they are deleted
	held   map[string]wire.Message // by queue, a message that comes one receive later
	counts map[string]wire.Pairs   // by queue, the attributes that GetQueueAttributes found last
}

// place is where calls are counted.
type place struct{ queue, action string }

// New wraps node, and logs the seed and the rates.
func New(node wire.Backend, plan Plan, logger *slog.Logger) *Chaos {
	logger.Info("fault injection is on", "seed", plan.Seed, "rates", plan.Rates)
	return &Chaos{
		node: node, plan: plan, logger: logger, calls: map[place]int{}, first: map[string]struct{}{},
		held: map[string]wire.Message{}, counts: map[string]wire.Pairs{},
	}
}

// call is a call with its number.
type call struct {
	*Chaos
	place
	number int
}

func (c *Chaos) begin(req wire.Request) call {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := place{req.Queue(), req.Action()}
	c.calls[at]++
	return call{c, at, c.calls[at]}
}

// suffers draws whether a fault applies to the request, or to one of its batch entries.
func (c call) suffers(k kind, entry int) bool {
	drawn := sha256.Sum256(fmt.Appendf(nil, "%d %s %s %d %s %d", c.plan.Seed, c.queue, c.action, c.number, k.name, entry))
	return float64(binary.BigEndian.Uint64(drawn[:]))/math.MaxUint64 < *k.rate(&c.plan.Rates)
}

// note logs an injected fault. Users' scripts match the message and its keys, so they must not change.
func (c call) note(k kind) {
	c.logger.Info("mishap", "kind", k.name, "queue", c.queue, "action", c.action, "call", c.number, "seed", c.plan.Seed)
}

// Do implements wire.Backend.
func (c *Chaos) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	switch r := req.(type) {
	case *wire.ReceiveMessageRequest:
		return c.begin(r).receive(ctx, r)
	case *wire.DeleteMessageRequest:
		return c.begin(r).delete(ctx, r)
	case *wire.DeleteMessageBatchRequest:
		return c.begin(r).deleteBatch(ctx, r)
	case *wire.SendMessageBatchRequest:
		now := c.begin(r)
		for i := range r.Entries {
			now.failEntry(&r.Entries[i].Err, i)
		}
		return now.pass(ctx, r)
	case *wire.ChangeMessageVisibilityBatchRequest:
		now := c.begin(r)
		for i := range r.Entries {
			now.failEntry(&r.Entries[i].Err, i)
		}
		return now.pass(ctx, r)
	case *wire.SendMessageRequest, *wire.ChangeMessageVisibilityRequest:
		return c.begin(r).pass(ctx, r)
	case *wire.GetQueueAttributesRequest:
		return c.begin(r).count(ctx, r)
	}
	return c.node.Do(ctx, req)
}

// rejection returns the injected error that rejects the request without executing it, or nil.
func (c call) rejection() *wire.Error {
	switch {
	case c.suffers(unavailable, 0):
		c.note(unavailable)
		err := wire.Errorf(wire.ServiceUnavailable, "The request failed. Retry it.")
		err.RetryImmediately = true
		return err
	case c.suffers(throttled, 0):
		c.note(throttled)
		return wire.Errorf(wire.RequestThrottled, "Too many requests.")
	}
	return nil
}

func (c call) pass(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if err := c.rejection(); err != nil {
		return nil, err
	}
	return c.node.Do(ctx, req)
}

// failEntry lets an entry of a batch fail, unless there is something wrong with it anyway.
func (c call) failEntry(err **wire.Error, entry int) {
	if *err == nil && c.suffers(partial, entry) {
		c.note(partial)
		*err = wire.Errorf(wire.InternalFailure, "The entry failed. Retry it.")
	}
}

// counters are the attributes that lag.
var counters = []string{wire.AttrMessages, wire.AttrMessagesNotVisible, wire.AttrMessagesDelayed}

func (c call) count(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	resp, err := c.pass(ctx, req)
	if err != nil {
		return nil, err
	}
	now := resp.(*wire.GetQueueAttributesResponse).Attributes
	c.mu.Lock()
	before := c.counts[c.queue]
	c.counts[c.queue] = now
	c.mu.Unlock()
	if !c.suffers(lagging, 0) {
		return resp, nil
	}
	c.note(lagging)
	for _, name := range counters {
		was, known := before.Get(name)
		if !known {
			was = "0"
		}
		now = now.With(name, was)
	}
	return &wire.GetQueueAttributesResponse{Attributes: now}, nil
}
