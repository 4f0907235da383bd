package queue

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsd/wire"
)

// TestSpecDeliveryLimits concentrates on one queue with a backoff and limits, so that most receipt handles are valid.
func TestSpecDeliveryLimits(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := newPair(t, rapid.SampledFrom([]string{"a", "a.fifo"}).Draw(t, "name"))
		p.create(t)
		actions := p.actions()
		for _, name := range []string{"delete queue", "send many", "list", "task"} {
			delete(actions, name)
		}
		actions["tag more"], actions["change more"], actions["advance more"] = p.tag, p.changeBatch, p.advance
		t.Repeat(actions)
		p.endRound(t)
	})
}

var settingValues = map[string][]string{
	wire.RetryBackoffTag: {"300ms max=3s", "2s factor=1.5 jitter=0", "100s", "1 sec", "off"},
	wire.SizeLimitTag:    {"1GiB", "2GB", "invalid", "off"},
	wire.DeliveryRateTag: {"1/s", "3/s", "7/3s burst=1", "1/min burst=4", "2500/s burst=2", "off"},
	wire.MaxInFlightTag:  {"1", "2", "5", "off"},

	wire.FairShareTag:        {"deliveries", "deliveries", "consumers"},
	wire.VisibilityChangeTag: {"retry", "heartbeat"},
}

// tag sets or removes a setting.
func (p *pair) tag(t *rapid.T) {
	ref, name := p.queueRef(t), rapid.SampledFrom(slices.Sorted(maps.Keys(settingValues))).Draw(t, "tag")
	if rapid.IntRange(0, 3).Draw(t, "remove") == 3 {
		p.apply(t, &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{name}})
		return
	}
	value := rapid.SampledFrom(settingValues[name]).Draw(t, "value")
	p.apply(t, &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{{Name: name, Value: value}}})
}

// intervene pauses or resumes a queue, or ends its backoffs.
func (p *pair) intervene(t *rapid.T) {
	attribute := wire.Pair{Name: wire.AttrRetryNow, Value: "true"}
	if rapid.IntRange(0, 2).Draw(t, "pause") == 2 {
		attribute = wire.Pair{Name: wire.AttrPaused, Value: rapid.SampledFrom([]string{"false", "1s", "10s"}).Draw(t, "value")}
	}
	p.apply(t, &wire.SetQueueAttributesRequest{QueueRef: p.queueRef(t), Attributes: wire.Pairs{attribute}})
}
