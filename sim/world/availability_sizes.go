package world

import (
	"slices"
	"strings"
	"time"

	"sqsd/wire"
)

// A send depends on the size of its queue and of that queue's dead-letter queue, and a Publish on those of its subscribers. A leader knows
// the queues of other shards from a measurement, which lags.

// isAtLimit reports whether a request was rejected for a size that was reached.
func (a *availability) isAtLimit(op *operation) bool {
	w := a.world
	key := op.Request.Resource().Key()
	call := time.Duration(op.Call)
	switch err := op.unavailable; {
	case op.client.judgesLimits:
		return namesSharedLimit(err)
	case saysSizeLimit.matches(err):
		return w.seen.Sizes.WasAtLimit(key, call)
	case saysDeadLetterLimit.matches(err):
		wasFull := func(name string) bool { return w.seen.Sizes.WasAtLimit(name, w.measuredSince(call)) }
		return slices.ContainsFunc(w.seen.Sizes.DeadLetterQueues(key, call), wasFull)
	case saysSubscriberLimit.matches(err):
		before, _, _ := strings.Cut(err.Text, string(saysSubscriberLimit))
		_, name, _ := strings.Cut(before, "queue ")
		return w.seen.Sizes.WasAtTwiceLimit(name, w.measuredSince(call))
	case saysLowSpace.matches(err):
		wasLow := func(f *cause) bool {
			return f.kind() == lowSpace && f.overlaps(w.measuredSince(call)-w.noticeTime(), w.Now())
		}
		return w.dependsOnOtherQueues(op.Request, call) && slices.ContainsFunc(w.causes.all, wasLow)
	}
	return false
}

// namesSharedLimit reports whether an error names a limit that several queues reach together.
func namesSharedLimit(err *wire.Error) bool {
	return saysQuota.matches(err) || saysDeadLetterLimit.matches(err) || saysSubscriberLimit.matches(err) || saysLowSpace.matches(err)
}

func (w *World) dependsOnOtherQueues(req wire.Request, since time.Duration) bool {
	_, publishes := req.(*wire.PublishRequest)
	return publishes || len(w.seen.Sizes.DeadLetterQueues(req.Resource().Key(), since)) > 0
}

// measuredSince returns the earliest instant whose sizes may decide a request. A node measures its own replicas, which may have been
// behind since the start of a fault, and need time to catch up after it.
func (w *World) measuredSince(call time.Duration) time.Duration {
	since := call
	for _, f := range w.causes.all {
		if f.overlaps(call-measurementLag-catchingUp, w.Now()) {
			since = min(since, f.from)
		}
	}
	return since - measurementLag
}

// measurementLag is how old the sizes of other shards' queues may be in a healthy cluster.
const measurementLag = 5 * time.Second
