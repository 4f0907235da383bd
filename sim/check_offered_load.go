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

// underPressure reports whether clients asked for more than half of the smallest window during an interval. A request weighs for one more
// call timeout after its response, in which followers catch up, copies are delivered and lost credit is reclaimed.
func (c *clients) underPressure(from, to time.Duration) bool {
	plan, bytes := &c.world.plan.cluster, 0
	for _, op := range c.heavy {
		if !op.wasPending(from-plan.callTimeout, to) {
			continue
		}
		if bytes += op.demand(); bytes > plan.budget/256 {
			return true
		}
	}
	return false
}

func (op *operation) isLight() bool {
	return slices.Contains(op.client.world.plan.load.light, op.Request.Resource().Name)
}

// isExplainedByLoad reports whether the offered load excuses the delay or the rejection of an operation that has just ended. A node may
// reject a request only after it has waited, or at the limit of pending commands.
func (op *operation) isExplainedByLoad() bool {
	w, since := op.client.world, time.Duration(op.Call)
	if !isRejection(op.unavailable) {
		return !op.Unknown && w.clients.underPressure(since, w.Now())
	}
	hasWaited := w.Now()-since >= w.plan.cluster.callTimeout*2/5
	return hasWaited && w.clients.underPressure(w.Now(), w.Now()) ||
		strings.Contains(op.unavailable.Text, "written to the log") && w.offeredCommandBytes(since) > w.plan.pendingLimit()
}

// pendingLimit returns how many bytes of commands a leader must accept.
func (p *Plan) pendingLimit() int {
	if c := &p.cluster; c.budget > 0 {
		return min(c.maxPending, c.budget/4)
	}
	return p.cluster.maxPending
}

// offeredCommandBytes bounds the size of the commands that were pending at a leader since an instant.
func (w *World) offeredCommandBytes(since time.Duration) int {
	c := &w.plan.cluster
	bytes := w.seen.FanOut.PendingBytes(since) + w.imports.pendingBytes(since)
	if c.shards > 1 { // a transfer or a part of a split may be pending, too
		bytes += max(c.maxEntry, c.chunk)
	}
	for _, op := range slices.Backward(w.clients.history) {
		sent := time.Duration(op.Call)
		if sent < since-time.Minute {
			break
		}
		if op.wasPending(since, w.Now()) || op.Unknown && sent > since-c.callTimeout {
			bytes += len(inspect.JSON(op.Request)) + 100
		}
	}
	return bytes
}
