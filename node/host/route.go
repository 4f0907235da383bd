package host

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Do implements wire.Backend.
func (h *Host) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	r := h.Execute(ctx, req)
	return r.Response, r.Err
}

// Execute submits a request to the local replica of its queue's shard, which executes or forwards it.
func (h *Host) Execute(ctx context.Context, req wire.Request) (r replica.Result) {
	return h.execute(ctx, h.route(req), req, h.cfg.Replica.Flow)
}

// settlement records which splits are complete. Requests are routed directly to the shards that those splits added.
type settlement struct {
	shards int           // shards with an ID below this count hold all their queues
	before *settlement   // routes retried sends during the retry window; nil if the node has not seen the splits complete
	until  time.Duration // end of the retry window, on the monotonic clock
}

// Settle records that every split is complete up to the given shard count.
func (h *Host) Settle(shards int) {
	isInformed := h.cfg.Informed == nil || h.cfg.Informed()
	h.mu.Lock()
	defer h.mu.Unlock()

	if old := h.settled.Load(); shards > old.shards && shards <= h.Shards() {
		next := &settlement{shards, old, h.rt.Elapsed() + queue.RetryWindow}
		// A starting node reads outdated registries first. Its splits may be years old, and sends must not depend on their old shards.
		if !h.hasRegistry || !isInformed {
			next.before = nil
		}
		h.settled.Store(next)
		h.traceSettlement(next, isInformed)
	}

	h.hasRegistry = true
}

// Settled returns the number of shards whose splits are complete.
func (h *Host) Settled() int { return h.settled.Load().shards }

// MaxQueueBytes returns the size limit of a queue without the tag, or 0.
func (h *Host) MaxQueueBytes() uint64 { return h.cfg.Replica.Effective().MaxQueueBytes }

// AuthorizeCopy reports whether this node lets a topic deliver to a queue with a policy.
func (h *Host) AuthorizeCopy(topic, queueName, policy string) bool {
	c := h.cfg.Replica.Effective()
	return c.AuthorizeCopy == nil || c.AcceptDenied || c.AuthorizeCopy(topic, queueName, policy)
}

// CopyAuthorizer returns the function by which queues refuse topics' copies, or nil unless the cluster is known to enforce policies.
func (h *Host) CopyAuthorizer() func(topic, queueName, policy string) bool {
	c := h.cfg.Replica.Effective()
	isConfirmed := c.Settings == nil || c.Settings.View().Confirmed
	if !isConfirmed || c.AcceptDenied {
		return nil
	}
	return c.AuthorizeCopy
}

// forRetries returns the count of one retry window ago. Each split has its own window, which later splits do not prolong.
// Only the registry knows the age of the splits that a node learns at startup. Their window still ends on the monotonic clock at the
// latest, so that a wrong time of day cannot keep it open.
func (h *Host) forRetries(s *settlement) int {
	now := h.rt.Elapsed()
	for s.before != nil && now < s.until {
		s = s.before
	}
	if now < s.until && h.cfg.SettledForRetries != nil {
		return min(s.shards, h.cfg.SettledForRetries())
	}
	return s.shards
}

// route returns the first shard to try. Only the shard that stored a send can deduplicate its retry, so retries keep the old route for
// one retry window after a split. A proxy's replay of a first attempt looks like the original, so both count as retries.
func (h *Host) route(req wire.Request) (first topology.ShardID) {
	settled := h.settled.Load()
	if h.cfg.Tracer != nil {
		defer h.traceRoute(req, settled, &first)
	}

	by := req.By()
	mayBeReplay := by.Attempt.Number == 1 && (by.Proxied || by.Resubmitted) && !wire.IsFIFO(req.Resource().Name)
	if by.Attempt.Number > 1 || mayBeReplay {
		return replica.Route(req, h.InitialShards(), h.forRetries(settled))
	}
	return replica.Route(req, h.InitialShards(), settled.shards)
}

// call is a request that a task waits for.
type call struct {
	replica.Call
	host      *Host
	shard     topology.ShardID
	ticket    *flow.Ticket // of a send, in the window of the shard's leader
	result    replica.Result
	responded task.Signal
	// ended is set when the replica responds, and when the task stops waiting. If both happen, the later one disposes of the response.
	ended atomic.Bool
}

func (c *call) done(r replica.Result) {
	c.result = r
	if c.ended.Swap(true) {
		c.discard()
	}
	c.responded.Notify()
}

// discard disposes of a response that no task waits for.
func (c *call) discard() {
	c.undeliver()
	c.Memory.Release()
}

// undeliver makes the messages of the call's response visible again.
func (c *call) undeliver() {
	if c.result.Response != nil {
		c.host.cfg.Loops.Run(c.shard, func(r *replica.Replica) { r.Release(c.Request, c.result.Response) })
	}
}

// handOver returns the call's result, and leaves its memory to the client.
func (c *call) handOver(ctx context.Context) replica.Result {
	if c.Memory == nil {
		return c.result
	}
	if client := flow.ClientOf(ctx); client != nil {
		client.Hold(c.Request.Resource().Name, c.Memory, c.undeliver)
	} else {
		c.Memory.Release()
	}
	return c.result
}

// admit reserves capacity for a send in the window of its current shard's leader, and reports whether it had to wait. A redirected send
// first leaves its previous window, so that windows cannot deadlock.
func (c *call) admit(ctx context.Context, control *flow.Controller, arrived time.Duration) (waited bool, err *wire.Error) {
	if control == nil || !wire.IsSend(c.Request) || control.Covers(c.ticket, c.shard, c.Request) {
		return false, nil
	}

	c.ticket.Release()
	rt := c.host.rt
	c.ticket, waited, err = control.AdmitSendAfter(ctx, rt.Elapsed()-arrived, c.shard, c.Request)
	if waited {
		c.Waited = rt.Elapsed() - arrived
	}
	return waited, err
}

// execute submits a request to a shard, and follows its queue to later shards. control is nil if the request bypasses flow control.
func (h *Host) execute(ctx context.Context, shard topology.ShardID, req wire.Request, control *flow.Controller) replica.Result {
	c := &call{host: h, shard: shard, responded: h.rt.NewSignal()}
	c.Request = req
	c.Waited = req.By().Waited
	c.Done = c.done
	defer func() { c.ticket.Release() }()

	arrived := h.rt.Elapsed() - c.Waited
	attempt := ctx

	var trace *Traced
	for {
		switch waited, err := c.admit(ctx, control, arrived); {
		case err != nil:
			return replica.Result{Err: err}
		case waited: // a cancellation would free the congested window while the send still occupies the link
			attempt = context.Background()
		}

		if c.shard == shard {
			trace = h.startTrace(&c.Call)
		}

		c.ended.Store(false)
		c.Prepare()
		h.cfg.Loops.Submit(c.shard, &c.Call)
		if !h.awaitResponse(attempt, c) {
			return h.cancel(attempt, c)
		}
		if !replica.IsRedirect(c.result) {
			break
		}

		c.shard = topology.NextShard(req.Resource().Key(), h.InitialShards(), c.shard)
		if h.isOpen(c.shard) {
			continue
		}
		if !h.awaitShard(ctx, c.shard, arrived+h.cfg.Replica.WaitLimit(req)) {
			return replica.Result{Err: wire.ReasonUnknownShard.Err()}
		}
		c.Waited = h.rt.Elapsed() - arrived
	}

	trace.end()
	switch r := &c.result; {
	case r.Err == nil && !r.At.Read:
		c.ticket.Replicated()
	case control != nil && r.Err.Reason().IsOverload():
		control.CountRejectionOf(req.Resource().Key())
	}
	return c.handOver(ctx)
}

// awaitShard waits until this node has opened an added shard. A node that has just started learns of it from its peers.
func (h *Host) awaitShard(ctx context.Context, shard topology.ShardID, deadline time.Duration) bool {
	const pause, timeout = 10 * time.Millisecond, 3 * time.Second
	for end := min(h.rt.Elapsed()+timeout, deadline); int(shard) >= h.Shards(); {
		if h.cfg.OnUnknownShard != nil {
			h.cfg.OnUnknownShard()
		}
		if h.rt.Elapsed() > end || task.Sleep(ctx, h.rt, pause) != nil {
			return false
		}
	}
	return true
}

// awaitShardInTask implements replica.Config.AwaitShard.
func (h *Host) awaitShardInTask(shard topology.ShardID, opened func()) (waits bool) {
	if h.isOpen(shard) {
		return false
	}

	h.rt.Go(func() {
		if h.awaitShard(h.running, shard, math.MaxInt64) {
			opened()
		}
	})
	return true
}

// awaitResponse returns false if the client gives up, the node stops, or EndPolls ends the call as a long poll.
func (h *Host) awaitResponse(ctx context.Context, c *call) bool {
	r, isReceive := c.Request.(*wire.ReceiveMessageRequest)
	if !isReceive || r.WaitTimeSeconds == wire.Int(0) {
		return c.responded.Wait(ctx, h.running)
	}

	responded := c.responded.Wait(ctx, h.polling)
	if responded || r.WaitTimeSeconds.Set || ctx.Err() != nil {
		return responded
	}

	// The receive inherits its queue's wait time. It may be a short poll, which must not miss a message, so it runs on during the lookup.
	untilLong, end := h.rt.WithCancel(h.running)
	defer end(nil)
	h.rt.Go(func() {
		if h.hasWaitTime(untilLong, r.Name) {
			end(nil)
		}
	})
	return c.responded.Wait(ctx, untilLong)
}

// hasWaitTime reports whether a queue's receives are known to be long polls by default. It asks the leader, because this node may have no
// replica of the queue.
func (h *Host) hasWaitTime(ctx context.Context, queueName string) bool {
	req := &wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: queueName}}
	resp, err := h.DoWithRetry(ctx, h.route(req), req)
	if err != nil {
		return false
	}
	seconds, _ := resp.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrReceiveMessageWaitTime)
	return seconds != "0"
}

// EndPolls makes all current and future long polls return empty. The node calls it at shutdown, so that clients poll another node.
func (h *Host) EndPolls() { h.endPolls(nil) }

// cancel aborts a call after its client has given up or the node has begun to shut down.
func (h *Host) cancel(ctx context.Context, c *call) replica.Result {
	h.cfg.Loops.Cancel(c.shard, &c.Call)
	cause := context.Cause(ctx)
	if cause != nil && c.ended.Swap(true) {
		c.discard()
	}

	switch {
	case errors.Is(cause, context.DeadlineExceeded):
		return replica.Result{Err: wire.ReasonRequestTimeout.Err()}
	case cause != nil:
		return replica.Result{Err: wire.ReasonDisconnected.Err()}
	case h.running.Err() != nil, h.wait(h.running, c.responded) != nil: // only a long poll is canceled while the node still runs
		return replica.Result{Err: wire.ReasonNodeStopped.Err()}
	case replica.IsRedirect(c.result), c.result.Err != nil && c.result.Err.Code == wire.ServiceUnavailable:
		return replica.Result{Response: &wire.ReceiveMessageResponse{}} // EndPolls interrupted the long poll
	}
	return c.handOver(ctx) // the call completed before the cancellation
}

// DoIn executes a command in a shard or in the control group.
func (h *Host) DoIn(ctx context.Context, shard topology.ShardID, cmd wire.Request) (wire.Response, *wire.Error) {
	if !h.isOpen(shard) {
		return nil, wire.ReasonNoReplica.Err(shard.Name())
	}
	r := h.execute(ctx, shard, cmd, nil)
	return r.Response, r.Err
}

// retryPause is the delay between two attempts.
const retryPause = 100 * time.Millisecond

// DoWithRetry executes an idempotent command on a shard. It retries while the shard is unavailable, until ctx ends.
func (h *Host) DoWithRetry(ctx context.Context, shard topology.ShardID, cmd wire.Request) (wire.Response, *wire.Error) {
	return retryUnavailable(ctx, h.rt, func() (wire.Response, *wire.Error) { return h.DoIn(ctx, shard, cmd) })
}

// retryUnavailable returns a 503 that promises no effect only if that holds for all attempts.
func retryUnavailable(ctx context.Context, rt task.Runtime, attempt func() (wire.Response, *wire.Error)) (wire.Response, *wire.Error) {
	for failure := (*wire.Error)(nil); ; {
		resp, err := attempt()
		if err == nil || err.Code != wire.ServiceUnavailable {
			return resp, err
		}

		if failure == nil || failure.Reason().HadNoEffect() {
			failure = err
		}
		if task.Sleep(ctx, rt, retryPause) != nil {
			return resp, failure
		}
	}
}

// ReadIndex returns a log index of a shard at which every command that completed before the call has been applied.
func (h *Host) ReadIndex(ctx context.Context, shard topology.ShardID) (uint64, *wire.Error) {
	r := h.execute(ctx, shard, &queue.GetUsersCommand{After: math.MaxUint64}, nil) // the cheapest read
	return r.At.Index, r.Err
}
