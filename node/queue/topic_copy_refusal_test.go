package queue

import (
	"slices"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func deadLettersTo(name string) wire.Pair {
	return wire.Pair{Name: wire.AttrRedrivePolicy, Value: `{"deadLetterTargetArn":"arn:aws:sqs:r:000000000000:` + name + `"}`}
}

// copiesOf restarts the topic's shard, and returns the counts of a queue's subscription.
func (c *fanOutCluster) copiesOf(queueName string) Copies {
	if err := c.shards[0].Check(); err != nil {
		c.t.Fatal(err)
	}
	c.open(0)
	all := c.shards[0].TopicStatuses("", 1)[0].Subscriptions
	return all[slices.IndexFunc(all, func(s SubscriptionStatus) bool { return s.Queue == queueName })].Copies
}

func TestSubscriptionCountsEachCopyOnce(t *testing.T) {
	c := newFanOutCluster(t)
	c.subscribe("own")
	c.subscribe("other", wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"k":["v"]}`})
	c.subscribe("moves", wire.Pair{Name: wire.AttrRawDelivery, Value: "true"})
	c.subscribe("drops")
	c.subscribe("keeps", deadLettersTo("own"))
	c.subscribe("loses", deadLettersTo("missing"))
	req := publishOf("m")
	req.Filters = c.apply(0, req).(*wire.FiltersResponse).Digest
	req.Entries[0].Excluded, req.Entries[0].EnvelopeOnly = []uint32{0}, true
	c.apply(0, req)
	c.drain()
	for name, want := range map[string]Copies{
		"own":   {Delivered: 1},
		"other": {Filtered: 1},
		"moves": {Delivered: 1},
		"drops": {Dropped: 1, RefusedAt: c.now, Refusal: NoQueue, DroppedAt: c.now, DropCause: NoQueue},
		"keeps": {DeadLettered: 1, RefusedAt: c.now, Refusal: NoQueue},
		"loses": {Dropped: 1, RefusedAt: c.now, Refusal: NoQueue, DroppedAt: c.now, DropCause: NoQueue, DroppedAsDeadLetter: true},
	} {
		if got := c.copiesOf(name); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestCopyCountersPersistUntilUnsubscribe(t *testing.T) {
	c := newFanOutCluster(t)
	ref := wire.SubscriptionRef{TopicRef: fanOutTopic, ID: c.subscribe("own")}
	c.apply(0, publishOf("m"))
	c.drain()
	change := wire.SubscriptionChange{Attributes: wire.Pairs{deadLettersTo("dead")}}
	c.apply(0, &wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: change})
	for _, name := range []string{"a", "b", "c", "d"} {
		c.subscribe(name)
	}
	if got := c.copiesOf("own"); got.Delivered != 1 {
		t.Errorf("after changes: got %+v, want 1 delivered", got)
	}
	c.apply(0, &wire.UnsubscribeRequest{SubscriptionRef: ref})
	c.subscribe("own")
	if got := c.copiesOf("own"); got != (Copies{}) {
		t.Errorf("a new subscription has the counts %+v", got)
	}
}

func TestMaximumMessageSizeDoesNotLimitCopies(t *testing.T) {
	c := newFanOutCluster(t)
	c.apply(0, &wire.SetQueueAttributesRequest{
		QueueRef: wire.QueueRef{Name: "own"}, Attributes: wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "1024"}},
	})
	c.subscribe("own")
	c.subscribe("missing", deadLettersTo("own"))
	body := strings.Repeat("x", 4096)
	c.apply(0, publishOf(body))
	c.drain()
	c.want = map[string][]string{"own": {body, body}}
	c.checkBackup()
}

func TestFormat9RefusesCopyAboveMaximumMessageSizeWithoutItsSubject(t *testing.T) {
	c := newFanOutClusterIn(t, byte(codec.Format9))
	c.apply(0, &wire.CreateQueueRequest{QueueName: "small", Attributes: wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "1024"}}})
	c.subscribe("small")
	req := publishOf(strings.Repeat("x", 1024), strings.Repeat("x", 1025))
	req.Entries[0].MessageAttributes = wire.MessageAttributes{{Name: "AWS.Subject", DataType: "String", StringValue: "news"}}
	c.apply(0, req)
	c.drain()
	if got := c.copiesOf("small"); got.Delivered != 1 || got.Dropped != 1 || got.DropCause != TooLarge {
		t.Errorf("got %+v, want one copy delivered and one too large", got)
	}
}

func TestRedriveReturnsDeadLetterOnlyToPermittedSubscriber(t *testing.T) {
	for permitted, holder := range map[string]string{"": "late", "a late": "late", "a": "own"} {
		c := newFanOutCluster(t)
		c.subscribe("late", deadLettersTo("own"))
		c.apply(0, publishOf("m"))
		c.drain()
		c.apply(0, &wire.CreateQueueRequest{QueueName: "late"})
		c.apply(0, &wire.StartMessageMoveTaskRequest{Source: "own", Permitted: strings.Fields(permitted)})
		c.open(0)
		c.now += second
		c.apply(0, &TickCommand{})
		c.want = map[string][]string{holder: {"m"}}
		c.checkBackup()
	}
}

// An import can bring such a dead letter to a shard that still has replicas of release 0.3.0.
func TestRedriveToStandardQueueKeepsGroupIDOnlyInFormat4(t *testing.T) {
	for format, wantGroup := range map[codec.Format]string{codec.Format4: "g", codec.Format5: ""} {
		c := newFanOutCluster(t)
		m := c.shards[0]
		m.Begin(Stamp{Time: c.now, Limits: DefaultLimits(), Format: byte(format)})
		letter := message{header: header{group: "g"}, dedup: "d", body: "m"}
		m.Apply(&AcceptCommand{From: 1, Transfers: []Transfer{{Source: "dead.fifo", Target: "own", Reason: Redrive, record: letter}}}, true)
		m.Flush()
		q, _ := m.names.Get("own")
		got := m.readMessage(q, q.next-1)
		if got.body != "m" || got.group != wantGroup {
			t.Errorf("format %d: stored %+v, want the group %q", format, got, wantGroup)
		}
		if saved := got.toBackup("own", 0, 0, c.now); saved.Group != "" || saved.DeduplicationID != "" {
			t.Errorf("format %d: the backup has %+v, which a standard queue cannot import", format, saved)
		}
	}
}
