package console

import (
	"context"
	"testing"

	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// oneQueue is a cluster with one shard, topic and queue. Each applied entry publishes a message, which the queue gets.
type oneQueue struct {
	Catalog
	applied, listings int
}

func (c *oneQueue) Totals(context.Context) ([]host.Total, error) {
	return []host.Total{{Status: replica.Status{Applied: uint64(c.applied), Topics: 1}}}, nil
}

func (c *oneQueue) Queues(context.Context, int, bool) ([]replica.QueueStatus, error) {
	c.listings++
	return []replica.QueueStatus{{Status: queue.Status{Name: "jobs", Visible: c.applied}}}, nil
}

func (c *oneQueue) Topics(context.Context) ([]queue.TopicStatus, error) {
	return []queue.TopicStatus{{Name: "jobs", FanOut: queue.FanOut{Published: uint64(c.applied)}}}, nil
}

func TestTrendReportsTopicPublishRate(t *testing.T) {
	cluster := &oneQueue{}
	w := newWatch(cluster)
	for _, cluster.applied = range []int{10, 20, 30} {
		w.sample(t.Context())
	}
	if got := topicPublished.latestRate(w.trend(wire.Topic("jobs"))); got != 2 {
		t.Errorf("%v published per second, want 2", got)
	}
}

func TestTrendsContinueWithoutListingIdleQueues(t *testing.T) {
	cluster := &oneQueue{}
	w := newWatch(cluster)
	want := []int{1, 1, 1, 2, 2}
	for _, cluster.applied = range want {
		w.sample(t.Context())
	}
	got := w.trend(wire.Queue("jobs"))
	if len(got) != len(want) || cluster.listings != 2 {
		t.Fatalf("%d samples after %d listings, want %d after 2", len(got), cluster.listings, len(want))
	}
	for i, s := range got {
		if int(s.of[queueVisible]) != want[i] {
			t.Errorf("sample %d has %d messages, want %d", i, s.of[queueVisible], want[i])
		}
	}
}
