package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/wire"
)

// oldMessage returns a cluster in which a queue of shard 0 has a message that is older than the retention period of a queue of shard 1.
func oldMessage(t *testing.T, suffix string) (c *testCluster, source, target string) {
	c = newTestCluster(t, 2)
	source = nameIn(0, "source%d"+suffix)
	target = nameIn(1, "target%d"+suffix)

	c.now = c.now.Add(-10 * day)
	c.fill(source, 0, pairs(wire.AttrMessageRetentionPeriod, "1209600")...)
	c.fill(target, 0)
	c.sendTo(source, "old")

	c.now = time.Now()
	return c, source, target
}

// sendTo always uses the same deduplication ID in a FIFO queue.
func (c *testCluster) sendTo(name, body string) {
	m := wire.NewMessage{MessageBody: body}
	if wire.IsFIFO(name) {
		m.MessageGroupID = "g"
		m.MessageDeduplicationID = "d"
	}
	c.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: m})
}

func (c *testCluster) startRedrive(source, target string) {
	c.do(&wire.StartMessageMoveTaskRequest{Source: source, DestinationARN: wire.QueueARN("r", wire.DefaultAccount, target)})
	c.now = c.now.Add(time.Second)
	c.do(&wire.ListQueueTagsRequest{QueueRef: wire.QueueRef{Name: source}}) // any entry runs the task
}

func (c *testCluster) startDeadLetter(source, target string) {
	ref := wire.QueueRef{Name: source}
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, wire.QueueARN("r", wire.DefaultAccount, target))
	c.do(&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: pairs(wire.AttrRedrivePolicy, policy)})
	c.do(&wire.ReceiveMessageRequest{QueueRef: ref})

	c.now = c.now.Add(time.Minute)
	c.do(&wire.ReceiveMessageRequest{QueueRef: ref})
}

// renewingMoves are the moves that begin a message's retention period again.
var renewingMoves = map[string]struct {
	suffix string
	start  func(c *testCluster, source, target string)
}{
	"redrive":          {"", (*testCluster).startRedrive},
	"FIFO redrive":     {".fifo", (*testCluster).startRedrive},
	"FIFO dead letter": {".fifo", (*testCluster).startDeadLetter},
}

func TestMessageInTransferIsRestoredWithItsNewRetentionPeriod(t *testing.T) {
	for name, move := range renewingMoves {
		t.Run(name, func(t *testing.T) {
			c, source, target := oldMessage(t, move.suffix)
			move.start(c, source, target)

			got := newTestCluster(t, 2).restore(c.backup(Options{}, 0, 1), Selection{Queues: []string{target}})
			if got.Counts != (Counts{Messages: 1, Stored: 1}) {
				t.Errorf("got %+v", got.Counts)
			}
		})
	}
}

func TestRestoredMessageInTransferMakesNoSendADuplicate(t *testing.T) {
	for _, name := range []string{"FIFO redrive", "FIFO dead letter"} {
		t.Run(name, func(t *testing.T) {
			c, source, target := oldMessage(t, ".fifo")
			renewingMoves[name].start(c, source, target)

			restored := newTestCluster(t, 2)
			restored.restore(c.backup(Options{}, 0, 1), Selection{})
			restored.sendTo(target, "new")
			if got := restored.content(1); strings.Count(got, `"body"`) != 2 {
				t.Errorf("want both messages, got %s", got)
			}
		})
	}
}

func TestFIFODeadLetterInTransferKeepsItsSentTimestamp(t *testing.T) {
	c, source, target := oldMessage(t, ".fifo")
	sent := c.machines[0].Now()
	c.machines[0].Begin(queue.Stamp{Time: sent, Namespace: queue.Namespace{Account: wire.DefaultAccount, Region: "r"}})
	c.startDeadLetter(source, target)

	if got := c.content(0, 1); !strings.Contains(got, fmt.Sprint(`"firstSent":`, sent)) {
		t.Errorf("want the send time %d, got %s", sent, got)
	}
}
