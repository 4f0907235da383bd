package node

import (
	"bytes"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func extensionRequests() []wire.Request {
	return []wire.Request{
		&wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: "1m"}}},
		&wire.TagQueueRequest{QueueRef: refTo("q"), Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "1s"}}},
	}
}

// openNonMember adds a node that has no replica of the shard, and that has already forwarded a request.
func (w *world) openNonMember() *Replica {
	c := w.replicas[0].cfg
	c.Node, c.Join, c.Format = NodeID(len(w.replicas)+1), true, NewestFormat
	outside := w.open(c)
	submit(outside, &wire.CreateQueueRequest{QueueName: "q"})
	w.run(agreeTime)
	return outside
}

// A leader of an older release would store the attribute or tag as it is, so its replicas would diverge from those of this release.
func TestNonMemberDoesNotForwardExtensionsToOlderFormat(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = codec.Format5 })
	outside := w.openNonMember()
	w.lose = func(p packet) bool {
		if p.from == outside.cfg.Node && bytes.Contains(p.frame, []byte("sqsd:")) {
			t.Error("the request was forwarded")
		}
		return false
	}
	for _, req := range extensionRequests() {
		call := submit(outside, req)
		if w.run(outside.cfg.CallTimeout / 2); call.res.Err.Reason() != wire.ReasonNeedsUpgrade {
			t.Errorf("%s: got %+v", req.Action(), call.res)
		}
	}
}

func TestNonMemberLearnsOfUpgradeBeforeItRejectsExtensions(t *testing.T) {
	for _, req := range extensionRequests() {
		w := newWorld(t, 3)
		outside := w.openNonMember()
		outside.leaderFormat = codec.Format5
		call := submit(outside, req)
		if w.run(outside.cfg.CallTimeout / 2); !call.ended || call.res.Err != nil {
			t.Errorf("%s: got %+v", req.Action(), call.res)
		}
	}
}

// A leader of an older release cannot decode a mode, and a node outside the shard may have missed the upgrade.
func TestNonMemberForwardsVisibilityModeOnlySinceFormat6(t *testing.T) {
	for format, want := range map[Format]bool{codec.Format5: false, codec.Format6: true} {
		w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = format })
		outside, forwarded := w.openNonMember(), false
		outside.leaderFormat = codec.Format5
		w.lose = func(p packet) bool {
			forwarded = forwarded || bytes.Contains(p.frame, []byte(wire.VisibilityRelease))
			return false
		}
		call := submit(outside, &wire.ChangeMessageVisibilityBatchRequest{QueueRef: refTo("q"), Mode: wire.VisibilityRelease})
		if w.run(3 * outside.cfg.Tick); !call.ended || call.res.Err != nil || forwarded != want {
			t.Errorf("format %d: got %+v; the mode was forwarded: %t", format, call.res, forwarded)
		}
	}
}
