package console

import (
	"cmp"
	"context"
	"maps"
	"sync"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/wire"
)

// maxQueues bounds the queues that are listed, and maxTrends the queues and the topics that have trends.
const (
	maxQueues = 100_000
	maxTrends = 10_000
)

// watch tracks the counts of all queues and topics, now and in the last minutes.
type watch struct {
	catalog Catalog
	queues  listing[replica.QueueStatus] // sorted by name
	topics  listing[queue.TopicStatus]   // sorted by name
	sampled map[topology.ShardID]uint64  // the shards' applied indexes at the latest complete sample; only run uses it

	mu     sync.Mutex
	now    uint32 // number of the latest sample
	trends map[wire.Resource]trend
}

func newWatch(catalog Catalog) *watch {
	w := &watch{catalog: catalog}
	w.queues.fetch = func(ctx context.Context) ([]replica.QueueStatus, int, error) {
		all, err := catalog.Queues(ctx, maxQueues, false)
		return all, len(all), err
	}
	w.topics.fetch = func(ctx context.Context) ([]queue.TopicStatus, int, error) {
		all, err := catalog.Topics(ctx)
		items := len(all)
		for i := range all {
			items += len(all[i].Subscriptions)
		}
		return all, items, err
	}
	return w
}

// run takes samples until ctx ends.
func (w *watch) run(ctx context.Context) {
	w.sample(ctx)
	for task.Pause(ctx, goroutine.Runtime{}, sampleEvery) {
		w.sample(ctx)
	}
}

// sample adds the current counts to the trends. A trend omits repeated samples, so nothing is listed unless a shard has applied an entry
// since the previous sample.
func (w *watch) sample(ctx context.Context) {
	totals, err := w.catalog.Totals(ctx)
	applied := map[topology.ShardID]uint64{}
	hasTopics := false
	for _, t := range totals {
		applied[t.Shard] = t.Applied
		hasTopics = hasTopics || t.Topics > 0
	}

	changed := err != nil || !maps.Equal(applied, w.sampled)
	var current map[wire.Resource]counts
	if changed {
		if current, err = w.measure(ctx, hasTopics); err != nil {
			applied = nil
		}
	}

	w.sampled = applied
	if err != nil && !isPartial(err) {
		return // the trends pause meanwhile
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.now++
	if changed {
		w.record(current)
	}
}

func (w *watch) measure(ctx context.Context, hasTopics bool) (map[wire.Resource]counts, error) {
	queues, err := w.catalog.Queues(ctx, maxTrends, false)
	current := make(map[wire.Resource]counts, len(queues))
	for i := range queues {
		current[wire.Queue(queues[i].Name)] = queueCounts(&queues[i])
	}
	if !hasTopics {
		return current, err
	}

	topics, topicsErr := w.catalog.Topics(ctx)
	for _, t := range topics[:min(len(topics), maxTrends)] {
		current[wire.Topic(t.Name)] = topicCounts(t.FanOut)
	}
	return current, cmp.Or(err, topicsErr)
}

// record extends the trends of some resources, and drops all others.
func (w *watch) record(current map[wire.Resource]counts) {
	kept := make(map[wire.Resource]trend, len(current))
	for r, c := range current {
		t := w.trends[r]
		t.add(sample{w.now, c})
		kept[r] = t
	}
	w.trends = kept
}

// changed makes the next page reflect a change that was made in this console.
func (w *watch) changed() {
	w.queues.invalidate()
	w.topics.invalidate()
}

// oldest returns the send time of each queue's oldest message, or 0 if the queue is empty or the time is unavailable.
func (w *watch) oldest(queues []*replica.QueueStatus) []wire.Time {
	names := make([]string, len(queues))
	for i, q := range queues {
		names[i] = q.Name
	}
	sent, _ := w.catalog.Oldest(context.Background(), names) // it has its own short timeout
	return sent
}

// trend returns the samples of a queue or topic.
func (w *watch) trend(r wire.Resource) []sample {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.trends[r].all(w.now)
}
