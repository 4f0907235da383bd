package sim

import (
	"slices"
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Clients set and remove retry backoffs, pause and resume queues, and use visibility modes. The specification checks the effects.
//
// Blind spot: a simulated old binary rejects a backoff tag, whereas a release stores it without effect. The scripts of package queue and
// the upgrade tests cover such tags.

var backoffWorkload = workload{stream: "backoff", draw: func(p *Plan, r engine.Random) {
	p.work.backoff = p.Profile != Lite && p.solo.until == 0 && !p.hasLoad() && r.Chance(p.byDensity(30, 60))
}}

// backoffs have delays that elapse within a run.
var backoffs = []string{"300ms max=3s", "1 factor=1.5 max=4 jitter=0", "100ms factor=3 max=2s jitter=1", "2s factor=1 max=2s", "off"}

// backoffRequest sometimes draws a change of a queue's backoff or pause, and otherwise returns nil.
func (c *client) backoffRequest() wire.Request {
	w := c.world
	if !w.plan.work.backoff || c.readsCounters || !c.random.Chance(6) {
		return nil
	}
	if slices.Max(w.seen.Formats.UpgradedAt[:w.plan.cluster.first()]) > w.Now() && c.random.Chance(80) { // it would be rejected
		return nil
	}
	name := c.queueName()
	ref := wire.QueueRef{QueueURL: name, Name: name}
	tags := wire.Pairs{{Name: wire.RetryBackoffTag, Value: oneOf(c.random, backoffs...)}}
	switch n := c.random.IntN(100); {
	case n < 35:
		return &wire.TagQueueRequest{QueueRef: ref, Tags: tags}
	case n < 42:
		return &wire.CreateQueueRequest{QueueName: name, Attributes: c.firstSettings(name), Tags: tags}
	case n < 48:
		return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{wire.RetryBackoffTag}}
	case n < 56:
		return pauseRequest(ref, "true")
	case n < 76:
		return pauseRequest(ref, c.random.Duration(time.Millisecond, 3*time.Second).Round(time.Millisecond).String())
	}
	return pauseRequest(ref, oneOf(c.random, "", "false"))
}

// drawVisibilityMode gives most batches of visibility changes a mode.
func (c *client) drawVisibilityMode(req wire.Request) {
	if r, ok := req.(*wire.ChangeMessageVisibilityBatchRequest); ok && c.world.plan.work.backoff {
		r.Mode = oneOf(c.random, "", wire.VisibilityExtend, wire.VisibilityRelease, wire.VisibilityExact)
	}
}

func pauseRequest(ref wire.QueueRef, value string) wire.Request {
	return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: value}}}
}

// needsBackoffFormat reports whether a request needs the format that introduced retry backoff and pauses.
func needsBackoffFormat(req wire.Request) bool {
	_, tags := wire.BackoffTagIn(req)
	return tags || wire.SetsExtension(req)
}
