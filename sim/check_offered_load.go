package sim

import (
	"slices"
	"strings"
	"time"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The offered load is to G14 what the fault record is to G10. Only the requests that clients have sent excuse a rejection, a delay or a
// receive with fewer messages; what a node reports of its pools does not. No load excuses an unknown outcome.

// isRejection reports whether an error says that a request was not executed because of overload.
func isRejection(err *wire.Error) bool {
	return err != nil && err.Code == wire.ServiceUnavailable && strings.Contains(err.Text, "overloaded")
}

// wasPending reports whether a node had an operation at some instant of an interval.
func (op *operation) wasPending(from, to time.Duration) bool {
	return op.hangUp != nil && time.Duration(op.Call) <= to && (!op.settled || op.settledAt >= from)
}

// demand returns how many bytes of large messages an operation sends or asks for.
func (op *operation) demand() int {
	switch r := op.Request.(type) {
	case *wire.ReceiveMessageRequest:
		return int(r.MaxNumberOfMessages.Or(1)) * op.largestStored()
	case *wire.PeekRequest:
		return int(r.MaxResults.Or(wire.MaxPeekResults)) * op.largestStored()
	}
	return op.step.Size
}

func (op *operation) largestStored() int {
	if slices.Contains(op.client.world.plan.load.heavy, op.Request.Resource().Name) {
		return largestMessage
	}
	return 0
}

// underPressure reports whether clients asked a node, or the whole cluster if that is nil, for more than half of the smallest window during
// an interval. A request weighs for one more call timeout after its response, in which followers catch up, copies are delivered and lost
// credit is reclaimed.
func (c *clients) underPressure(at *process, from, to time.Duration) bool {
	plan, bytes := &c.world.plan.cluster, 0
	for _, op := range c.heavy {
		if at != nil && op.node != at || !op.wasPending(from-plan.callTimeout, to) {
			continue
		}
		if bytes += op.demand(); bytes > plan.budget/256 {
			return true
		}
	}
	return false
}

// competesWithLoad reports whether an operation shared its node, a shard, a leader or a narrow link with load during an interval.
func (a *availability) competesWithLoad(op *operation, from, to time.Duration) bool {
	c := a.world.clients
	return op.node != nil && c.underPressure(nil, from, to) && (c.underPressure(op.node, from, to) || a.meetsLoadedShard(op, from, to))
}

// meetsLoadedShard reports whether an operation needs a loaded shard, its leader, or a narrow link of that leader. Every link that carries
// load has such a leader at one end.
func (a *availability) meetsLoadedShard(op *operation, from, to time.Duration) bool {
	w, q := a.world, op.inquiry(from-a.world.plan.cluster.callTimeout, to)
	loaded := a.loadedShards(q)
	var leaders []*process
	for _, shard := range loaded {
		leaders = append(leaders, w.causes.newSearch(shard, q).leaders...)
	}
	leadsLoad := func(p *process) bool { return slices.Contains(leaders, p) }
	return slices.ContainsFunc(a.shardsOf(op, q), func(shard int) bool {
		s := w.causes.newSearch(shard, q)
		return slices.Contains(loaded, shard) || slices.ContainsFunc(s.leaders, leadsLoad) ||
			w.plan.link.Narrow > 0 && (leadsLoad(op.node) || slices.ContainsFunc(s.members, leadsLoad))
	})
}

// loadedShards returns the shards of the queues and topics with large messages. They count together, because copies and dead letters
// travel between them after the requests have ended.
func (a *availability) loadedShards(q inquiry) (shards []int) {
	keys := slices.Clone(a.world.plan.load.heavy)
	for _, op := range a.world.clients.heavy {
		if key := op.Request.Resource().Key(); op.wasPending(0, q.to) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		shards = append(shards, a.ownersOf(key, q.from-settling-retryWindow, q.to)...)
	}
	return shards
}

// outrunsDelivery reports whether an operation is a Publish that met a long, moving backlog of copies. Many small messages are load too.
func (op *operation) outrunsDelivery() bool {
	_, publishes := op.Request.(*wire.PublishRequest)
	return publishes && op.client.world.seen.FanOut.WasOutrun(op.Request.Resource(), time.Duration(op.Call))
}

func (op *operation) isLight() bool {
	return slices.Contains(op.client.world.plan.load.light, op.Request.Resource().Name)
}

// isExplainedByLoad reports whether the offered load excuses the delay or the rejection of an operation that has just ended. A node may
// reject a request only after it has waited, at the limit of pending commands, or when a shutdown ends its wait.
func (a *availability) isExplainedByLoad(op *operation) bool {
	w, since, now := a.world, time.Duration(op.Call), a.world.Now()
	_, publishes := op.Request.(*wire.PublishRequest)
	switch {
	case op.unavailable != nil && strings.Contains(op.unavailable.Text, "shutting down. The request was not executed"):
		return w.clients.underPressure(op.node, now, now)
	case !isRejection(op.unavailable):
		return !op.Unknown && (a.competesWithLoad(op, since, now) || op.outrunsDelivery())
	case strings.Contains(op.unavailable.Text, "written to the log") && a.offeredCommandBytes(op) > w.plan.pendingLimit():
		return true
	case now-since < w.plan.cluster.callTimeout*2/5:
		return false
	case publishes: // the delivery window is the only pool that the clients of different nodes share
		return a.competesWithLoad(op, now, now) || op.outrunsDelivery()
	}
	return w.clients.underPressure(op.node, now, now)
}

// pendingLimit returns how many bytes of commands a leader must accept.
func (p *Plan) pendingLimit() int {
	if c := &p.cluster; c.budget > 0 {
		return min(c.maxPending, c.budget/4)
	}
	return p.cluster.maxPending
}

// offeredCommandBytes bounds the size of the commands that were pending at the leader that has rejected an operation.
func (a *availability) offeredCommandBytes(rejected *operation) int {
	w, since := a.world, time.Duration(rejected.Call)
	c, isLoaded := &w.plan.cluster, a.meetsLoadedShard(rejected, since, w.Now())
	bytes := w.seen.FanOut.PendingBytes(since) + w.imports.pendingBytes(since)
	if c.shards > 1 { // a transfer or a part of a split may be pending, too
		bytes += max(c.maxEntry, c.chunk)
	}
	for _, op := range slices.Backward(w.clients.history) {
		sent := time.Duration(op.Call)
		if sent < since-time.Minute {
			break
		}
		if (isLoaded || op.demand() == 0) && (op.wasPending(since, w.Now()) || op.Unknown && sent > since-c.callTimeout) {
			bytes += len(inspect.JSON(op.Request)) + 100
		}
	}
	return bytes
}
