package queue

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// chainCluster has the sources of all transfers on shard 0. The queue "far" has migrated from shard 1 through 2 to 3, and "near" stays
// on shard 1.
type chainCluster struct {
	*fanOutCluster
	sent int
}

func newChainCluster(t rapid.TB) *chainCluster {
	c := &chainCluster{fanOutCluster: newFanOutCluster(t)}
	c.apply(1, &wire.CreateQueueRequest{QueueName: "near"})
	c.apply(1, &SplitCommand{Shards: 3, Migrate: true})
	c.apply(2, &SplitCommand{Shards: 4, Migrate: true})
	c.apply(3, &wire.CreateQueueRequest{QueueName: "far"})
	c.subscribe("near")
	c.subscribe("far")
	return c
}

// body returns the next body, which some queues must get.
func (c *chainCluster) body(queues ...string) string {
	c.sent++
	for _, name := range queues {
		c.want[name] = append(c.want[name], fmt.Sprint(c.sent))
	}
	return fmt.Sprint(c.sent)
}

func (c *chainCluster) publish() { c.apply(0, publishOf(c.body("near", "far"))) }

func (c *chainCluster) deadLetter() { c.deadLetterFrom("own") }

func (c *chainCluster) deadLetterFrom(source string) {
	own, policy := wire.QueueRef{Name: source}, `{"deadLetterTargetArn":"arn:aws:sqs:r:000000000000:far","maxReceiveCount":1}`
	c.apply(0, &wire.SetQueueAttributesRequest{QueueRef: own, Attributes: wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: policy}}})
	c.apply(0, &wire.SendMessageRequest{QueueRef: own, NewMessage: wire.NewMessage{MessageBody: c.body("far")}})
	for range 2 {
		c.now++
		c.apply(0, &wire.ReceiveMessageRequest{QueueRef: own, VisibilityTimeout: wire.Int(0)})
	}
}

// loseOutboxes repairs the source after the loss of the record that has its settled count and its detours.
func (c *chainCluster) loseOutboxes() {
	c.stores[0].Delete(keys.InShard(nil, keys.Outboxes))
	if _, err := Repair(c.stores[0], c.config(0), func() {}); err != nil {
		c.t.Fatal(err)
	}
	if err := ReconcileTransfers([]Store{c.stores[0], c.stores[1], c.stores[2], c.stores[3]}); err != nil {
		c.t.Fatal(err)
	}
	for shard := range uint32(len(c.shards)) {
		c.open(shard)
	}
}

var chainSources = map[string]func(*chainCluster){"copies": (*chainCluster).publish, "dead letters": (*chainCluster).deadLetter}

func TestRerouteKeepsTransfersExactlyOnceInOrder(t *testing.T) {
	skipIfShort(t)
	for name, send := range chainSources {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			c := newChainCluster(t)
			send(c)
			t.Repeat(map[string]func(*rapid.T){
				"send": func(*rapid.T) { send(c) },
				"transfer": func(t *rapid.T) {
					if targets := c.shards[0].TransferTargets(); len(targets) > 0 {
						c.transfer(rapid.SampledFrom(targets).Draw(t, "outbox"), rapid.IntRange(1, 1500).Draw(t, "bytes"), rapid.Bool().Draw(t, "settle"))
					}
				},
				"reroute": func(t *rapid.T) { c.apply(0, &RerouteCommand{Settled: rapid.Uint32Range(3, 4).Draw(t, "settled")}) },
				"repair":  func(*rapid.T) { c.loseOutboxes() },
				"":        func(*rapid.T) { c.checkBackup() },
			})
			c.drain()
			c.checkBackup()
		}))
	}
}

func TestRerouteStopsUsingOldShardsUnderSustainedTraffic(t *testing.T) {
	for name, send := range chainSources {
		c := newChainCluster(t)
		send(c)
		c.apply(0, &RerouteCommand{Settled: 4})
		for range 3 * maxRelease {
			send(c)
		}
		for round := range 12 {
			send(c)
			for _, to := range c.shards[0].TransferTargets() {
				if round < 2 || TargetShard(to) == 3 { // the old shards forward the first message, and then fail
					c.transfer(to, math.MaxInt, true)
				}
			}
		}
		if got, _ := c.shards[3].Total(); int(got.Visible) != c.sent {
			t.Errorf("%s: %d of %d have arrived", name, got.Visible, c.sent)
		}
		c.checkBackup()
	}
}

func TestRerouteDoesNotHoldTransfersForEarlierSplit(t *testing.T) {
	c := newChainCluster(t)
	c.apply(0, &RerouteCommand{Settled: 4})
	c.publish()
	c.transfer(3|copyLane, math.MaxInt, true)
	c.apply(0, &RerouteCommand{Settled: 5})
	if c.publish(); !slices.Contains(c.shards[0].TransferTargets(), 3|copyLane) {
		t.Error("the copy waits for the backlog of a shard that its queue left long ago")
	}
}

func TestFullOutboxOfOldShardDoesNotBlockPublish(t *testing.T) {
	c := newChainCluster(t)
	c.apply(0, &RerouteCommand{Settled: 4})
	c.publish()
	c.transfer(3|copyLane, math.MaxInt, true)
	c.apply(0, &wire.UnsubscribeRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: fanOutTopic, ID: c.subscribe("near")}})
	if shard, full := c.shards[0].FullOutbox(fanOutTopic.Name, 1); full {
		t.Errorf("the topic waits for shard %d", shard)
	}
}
