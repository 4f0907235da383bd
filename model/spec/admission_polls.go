package spec

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// checkPollOrder checks that a leader serves the long polls of a queue in arrival order. Two instants have a known order if they
// are more than History.MaxPollLatency apart.
func (a *admission) checkPollOrder() *model.Violation {
	h := a.h
	margin := a.h.MaxPollLatency
	var waited, served []*model.Operation
	for i := range h.Operations {
		o := &h.Operations[i]
		if _, ok := o.Response.(*wire.ReceiveMessageResponse); !ok || margin == 0 || o.At == nil {
			continue
		}

		hasWaited := o.Return > o.Call+margin+o.HeldUp
		if hasWaited {
			waited = append(waited, o)
		}
		mayBeRetry := !hasWaited && o.Request.(*wire.ReceiveMessageRequest).ReceiveRequestAttemptID != "" // a retry returns its original messages
		if sentID(o.Response) != "" && !mayBeRetry {
			served = append(served, o)
		}
	}

	isDisturbed := func(o *model.Operation) bool { return h.Disturbed != nil && h.Disturbed(o, o.Call, o.Return) }
	for _, first := range waited {
		req := first.Request.(*wire.ReceiveMessageRequest)
		end := min(first.Return-first.HeldUp, endOfWait(first))
		for _, later := range served {
			overtakes := first.Call+margin < later.Call && later.Return+margin < min(end, endOfWait(later)) &&
				later.Request.Resource() == req.Resource()
			if overtakes && !a.mayHaveMissed(later) && !isDisturbed(first) && !isDisturbed(later) {
				return violated(model.PromptDelivery, req.Name, sentID(later.Response),
					"delivered to a long poll that started at %v, while one that started at %v kept waiting", model.TrueTime(later.Call),
					model.TrueTime(first.Call)).By(first.ID, later.ID)
			}
		}
	}
	return nil
}

// endOfWait returns the earliest time at which a receive stops waiting. A leader's clock may be 2 % fast.
func endOfWait(o *model.Operation) int64 {
	return o.Call + int64(o.Request.(*wire.ReceiveMessageRequest).WaitTimeSeconds.Or(0))*int64(980*time.Millisecond)
}

// mayHaveMissed reports whether another poll may have had its turn just before a receive, and found its message gone. Such a poll keeps its
// place, but can be passed during that round trip.
func (a *admission) mayHaveMissed(o *model.Operation) bool {
	before := a.h.Admission.CommitsBefore
	return slices.ContainsFunc(a.h.Commits[before(o.Return-o.HeldUp-a.h.MaxPollLatency):before(o.Return)], func(c model.Commit) bool {
		_, isReceive := c.Request.(*wire.ReceiveMessageRequest)
		return isReceive && c.Request.Resource() == o.Request.Resource() && sentID(c.Response) == ""
	})
}
