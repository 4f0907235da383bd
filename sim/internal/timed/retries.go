package timed

import (
	"reflect"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The client retries a request as if the response had been lost. The history keeps that response, so the checks know what the retry must
// return.

// retryWindow is how long a retried send is guaranteed to be recognized (docs/reference/delivery.md).
const retryWindow = 20 * second

// nextAttemptPercent is the chance that a retried send has a new attempt number. Otherwise a proxy replays the first attempt.
const nextAttemptPercent = 80

// retryKind names the mechanism that makes a retry safe.
type retryKind string

const (
	byInvocationID    retryKind = "send"
	byDeduplicationID retryKind = "FIFO send"
	byAttemptID       retryKind = "FIFO receive"
	byHandle          retryKind = "delete or visibility change"
)

var retryKinds = []retryKind{byInvocationID, byDeduplicationID, byAttemptID, byHandle}

func (k retryKind) probe(feature string) replica.Probe {
	return replica.Probe("retry: " + string(k) + " after " + feature)
}

// retryKind returns "" if a retry of the call would simply be another request.
func (o *call) retryKind() retryKind {
	isFIFO := wire.IsFIFO(o.Request.Resource().Name)
	switch o.Request.(type) {
	case wire.SendRequest:
		if isFIFO {
			return byDeduplicationID
		}
		return byInvocationID
	case *wire.ReceiveMessageRequest:
		if isFIFO && len(inspect.Received(o.Response)) > 0 {
			return byAttemptID
		}
	case *wire.DeleteMessageRequest, *wire.ChangeMessageVisibilityRequest, *wire.ChangeMessageVisibilityBatchRequest:
		return byHandle
	}
	return ""
}

// repeats reports whether a retry got the response of the first attempt.
func (o *call) repeats() bool {
	return o.first != nil && reflect.DeepEqual(o.Response, o.first.Response)
}

// isRecognized reports whether a retried send was acknowledged without a command.
func (o *call) isRecognized() bool {
	return o.retryKind() == byInvocationID && o.repeats() && !o.isStored()
}

// firstAttempts returns the recent calls of a kind that took effect. In a FIFO queue, a late retry begins a new period.
func (c *client) firstAttempts(kind retryKind, within wire.Time) []*call {
	return lists.Filter(c.recent(within), func(o *call) bool {
		return o.retryKind() == kind && !o.repeats() && (kind != byInvocationID || o.first == nil)
	})
}

// retryAny retries one of the latest calls.
func (c *client) retryAny() *call {
	var all []*call
	for _, kind := range retryKinds {
		all = append(all, last(c.firstAttempts(kind, retryWindow), 2)...)
	}

	if len(all) == 0 {
		return nil
	}
	return c.retry(engine.OneOf(c.random, all...))
}

// retry returns nil if the call is a send that a late retry has stored again, because the next one could repeat either.
func (c *client) retry(first *call) *call {
	since := c.calls[first.ID+1:]
	if first.retryKind() == byInvocationID && slices.ContainsFunc(since, func(o *call) bool { return o.first == first && o.isStored() }) {
		return nil
	}

	req := first.Request
	if send, ok := req.(wire.SendRequest); ok {
		req = send.MapMessages(func(*wire.NewMessage) {})
		if a := &req.By().Attempt; c.random.Chance(nextAttemptPercent) {
			first.retries++
			a.Number += uint8(first.retries)
			a.Via = uint32(len(c.calls) + 1)
		}
	}

	for _, o := range since {
		if o.feature != "" && o.isStored() && o.Request.Resource().Name == req.Resource().Name {
			c.Probe(first.retryKind().probe(o.feature))
		}
	}

	c.Log.Printf(0, "the next request retries #%d", first.ID)
	o := c.submit(req, first)
	if age := c.now - first.At.Time; o.retryKind() == byInvocationID && !o.isRecognized() && age <= retryWindow && c.crashedAt < first.sentAt {
		o.violate(model.AtMostOnce, "a send was retried after %d ms and returned %s, want its first response %s", int64(age),
			inspect.Result(o.Response, o.Err), inspect.JSON(first.Response))
	}
	return o
}

func last[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
