package sim

import (
	"context"
	"time"

	"sqsd/node"
	"sqsd/wire"
)

// Fault model of failed calls: any call that a background task or an admin command makes to a shard or a node may fail, before or after it
// has taken effect. Most callers retry until their timeout, so that may pass too. Random faults mostly fail the first call of a sequence;
// this hook fails each call site at most once in a run, so that the retries of a command reach its later steps.
//
// A failed call is a fault of its node's control plane, which excuses no request.

const failCall = "fail-call"

var errFailedCall = wire.Errorf(wire.ServiceUnavailable, "The service is not available: hook %s.", failCall)

// callFailure says how a call fails.
type callFailure struct{ executes, timesOut bool }

// failureOfCall decides whether the call that the running task is about to make fails.
func (h *hooks) failureOfCall(p *process) (f callFailure, fails bool) {
	w, s := h.world, h.enabled[failCall]
	if s == nil || w.plan.faultFree || !h.mayDisturbTask(p) {
		return f, false
	}
	at := h.currentSite(callSiteDepth)
	if at.lines == "" || h.failed[at] || !h.fires(s, p.replica(0)) {
		return f, false
	}
	h.failed[at], f = true, callFailure{executes: s.random.Chance(35), timesOut: s.random.Chance(50)}
	text := failCall + ": a call at " + at.lines + " fails"
	if f.executes {
		text += " after its execution"
	}
	if f.timesOut {
		text += ", and its caller times out"
	}
	h.report(p.replica(0), text)
	w.causes.add(cause{what: failCall, kind: controlPlane, at: p, from: w.Now(), to: w.Now()})
	return f, true
}

// submit hands a call to a replica, or only responds to it. Its task sees an error in both cases.
func (f callFailure) submit(r *node.Replica, c *node.Call) {
	done := c.Done
	if c.Done = func(node.Result) { done(node.Result{Err: errFailedCall}) }; f.executes {
		r.Submit(c)
	} else {
		c.Done(node.Result{})
	}
}

// timeoutKey is the context key of the function that ends the innermost timeout.
type timeoutKey struct{}

// withExpiry lets the hook end a timeout early. Timeouts of up to a second are left alone, because the manual's limits rely on them.
func (h *hooks) withExpiry(ctx context.Context, timeout time.Duration, expire func()) context.Context {
	if h.enabled[failCall] == nil {
		return ctx
	}
	if timeout <= time.Second {
		expire = func() {}
	}
	return context.WithValue(ctx, timeoutKey{}, expire)
}

// end is called with the caller's context when the call has failed.
func (f callFailure) end(ctx context.Context) {
	if !f.timesOut {
		return
	}
	if expire, ok := ctx.Value(timeoutKey{}).(func()); ok {
		expire()
	}
}
