package queue

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// fanOutCluster has a topic on shard 0 and queues on shards 0 and 1. A split moves the queue "moves" from shard 0 to shard 2.
type fanOutCluster struct {
	t       rapid.TB
	shards  [4]*Machine
	stores  [4]*memoryStore
	entries uint64
	format  byte
	now     wire.Time
	want    map[string][]string // the bodies that each queue must get, in order
}

var (
	fanOutQueues = map[string]uint32{"own": 0, "moves": 0, "other": 1, "dead": 1, "near": 1, "far": 1} // each queue's first shard
	fanOutTopic  = wire.TopicRef{Name: "news"}
)

func newFanOutCluster(t rapid.TB) *fanOutCluster { return newFanOutClusterIn(t, newestFormat) }

func newFanOutClusterIn(t rapid.TB, format byte) *fanOutCluster {
	c := &fanOutCluster{t: t, format: format, now: 1000, want: map[string][]string{}}
	for shard := range uint32(len(c.shards)) {
		c.stores[shard] = newMemoryStore()
		c.open(shard)
	}
	c.apply(0, &wire.CreateTopicRequest{Name: fanOutTopic.Name})
	for _, name := range []string{"own", "moves", "other", "dead"} {
		c.apply(fanOutQueues[name], &wire.CreateQueueRequest{QueueName: name})
	}
	return c
}

func (c *fanOutCluster) config(shard uint32) Config {
	return Config{
		Account: wire.DefaultAccount, Region: "r", Shard: shard, ShardOf: func(name string) uint32 { return fanOutQueues[name] },
		NextShard: func(name string, shard uint32) uint32 {
			if name == "moves" && shard == 0 {
				return 2
			}
			if name == "far" && (shard == 1 || shard == 2) {
				return shard + 1
			}
			return math.MaxUint32
		},
	}
}

func (c *fanOutCluster) open(shard uint32) {
	var err error
	if c.shards[shard], err = Open(c.stores[shard], c.config(shard)); err != nil {
		c.t.Fatal(err)
	}
}

// try applies a command as a replica does, after a round trip through its encoding.
func (c *fanOutCluster) try(shard uint32, cmd wire.Request) Result {
	m, stamp := c.shards[shard], Stamp{Time: c.now, Limits: DefaultLimits(), Format: c.format}
	c.entries++
	binary.BigEndian.PutUint64(stamp.Seed[:], c.entries)
	decoded, err := DecodeCommand(AppendCommand(nil, cmd))
	if err != nil {
		c.t.Fatal(err)
	}
	m.Begin(stamp)
	result := m.Apply(decoded, true)
	if m.Flush(); m.Err() != nil {
		c.t.Fatal(m.Err())
	}
	checkSizeBounds(c.t, m, true)
	return result
}

func (c *fanOutCluster) apply(shard uint32, cmd wire.Request) wire.Response {
	result := c.try(shard, cmd)
	if result.Err != nil {
		c.t.Fatalf("%s: %v", cmd.Action(), result.Err)
	}
	return result.Response
}

func subscriptionOf(queueName string, attributes ...wire.Pair) *wire.SubscribeRequest {
	return &wire.SubscribeRequest{
		TopicRef: fanOutTopic, Endpoint: wire.QueueARN("r", wire.DefaultAccount, queueName),
		SubscriptionChange: wire.SubscriptionChange{Attributes: attributes},
	}
}

func (c *fanOutCluster) subscribe(queueName string, attributes ...wire.Pair) (id string) {
	return c.apply(0, subscriptionOf(queueName, attributes...)).(*wire.SubscribeResponse).ID
}

func publishOf(bodies ...string) *wire.PublishRequest {
	req := &wire.PublishRequest{TopicRef: fanOutTopic, Entries: make([]wire.PublishEntry, len(bodies))}
	for i, body := range bodies {
		req.Entries[i].MessageBody = body
	}
	return req
}

// transfer sends the oldest copies of an outbox. Without settle, the response is lost.
func (c *fanOutCluster) transfer(to uint32, maxBytes int, settle bool) {
	got := c.apply(TargetShard(to), c.shards[0].NextTransfers(to, maxBytes)).(*AcceptResponse)
	if settle {
		c.apply(0, &SettleCommand{To: to, First: got.First, Outcomes: got.Outcomes})
	}
}

func (c *fanOutCluster) drain() {
	for c.shards[0].Transfers() > 0 {
		c.transfer(c.shards[0].TransferTargets()[0], 1<<20, true)
	}
}

// splitStep takes the next step of the migration of "moves".
func (c *fanOutCluster) splitStep() {
	switch parent := c.shards[0]; {
	case parent.split.migrateBelow == 0:
		c.apply(0, &SplitCommand{Shards: 3, Migrate: true})
		c.apply(0, &CopyCommand{QueueName: "moves"})
	case parent.CanFreeze():
		c.apply(0, &FreezeCommand{})
	case parent.Copying() != "":
		chunk, to := parent.NextChunk(c.shards[2].split.arriving.after, 1<<20)
		if c.shards[to].split.ingested == chunk.Number {
			c.apply(0, &CutoverCommand{Number: chunk.Number})
		} else {
			c.apply(to, chunk)
		}
	}
}

// checkBackup verifies that a backup contains every published copy, whether delivered or pending.
func (c *fanOutCluster) checkBackup() {
	var views []*Machine
	for shard, m := range c.shards {
		view, err := OpenForBackup(c.stores[shard], m.config)
		if views = append(views, view); err != nil || m.Check() != nil {
			c.t.Fatal(err, m.Check())
		}
	}
	backup, err := NewBackup(views)
	if err != nil {
		c.t.Fatal(err)
	}
	got := map[string][]string{}
	add := func(m *BackupMessage) bool {
		got[m.Queue] = append(got[m.Queue], m.Body)
		return true
	}
	for _, view := range views {
		view.BackupQueues(func(q BackupQueue) { backup.Queue(view, q.Name, add) })
	}
	backup.InTransfer(func(m *BackupMessage) { add(m) })
	if fmt.Sprint(got) != fmt.Sprint(c.want) {
		c.t.Fatalf("the queues hold %v, want %v", got, c.want)
	}
}

func TestFanOutExactlyOnceInOrder(t *testing.T) {
	skipIfShort(t)
	rapid.Check(t, func(t *rapid.T) {
		c, ids, published := newFanOutCluster(t), map[string]string{}, 0
		redrive := wire.Pair{Name: wire.AttrRedrivePolicy, Value: `{"deadLetterTargetArn":"arn:aws:sqs:r:000000000000:dead"}`}
		t.Repeat(map[string]func(*rapid.T){
			"toggle a subscription": func(t *rapid.T) {
				name := rapid.SampledFrom([]string{"own", "moves", "other", "missing"}).Draw(t, "queue")
				if id, subscribed := ids[name]; subscribed {
					c.apply(0, &wire.UnsubscribeRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: fanOutTopic, ID: id}})
					delete(ids, name)
				} else {
					ids[name] = c.subscribe(name, redrive)
				}
			},
			"publish": func(*rapid.T) {
				published++
				bodies := []string{fmt.Sprint(published, "a"), fmt.Sprint(published, "b")}
				c.apply(0, publishOf(bodies...))
				for name := range ids {
					name = strings.Replace(name, "missing", "dead", 1)
					c.want[name] = append(c.want[name], bodies...)
				}
			},
			"transfer": func(t *rapid.T) {
				if targets := c.shards[0].TransferTargets(); len(targets) > 0 {
					c.transfer(rapid.SampledFrom(targets).Draw(t, "outbox"), rapid.IntRange(1, 1500).Draw(t, "bytes"), rapid.Bool().Draw(t, "settle"))
				}
			},
			"reroute": func(*rapid.T) { c.apply(0, &RerouteCommand{Settled: c.shards[0].SplitDone()}) },
			"split":   func(*rapid.T) { c.splitStep() },
			"restart": func(t *rapid.T) { c.open(rapid.Uint32Range(0, 2).Draw(t, "shard")) },
			"":        func(*rapid.T) { c.checkBackup() },
		})
		for c.shards[0].Copying() != "" {
			c.splitStep()
		}
		c.apply(0, &wire.DeleteTopicRequest{TopicRef: fanOutTopic})
		c.drain()
		c.checkBackup()
	})
}

func TestPublishWithStaleFiltersHasNoEffect(t *testing.T) {
	c := newFanOutCluster(t)
	c.subscribe("own", wire.Pair{Name: wire.AttrFilterPolicy, Value: `{"k":["v"]}`})
	c.subscribe("other")
	req := publishOf("rejected by the filter", "accepted")
	filters, isStale := c.apply(0, req).(*wire.FiltersResponse)
	if counters, _ := c.shards[0].FanOut(); !isStale || len(filters.Filters) != 1 || counters != (FanOut{}) {
		t.Fatalf("got %+v and %+v, want one filter and no effect", filters, counters)
	}
	req.Filters, req.Entries[0].Excluded = filters.Digest, []uint32{0}
	c.apply(0, req)
	c.drain()
	c.want = map[string][]string{"own": {"accepted"}, "other": {"rejected by the filter", "accepted"}}
	c.checkBackup()
}

func TestOutboxSharesMessageRecord(t *testing.T) {
	c, body := newFanOutCluster(t), strings.Repeat("x", 10_000)
	for i := range 20 {
		c.subscribe(fmt.Sprint("queue", i))
	}
	c.apply(0, publishOf(body))
	copies := 0
	c.stores[0].values.Scan(func(_, value string) bool {
		copies += strings.Count(value, body)
		return true
	})
	if copies != 1 {
		t.Errorf("the store has %d copies for 20 subscriptions, want 1", copies)
	}
}

func TestSubscriptionsAreLimited(t *testing.T) {
	c := newFanOutCluster(t)
	for i := range wire.MaxSubscriptions {
		c.subscribe(fmt.Sprint("queue", i))
	}
	if err := c.try(0, subscriptionOf("own")).Err; err == nil || err.Code != wire.SubscriptionLimitExceeded {
		t.Errorf("got %v, want SubscriptionLimitExceeded", err)
	}
}

func TestRepairReportsLostSubscriptionsAndCopies(t *testing.T) {
	c := newFanOutCluster(t)
	lost, _ := c.subscribe("own"), c.subscribe("moves")
	c.apply(0, publishOf("lost with the entry that holds it"))
	topic, _ := c.shards[0].topics.Get(fanOutTopic.Name)
	c.stores[0].Delete(subscriptionKey(nil, topic.keyspace, lost))
	c.stores[0].SingleDelete(keys.ForOutboxEntry(nil, copyLane, 1))

	got, err := Repair(c.stores[0], c.config(0), func() {})
	if want := []Corruption{{Lost: 2}, {Queue: "~news", Subscriptions: 1}}; err != nil || !slices.Equal(got, want) {
		t.Fatalf("got %+v, %v; want %+v", got, err, want)
	}
	c.open(0)
	c.apply(0, publishOf("later"))
	c.drain()
	c.want = map[string][]string{"moves": {"later"}}
	c.checkBackup()
}

func TestTopicCountersSurviveRestart(t *testing.T) {
	c := newFanOutCluster(t)
	c.subscribe("own")
	c.subscribe("missing")
	c.subscribe("also-missing", wire.Pair{Name: wire.AttrRedrivePolicy, Value: `{"deadLetterTargetArn":"arn:aws:sqs:r:000000000000:dead"}`})
	c.apply(0, publishOf("a", "b"))
	c.drain()
	c.open(0)
	want := FanOut{Published: 2, Delivered: 4, DeadLettered: 2, Dropped: 2}
	if got := c.shards[0].TopicStatuses("", 1)[0].FanOut; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// A repair's replay can reject the freeze that precedes a cutover.
func TestCutoverWithoutFreezeStopsTimers(t *testing.T) {
	c := newFanOutCluster(t)
	c.apply(0, &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "moves"}, NewMessage: wire.NewMessage{MessageBody: "m"}})
	c.splitStep()
	c.apply(0, &CutoverCommand{Number: c.shards[0].split.migration})
	if due, found := c.shards[0].NextDue(); found {
		t.Errorf("a timer is due at %d", due)
	}
}

func TestFrozenQueueWithAnOverdueTimerIsNotCorrupt(t *testing.T) {
	c, q := newFanOutCluster(t), wire.QueueRef{Name: "moves"}
	c.apply(0, &wire.SendMessageRequest{QueueRef: q, NewMessage: wire.NewMessage{MessageBody: "m", DelaySeconds: wire.Int(5)}})
	c.splitStep()
	c.apply(0, &CutoverCommand{Number: c.shards[0].split.migration})
	c.now += 10 * second
	c.apply(0, &TickCommand{})
	if corrupt, err := Examine(c.shards[0].store.Store, c.shards[0].config); len(corrupt) > 0 || err != nil {
		t.Errorf("corrupt queues %v, error %v", corrupt, err)
	}
}
