package replica

import (
	"bytes"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

func TestPreparedSendIsEncodedOnce(t *testing.T) {
	s := &newWorld(t, 1).replicas[0].service
	one := sendTo("q", "m")
	one.Attempt = wire.Attempt{Call: 7, Number: 1}
	batch := &wire.SendMessageBatchRequest{QueueRef: one.QueueRef}
	batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{ID: "a", NewMessage: one.NewMessage})
	for _, req := range []wire.Request{one, batch} {
		c := &Call{Request: req}
		c.Prepare()
		early := c.prepared
		got, want := s.encode(c), s.encode(&Call{Request: req})
		if reused := &got[0] == &early[0]; !bytes.Equal(got, want) || !reused {
			t.Errorf("%s: got %x, want %x; reused: %v", req.Action(), got, want, reused)
		}
	}
}

// openNonMember adds a node that has no replica of the shard, and that has already forwarded a request.
func (w *world) openNonMember() *Replica {
	c := w.replicas[0].cfg
	c.Node, c.Join, c.Format = topology.NodeID(len(w.replicas)+1), true, codec.NewestFormat
	outside := w.open(c)
	submit(outside, &wire.CreateQueueRequest{QueueName: "q"})
	w.run(agreeTime)
	return outside
}

// needsNewestFormat returns a request that is forwarded, and that the previous release could not apply.
func needsNewestFormat() wire.Request {
	return &queue.IngestCommand{Last: true, Catalog: string([]byte{byte(codec.NewestFormat)})}
}

func TestRequestOfNewerFormatIsNotForwarded(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = codec.ServedFormat })
	outside := w.openNonMember()
	w.lose = func(p packet) bool {
		if frameKind(p.frame[1]) == frameForward {
			t.Errorf("node %d has forwarded the request", p.from)
		}
		return false
	}
	for _, r := range []*Replica{w.replicas[1], outside} {
		call := submit(r, needsNewestFormat())
		if w.run(r.cfg.CallTimeout / 2); call.res.Err.Reason() != wire.ReasonNeedsUpgrade {
			t.Errorf("node %d: got %+v", r.cfg.Node, call.res)
		}
	}
}

func TestSenderIsTheUserOnceTheFormatAllowsIt(t *testing.T) {
	for format, want := range map[codec.Format]string{codec.FormatUserIDs - 1: "AKIASHOP", codec.FormatUserIDs: "shop"} {
		w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = format })
		submit(w.replicas[0], &wire.CreateQueueRequest{QueueName: "q"})
		w.run(agreeTime)

		for _, r := range w.replicas {
			send := sendTo("q", "m")
			send.Caller = wire.Caller{Identity: "AKIASHOP", UserID: "shop"}
			submit(r, send)
			w.run(agreeTime)

			receive := submit(r, &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: "q"}, VisibilityTimeout: wire.Int(3600)})
			w.run(agreeTime)
			got, _ := receive.res.Response.(*wire.ReceiveMessageResponse)
			if got == nil || len(got.Messages) != 1 {
				t.Fatalf("format %d, node %d: got %+v", format, r.cfg.Node, receive.res)
			}
			if sender, _ := got.Messages[0].Attributes.Get("SenderId"); sender != want {
				t.Errorf("format %d, node %d: got the sender %q, want %q", format, r.cfg.Node, sender, want)
			}
		}
	}
}

func TestSendWaitsForALeaderThatAppliesTheUpgradeLast(t *testing.T) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = codec.FormatUserIDs - 1 })
	follower := w.replicas[1]
	w.do(follower, &wire.CreateQueueRequest{QueueName: "q"})
	w.run(agreeTime)

	follower.applied.Format++ // as if it had applied the upgrade first
	send := sendTo("q", "m")
	send.Caller = wire.Caller{Identity: "AKIASHOP", UserID: "shop"}
	call := submit(follower, send)
	w.settle()
	if call.ended {
		t.Fatalf("got %+v before the leader's upgrade", call.res)
	}

	follower.applied.Format--
	w.upgrade(1, 2, 3)
	if w.run(agreeTime); !call.ended || call.res.Err != nil {
		t.Errorf("got %+v", call.res)
	}
}

func TestNonMemberLearnsOfUpgradeBeforeItRejectsRequest(t *testing.T) {
	w := newWorld(t, 3)
	outside := w.openNonMember()
	outside.leaderFormat = codec.ServedFormat
	call := submit(outside, &queue.RequireFormatCommand{Format: codec.NewestFormat})
	if w.run(outside.cfg.CallTimeout / 2); !call.ended || call.res.Err != nil {
		t.Errorf("got %+v", call.res)
	}
}

func TestSubscribeRecordsItsPrincipalOnlyInAFormatThatHasIt(t *testing.T) {
	const shop = "arn:aws:iam::000000000000:user/shop"
	for format, want := range map[codec.Format]string{codec.Format9: "", codec.Format10: shop} {
		w := newConfiguredWorld(t, 3, func(c *Config) { c.Format = format })
		topic := wire.TopicRef{Name: "news"}
		w.do(w.replicas[1], &wire.CreateTopicRequest{Name: topic.Name})
		call := submit(w.replicas[1], &wire.SubscribeRequest{TopicRef: topic, Endpoint: "arn:aws:sqs:r:000000000000:q", Principal: shop})
		w.run(agreeTime)
		subscribed, ok := call.res.Response.(*wire.SubscribeResponse)
		if !ok {
			t.Fatalf("format %d: got %+v", format, call.res)
		}

		call = submit(w.replicas[1], &wire.GetSubscriptionAttributesRequest{
			SubscriptionRef: wire.SubscriptionRef{TopicRef: topic, ID: subscribed.ID},
		})
		w.run(agreeTime)
		if got, _ := call.res.Response.(*wire.PairsResponse).Pairs.Get(wire.AttrPrincipal); got != want {
			t.Errorf("format %d: got the principal %q, want %q", format, got, want)
		}
	}
}
