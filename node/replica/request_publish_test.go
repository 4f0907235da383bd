package replica

import (
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// newTopicWorld returns a world in which the queue "q" subscribes to the topic "news".
func newTopicWorld(t *testing.T, configure func(*Config)) *world {
	w := newConfiguredWorld(t, 3, configure)
	w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"}, &wire.CreateTopicRequest{Name: "news"})
	w.do(w.leader(), &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "news"}, Endpoint: "arn:aws:sqs:us-east-1:000000000000:q"})
	return w
}

func publishNews() *wire.PublishRequest {
	return &wire.PublishRequest{
		TopicRef: wire.TopicRef{Name: "news"}, Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "x"}}},
	}
}

// isCrossShard selects the frames that carry copies, which a node sends to itself.
func isCrossShard(f packet) bool { return f.from == f.to }

func TestPublishWaitsForItsCopies(t *testing.T) {
	w, visible := newTopicWorld(t, func(*Config) {}), 0
	w.replicas[1].Submit(&Call{Request: publishNews(), Done: func(Result) { visible = w.leader().Queues("", 1)[0].Visible }})
	if w.settle(); visible != 1 {
		t.Errorf("the queue had %d messages at the response, want 1", visible)
	}
}

func TestPublishWaitsForCopyForwardedAcrossTwoSplits(t *testing.T) {
	w, name := newTopicWorld(t, func(*Config) {}), "a"
	for topology.OwnerOf(name, 1, 4) != 3 { // its chain is 0, 1, 3
		name = string(name[0] + 1)
	}
	w.do(w.leader(), &wire.CreateTopicRequest{Name: "far"})
	req := publishNews()
	req.Name, req.Entries = "far", append(req.Entries, req.Entries...)
	w.do(w.leader(), &wire.SubscribeRequest{TopicRef: req.TopicRef, Endpoint: "arn:aws:sqs:us-east-1:000000000000:" + name})
	w.lose = isCrossShard
	c := submit(w.leader(), req)
	w.settle()
	settle := func(shard uint32, number uint64, outcome queue.Outcome) {
		w.do(w.leader(), &queue.SettleCommand{To: queue.Backlog{Shard: shard}.End().To, First: number, Outcomes: []queue.Outcome{outcome}})
	}
	settle(0, 0, queue.Forwarded)
	settle(1, 0, queue.Forwarded)
	if settle(0, 1, queue.Accepted); c.ended {
		t.Fatal("the response did not wait for the copy to shard 3")
	}
	if settle(3, 0, queue.Accepted); !c.ended || c.res.Err != nil {
		t.Errorf("ended %t with %v, want success", c.ended, c.res.Err)
	}
}

func TestPublishWaitsOnceForStalledOutbox(t *testing.T) {
	w := newTopicWorld(t, func(*Config) {})
	w.lose = isCrossShard
	first := submit(w.leader(), publishNews())
	if w.settle(); first.ended {
		t.Fatal("the response did not wait for the copy")
	}
	if w.run(DefaultConfig().CallTimeout / 4); !first.ended || first.res.Err != nil {
		t.Fatalf("ended %t with %v, want success", first.ended, first.res.Err)
	}
	w.do(w.leader(), publishNews())
}

func TestPublishRejectedWhileOutboxIsFull(t *testing.T) {
	w := newTopicWorld(t, func(c *Config) { c.MaxPendingCopies = 1 })
	w.lose = isCrossShard
	submit(w.leader(), publishNews())
	w.settle()
	second := submit(w.leader(), publishNews())
	if w.settle(); second.res.Err == nil || second.res.Err.Code != wire.ServiceUnavailable {
		t.Fatalf("got %v, want ServiceUnavailable", second.res.Err)
	}
	w.lose = func(packet) bool { return false }
	w.run(3 * DefaultConfig().CallTimeout)
	w.do(w.leader(), publishNews())
	if got, want := w.leader().Status().FanOut, (queue.FanOut{Published: 2, Delivered: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPublishRetryIsDeliveredOnce(t *testing.T) {
	w := newTopicWorld(t, func(*Config) {})
	for attempt := range uint8(2) {
		req := publishNews()
		req.Attempt = wire.Attempt{Call: 7, Number: attempt + 1, Via: uint32(attempt) + 1}
		w.do(w.leader(), req)
	}
	if got := w.leader().Queues("", 1)[0].Visible; got != 1 {
		t.Errorf("the queue has %d messages, want 1", got)
	}
}

func TestRejectedCopyIsCountedAndLogged(t *testing.T) {
	w := newTopicWorld(t, func(c *Config) { c.AuthorizeCopy = func(_, _, _ string) bool { return false } })
	w.do(w.leader(), publishNews())
	w.run(DefaultConfig().Tick)
	for _, r := range w.replicas {
		if got, want := r.Status().FanOut, (queue.FanOut{Published: 1, Dropped: 1}); got != want {
			t.Errorf("node %d counts %+v, want %+v", r.cfg.Node, got, want)
		}
	}
	if log := strings.Join(w.warnings, "\n"); !strings.Contains(log, "dropped a message from topic news: queue q") {
		t.Errorf("the warnings are %q", log)
	}
}

// publishUntilRejected returns how many messages the topic has acknowledged, at most 20, and its error.
func (w *world) publishUntilRejected(req func() *wire.PublishRequest) (acknowledged int, err *wire.Error) {
	for ; acknowledged < 20; acknowledged++ {
		var result Result
		w.leader().Submit(&Call{Request: req(), Done: func(r Result) { result = r }})
		w.settle()
		if result.Err != nil {
			return acknowledged, result.Err
		}
	}
	return acknowledged, nil
}

func TestTopicStopsAtTwiceTheLimitOfTheQueueThatStoresItsCopies(t *testing.T) {
	for _, c := range []struct {
		deadLetterQueue, denies string
		wantOwn, wantDead       int
		stoppedBy               string
	}{
		{"", "", 6, 0, "queue mail"},
		{"dead", "", 3, 6, "queue dead"},
		{"missing", "", 6, 0, "queue mail"},
		{"dead", "dead", 6, 0, "queue mail"},
		{"dead", "mail", 0, 6, "queue dead"},
	} {
		w := newConfiguredWorld(t, 3, func(cfg *Config) {
			cfg.MaxQueueBytes = 3
			cfg.AuthorizeCopy = func(_, _, policy string) bool { return policy == "" }
		})
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
		for _, name := range []string{"dead", "mail"} {
			create := &wire.CreateQueueRequest{QueueName: name}
			if name == c.denies {
				create.Attributes = wire.Pairs{{Name: wire.AttrPolicy, Value: "{}"}}
			}
			w.do(w.leader(), create)
		}
		const arn = "arn:aws:sqs:us-east-1:000000000000:"
		subscribe := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "news"}, Endpoint: arn + "mail"}
		if c.deadLetterQueue != "" {
			subscribe.Attributes = wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: `{"deadLetterTargetArn":"` + arn + c.deadLetterQueue + `"}`}}
		}
		w.do(w.leader(), &wire.CreateTopicRequest{Name: "news"}, subscribe)

		acknowledged, err := w.publishUntilRejected(publishNews)
		queues := w.leader().Queues("", 2)
		if dead, own := queues[0].Visible, queues[1].Visible; own != c.wantOwn || dead != c.wantDead || acknowledged != own+dead {
			t.Errorf("%+v: %d messages were acknowledged, %d delivered and %d dead-lettered", c, acknowledged, own, dead)
		}
		if err == nil || !strings.Contains(err.Text, c.stoppedBy+" has reached twice its limit") {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}

func TestSubscriberDoesNotStopTheMessagesThatItFiltersOut(t *testing.T) {
	w := newTopicWorld(t, func(c *Config) { c.MaxQueueBytes = 1 })
	filtered := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "other"}, Endpoint: "arn:aws:sqs:us-east-1:000000000000:q"}
	filtered.Attributes = wire.Pairs{{Name: wire.AttrFilterPolicy, Value: `{"k":["v"]}`}}
	w.do(w.leader(), sendTo("q", "fills the queue"), &wire.CreateTopicRequest{Name: "other"}, filtered)

	var digest uint64
	publish := func(excluded ...uint32) func() *wire.PublishRequest {
		return func() *wire.PublishRequest {
			req := publishNews()
			req.Name = "other"
			req.Filters = digest
			req.Entries[0].Excluded = excluded
			return req
		}
	}
	w.leader().Submit(&Call{Request: publish()(), Done: func(r Result) { digest = r.Response.(*wire.FiltersResponse).Digest }})
	w.settle()

	if _, err := w.publishUntilRejected(publish(0)); err != nil {
		t.Errorf("a message for other subscribers failed with %v", err)
	}
	if _, err := w.publishUntilRejected(publish()); err.Reason() != wire.ReasonSubscriberLimit {
		t.Errorf("a message for the full queue got %v", err)
	}
}

// The target's checkpoint may truncate the only other record of the transfer's number.
func TestSingleNodeSavesATransferBeforeSendingIt(t *testing.T) {
	w, req, name := newConfiguredWorld(t, 1, func(c *Config) { c.Shards = 2 }), publishNews(), "a"
	for topology.ShardOf(name, 2) != 1 {
		name = string(name[0] + 1)
	}
	for req.Name = "a"; topology.ShardOf(req.Resource().Key(), 2) != 0; {
		req.Name = string(req.Name[0] + 1)
	}
	w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	r := w.leader()
	w.do(r, &wire.CreateTopicRequest{Name: req.Name})
	w.do(r, &wire.SubscribeRequest{TopicRef: req.TopicRef, Endpoint: "arn:aws:sqs:us-east-1:000000000000:" + name})
	w.lose = isCrossShard
	submit(r, req)
	if w.settle(); len(r.service.transfers) != 1 || r.state.Dirty() {
		t.Errorf("%d transfers are in flight, and unsaved is %t; want 1 and false", len(r.service.transfers), r.state.Dirty())
	}
}
