package backup

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

var moved, staying = nameIn(2, "moved%d"), nameIn(2, "staying%d")

// splitShards returns a cluster before a split, and one in which the split has moved one of two queues to shard 2.
func splitShards(t *testing.T) (before, during *testCluster) {
	before, during = newTestCluster(t, 2), newTestCluster(t, 3)
	before.fill(moved, 5)
	before.fill(staying, 7)
	during.fill(staying, 7)
	during.apply(0, &queue.SplitCommand{Shards: 3, Migrate: true})
	during.fill(moved, 5)
	return before, during
}

// loseDuringSplit restarts a shard of splitShards empty.
func (c *testCluster) loseDuringSplit(shard topology.ShardID) {
	c.open(shard)
	c.apply(shard, &queue.SplitCommand{Shards: 3, Migrate: true})
	c.apply(shard, &queue.RecoverCommand{Empty: true})
}

func TestImportSkipsQueuesThatSurvivedASplit(t *testing.T) {
	for lost, want := range map[topology.ShardID]int{0: 7, 2: 5} {
		before, c := splitShards(t)
		c.loseDuringSplit(lost)
		file, s := before.backup(Options{}, 0, 1), Selection{Shards: []topology.ShardID{lost}}
		got, again := c.restore(file, s), c.restore(file, Selection{})
		if got.Messages != want || got.Stored != 12 || len(got.Waiting) > 0 || again.Messages > 0 {
			t.Errorf("shard %d lost: got %+v and then %+v, want %d new messages", lost, got, again, want)
		}
	}
}

func TestExportSkipsTheStaleCopyOfAMovedQueue(t *testing.T) {
	before, c := splitShards(t)
	c.machines[0] = before.machines[0]
	if got, err := Read(bytes.NewReader(c.backup(Options{}, 0, 1, 2)), Visitor{}); err != nil || got.Messages != 12 {
		t.Errorf("got %+v, %v, want 12 messages", got, err)
	}
}

// The queue has survived in shard 2. Shard 0 is its parent, and shard 1 has no part in the split.
func TestPendingCopyReachesAMovedQueueBeforeItsTopicResumes(t *testing.T) {
	for _, lost := range allLost {
		before, _ := splitShards(t)
		topic := wire.TopicRef{Name: nameIn(lost, "~topic%d")}
		before.do(&wire.CreateTopicRequest{Name: topic.Name})
		before.do(&wire.SubscribeRequest{TopicRef: topic, Protocol: "sqs", Endpoint: wire.QueueARN("r", wire.DefaultAccount, moved)})
		var e wire.PublishEntry
		e.MessageBody = "pending"
		before.do(&wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{e}})
		file, s := before.backup(Options{}, 0, 1), Selection{Shards: []topology.ShardID{lost}}
		for failing, err := 1, errIncomplete; err != nil; failing++ {
			_, c := splitShards(t)
			c.loseDuringSplit(lost)
			c.calls, c.fails = 0, func(call int) bool { return call == failing }
			_, err = c.tryRestore(file, s)
			c.fails = nil
			c.restore(file, s)
			got := c.content(2)
			if strings.Count(got, "pending") != 1 || strings.Count(got, `"queue":"`+moved) != 6 || c.machines[0].Transfers() > 0 {
				t.Fatalf("shard %d lost, failing at call %d: shard 2 has %.1500s", lost, failing, got)
			}
		}
	}
}

func TestPartlyRestoredQueueIsNotMistakenForSplitSurvivor(t *testing.T) {
	for lost, name := range map[topology.ShardID]string{0: staying, 2: moved} {
		before, c := splitShards(t)
		c.loseDuringSplit(lost)
		c.restore(before.backup(Options{}, 0, 1), Selection{Queues: []string{name}})
		plan := c.restore(before.backup(Options{}, 0, 1), Selection{Shards: []topology.ShardID{lost}, DryRun: true})
		wantNote(t, plan.Problems, name+" waits with")
	}
}

func TestPartialBackupDoesNotResumeNewShardOfMissingQueue(t *testing.T) {
	_, c := splitShards(t)
	missing := []MissingShard{{Shard: 0, Queues: []string{staying}}}
	file := c.backup(Options{Origin: Origin{Shards: 3}, Missing: missing}, 1, 2)
	c.apply(0, &wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: staying}})
	c.loseDuringSplit(2)
	got := c.restore(file, Selection{Shards: []topology.ShardID{2}})
	if wantNote(t, got.Problems, "partial"); !slices.Contains(got.Waiting, 2) {
		t.Errorf("the shard does not wait: %+v", got)
	}
}

// The queue was deleted and created again after the backup.
func TestImportSkipsDeduplicationIDsOfQueueThatSurvivedSplit(t *testing.T) {
	before, c := splitShards(t)
	name, fifo := nameIn(2, "moved%d.fifo"), wire.Pair{Name: wire.AttrFIFOQueue, Value: "true"}
	send := func(to *testCluster, id, body string) {
		m := wire.NewMessage{MessageBody: body, MessageGroupID: "g", MessageDeduplicationID: id}
		to.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: name}, NewMessage: m})
	}
	before.fill(name, 0, fifo)
	send(before, "same", "earlier")
	c.fill(name, 0, fifo)
	send(c, "other", "survives")
	c.loseDuringSplit(0)
	c.restore(before.backup(Options{}, 0, 1), Selection{Shards: first})
	if send(c, "same", "later"); !strings.Contains(c.content(2), "later") {
		t.Error("a new send was taken for a duplicate of one in the backup")
	}
}

// The split settles between two attempts. The stream must stay whole in one shard: the old one only if it had begun there.
func TestImportSkipsTheOldShardOfASettledSplit(t *testing.T) {
	before, _ := splitShards(t)
	topic := wire.TopicRef{Name: "topic"}
	before.do(&wire.CreateTopicRequest{Name: topic.Name})
	before.do(&wire.SubscribeRequest{TopicRef: topic, Protocol: "sqs", Endpoint: wire.QueueARN("r", wire.DefaultAccount, moved)})
	before.do(&wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "pending"}}}})
	file, s := before.backup(Options{}, 0, 1), Selection{Queues: []string{moved}}
	for failing, forwarded := 1, 0; forwarded == 0; failing++ {
		c := newTestCluster(t, 3)
		c.apply(0, &queue.SplitCommand{Shards: 3, Migrate: true})
		c.fails = func(call int) bool { return call == failing }
		_, _ = c.tryRestore(file, s)
		c.fails = nil
		c.apply(0, &queue.RerouteCommand{Settled: 3})
		c.restore(file, s)
		c.restore(file, s)
		direct, _ := c.machines[2].Total()
		if forwarded = c.machines[0].Transfers(); forwarded+int(direct.Visible) != 6 || (forwarded > 0 && (failing == 1 || forwarded != 6)) {
			t.Fatalf("failing at call %d: %d of 6 messages pass the old shard, and %d skip it", failing, forwarded, direct.Visible)
		}
	}
}

// An operator repeats an import whose last response was lost, although the shard has resumed.
func TestRetriedImportDoesNotModifyQueueThatSurvivedSplit(t *testing.T) {
	for lost, name := range map[topology.ShardID]string{0: moved, 2: staying} {
		before, c := splitShards(t)
		q := wire.QueueRef{Name: name}
		before.do(&wire.TagQueueRequest{QueueRef: q, Tags: wire.Pairs{{Name: "outdated"}}})
		c.loseDuringSplit(lost)
		file, s := before.backup(Options{}, 0, 1), Selection{Shards: []topology.ShardID{lost}}
		c.restore(file, s)
		for _, s := range []Selection{s, {}, {Again: "again"}} {
			s.OverwriteSettings = true
			got, want := c.restore(file, s), s.Again != ""
			tags := c.do(&wire.ListQueueTagsRequest{QueueRef: q}).(*wire.ListQueueTagsResponse).Tags
			if len(tags) > 0 != want || got.Messages > 0 != want {
				t.Errorf("shard %d lost, %+v: restored %d messages and the tags %v", lost, s, got.Messages, tags)
			}
		}
	}
}
