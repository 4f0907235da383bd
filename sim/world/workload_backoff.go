package world

import (
	"maps"
	"slices"
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Clients set and remove retry backoffs, pause and resume queues, and use visibility modes. In half of those runs they also limit
// deliveries, and start and end backoffs themselves. The specification checks the effects.

var backoffWorkload = workload{stream: "backoff", draw: func(p *Plan, r engine.Random) {
	p.work.backoff = p.Profile != Lite && p.solo.until == 0 && !p.hasLoad() && r.Chance(p.byDensity(30, 60))
	p.work.limited = p.work.backoff && r.Chance(50)
}}

// settingValues has the values of each tag. Their delays elapse within a run, and a few clients reach their limits.
var settingValues = map[string][]string{
	wire.RetryBackoffTag: {"300ms max=3s", "1 factor=1.5 max=4 jitter=0", "100ms factor=3 max=2s jitter=1", "2 sec factor=1 max=2s", "off"},
	wire.DeliveryRateTag: {"1/s", "3/s", "3/2s burst=1", "20 per minute burst=4", "7/s", "off"},
	wire.MaxInFlightTag:  {"1", "2", "3", "8", "off"},

	wire.FairShareTag:        {"deliveries", "deliveries", "Deliveries", "consumers"},
	wire.VisibilityChangeTag: {"retry", "retry", "Retry", "heartbeat"},
}

var drawnSettings = slices.Sorted(maps.Keys(settingValues))

// drawSetting returns one of the settings that a queue can have.
func (c *client) drawSetting(queue string) string {
	for {
		setting, _ := wire.LookupSetting(oneOf(c.random, drawnSettings...))
		if setting.AppliesTo(queue) {
			return setting.Name
		}
	}
}

// backoffRequest sometimes draws a change of a queue's backoff, limits or pause, and otherwise returns nil.
func (c *client) backoffRequest() wire.Request {
	const requestPercent = 6
	w := c.world
	if !w.plan.work.backoff || c.readsCounters || !c.random.Chance(requestPercent) {
		return nil
	}

	name := c.queueName()
	ref := refTo(name)
	tag := wire.RetryBackoffTag
	if w.plan.work.limited {
		tag = c.drawSetting(name)
	}
	tags := wire.Pairs{{Name: tag, Value: oneOf(c.random, settingValues[tag]...)}}

	switch n := c.random.IntN(100); {
	case n < 35:
		return &wire.TagQueueRequest{QueueRef: ref, Tags: tags}
	case n < 42:
		tags[0].Value, _ = wire.CanonicalSetting(tag, tags[0].Value) // TagQueue stores another spelling
		return &wire.CreateQueueRequest{QueueName: name, Attributes: c.firstSettings(name), Tags: tags}
	case n < 48:
		return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{tag}}
	case n < 56:
		return pauseRequest(ref, "true")
	case n < 76:
		return pauseRequest(ref, c.random.Duration(time.Millisecond, 3*time.Second).Round(time.Millisecond).String())
	}
	return pauseRequest(ref, oneOf(c.random, "", "false"))
}

// limitsFollowUp aims at the queues that deliver: it sometimes limits one, or starts or ends a backoff there. Otherwise it returns nil.
func (c *client) limitsFollowUp(op *operation) wire.Request {
	const followUpPercent = 40
	if !c.world.plan.work.limited || !op.Succeeded() || !c.random.Chance(followUpPercent) {
		return nil
	}

	name := op.Request.Resource().Name
	ref := refTo(name)
	switch _, isChange := op.Request.(*wire.ChangeMessageVisibilityBatchRequest); {
	case isChange:
		return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrRetryNow, Value: "true"}}}
	case !op.hasMessages():
		return nil
	case c.random.Chance(50):
		return c.withHandles(actChangeBatch)
	}

	tag := c.drawSetting(name)
	return &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: tag, Value: oneOf(c.random, settingValues[tag]...)}}}
}

// drawVisibilityMode gives most batches of visibility changes a mode.
func (c *client) drawVisibilityMode(req wire.Request) {
	if r, ok := req.(*wire.ChangeMessageVisibilityBatchRequest); ok && c.world.plan.work.backoff {
		r.Mode = oneOf(c.random, "", wire.VisibilityExtend, wire.VisibilityRelease, wire.VisibilityExact)
		if c.world.plan.work.limited && c.random.Chance(50) {
			r.Mode = oneOf(c.random, wire.VisibilityRetry, wire.VisibilityDefer, wire.VisibilityFail)
		}
	}
}

func pauseRequest(ref wire.QueueRef, value string) wire.Request {
	return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: value}}}
}

// unblockRequest returns a request that removes a pause or a delivery limit among a queue's attributes, or nil if there is none.
func unblockRequest(ref wire.QueueRef, attributes wire.Pairs) wire.Request {
	for _, a := range attributes {
		switch a.Name {
		case wire.AttrPaused:
			return pauseRequest(ref, "false")
		case wire.AttrDeliveryRate, wire.AttrMaxInFlight:
			return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{a.Name}}
		}
	}
	return nil
}
