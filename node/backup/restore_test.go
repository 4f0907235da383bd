package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/fnv"
	"reflect"
	"regexp"
	"slices"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"strings"
	"testing"
	"time"

	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

var (
	jobs, failed, news = nameIn(0, "jobs%d"), nameIn(1, "failed%d"), nameIn(0, "~news%d.fifo")

	first, allLost = []topology.ShardID{0}, []topology.ShardID{0, 1}
)

// linkedShards returns a cluster with a queue and a topic in shard 0, whose dead-letter queue and subscriber is in shard 1.
func linkedShards(t *testing.T) *testCluster {
	c, arn := newTestCluster(t, 2), wire.QueueARN("r", wire.DefaultAccount, failed)
	c.fill(failed, 3)
	c.fill(jobs, 510, wire.Pair{Name: wire.AttrRedrivePolicy, Value: fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":3}`, arn)})
	c.do(&wire.CreateTopicRequest{Name: news})
	c.do(&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: arn})
	return c
}

func (c *testCluster) publish(id string) wire.SendMessageResponse {
	var e wire.PublishEntry
	e.NewMessage = wire.NewMessage{MessageBody: id, MessageGroupID: "g", MessageDeduplicationID: id}
	return c.do(&wire.PublishRequest{TopicRef: wire.TopicRef{Name: news}, Entries: []wire.PublishEntry{e}}).(*wire.PublishResponse).Messages[0]
}

func wantNote(t *testing.T, notes []string, text string) {
	t.Helper()
	if !strings.Contains(strings.Join(notes, "\n"), text) {
		t.Errorf("got %q, want a note with %q", notes, text)
	}
}

func TestShardResumesOnlyWithAllItsData(t *testing.T) {
	source := linkedShards(t)
	file, want := source.backup(Options{}, 0, 1), []string{source.content(0), source.content(1)}
	for _, s := range []Selection{{}, {Shards: first}, {Queues: []string{jobs}}, {Shards: allLost, Again: "x"}} {
		for failing, err := 1, errIncomplete; err != nil; failing++ {
			c := newTestCluster(t, 2, allLost...)
			check := func(mayWait bool) {
				for _, shard := range allLost {
					if waits := c.machines[shard].AwaitsImport(); (waits && !mayWait) || (!waits && c.content(shard) != want[shard]) {
						t.Fatalf("%+v, failing at call %d: shard %d waits: %t, and has %.900s", s, failing, shard, waits, c.content(shard))
					}
				}
			}
			c.fails = func(call int) bool { return call == failing }
			_, err = c.tryRestore(file, s)
			check(true)
			c.fails = nil
			c.restore(file, Selection{Shards: first, Again: s.Again})
			c.restore(file, Selection{Shards: allLost})
			check(false)
		}
	}
}

// An earlier release may have begun the import, with its smaller batches.
func TestImportResumesWithLargerBatches(t *testing.T) {
	source := linkedShards(t)
	file := source.backup(Options{}, 0, 1)
	for failing, struck := 1, true; struck; failing++ {
		c := newTestCluster(t, 2)
		c.fails = func(call int) bool { return call == failing }
		narrow := c.cluster()
		narrow.WindowBytes = 16 << 10
		_, err := Restore(t.Context(), narrow, Selection{}, bytes.NewReader(file))
		if struck = c.calls >= failing; !struck && err != nil {
			t.Fatalf("with small batches: %v", err)
		}
		c.fails = nil
		if c.restore(file, Selection{}); c.content(0, 1) != source.content(0, 1) {
			t.Fatalf("failing at call %d left %.900s", failing, c.content(0, 1))
		}
	}
}

// asFormat2 relabels a backup, as if release 0.3.0 had written it.
func asFormat2(file []byte) []byte {
	file = bytes.Replace(file, []byte(`"format":3`), []byte(`"format":2`), 1)
	file = bytes.Replace(file, []byte(`,"queuesOnly":true`), nil, 1)
	sum := sha256.Sum256(file[:bytes.LastIndex(file, []byte(`{"end"`))])
	return regexp.MustCompile(`"sha256":"\w+"`).ReplaceAll(file, fmt.Appendf(nil, `"sha256":"%x"`, sum))
}

func TestImportResumesTheSessionOfRelease030(t *testing.T) {
	source, c := newTestCluster(t, 2), newTestCluster(t, 2)
	source.fill(jobs, 5)
	file := asFormat2(source.backup(Options{}, 0, 1))
	header, err := ReadHeader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}

	session := fnv.New32a()
	session.Write([]byte(header.ID + "  []"))
	const imported = 2
	c.apply(0, &queue.AcceptCommand{
		From: uint32(queue.ImportRoute(session.Sum32())), Transfers: slices.Repeat([]queue.Transfer{filler}, probed+imported),
	})

	if got := c.restore(file, Selection{}); got.Skipped != imported || got.Messages != 5-imported {
		t.Errorf("got %+v, want %d of 5 messages skipped", got.Counts, imported)
	}
}

// An entry beyond the size of a frame would never replicate, and would block its shard.
func TestImportCountsAttributesTowardTheSizeOfABatch(t *testing.T) {
	source, c := newTestCluster(t, 2), newTestCluster(t, 2)
	source.fill(jobs, 0)
	large := wire.MessageAttributes{{Name: "a", DataType: "String", StringValue: strings.Repeat("x", 100<<10)}}
	for range 20 {
		source.do(&wire.SendMessageRequest{
			QueueRef: wire.QueueRef{Name: jobs}, NewMessage: wire.NewMessage{MessageBody: "short", MessageAttributes: large},
		})
	}
	maxBytes := batchBytes(defaultWindowBytes)
	if got := c.restore(source.backup(Options{}, 0, 1), Selection{}); got.Messages != 20 || c.largest > maxBytes {
		t.Errorf("imported %d of 20 messages in commands of up to %d bytes, want at most %d", got.Messages, c.largest, maxBytes)
	}
}

func TestImportFailsOnConcurrentShardRecovery(t *testing.T) {
	source := linkedShards(t)
	file := source.backup(Options{}, 0, 1)
	for at, struck := 1, true; struck; at++ {
		c := newTestCluster(t, 2, allLost...)
		c.fails = func(call int) bool {
			if call == at && c.machines[0].AwaitsImport() {
				c.lose(0)
			}
			return false
		}
		_, err := c.tryRestore(file, Selection{Shards: first})
		if struck = c.machines[0].Epoch() > 1; struck != (err != nil) {
			t.Fatalf("recovery at call %d: %t, error %v", at, struck, err)
		}
		c.fails = nil
		if c.restore(file, Selection{Shards: first}); c.content(0) != source.content(0) {
			t.Fatalf("recovery at call %d: the next import left %.900s", at, c.content(0))
		}
	}
}

func TestIncompleteOrForeignBackupDoesNotResumeShard(t *testing.T) {
	source := linkedShards(t)
	for reason, file := range map[string][]byte{
		"partial":                source.backup(Options{Missing: []MissingShard{{Shard: 0}}}, 1),
		"only queue definitions": source.backup(Options{QueuesOnly: true}, 0, 1),
		"no messages":            asFormat2(source.backup(Options{QueuesOnly: true}, 0, 1)),
		"another cluster":        source.backup(Options{Origin: Origin{Cluster: cluster.ID{1}}}, 0, 1),
	} {
		c := newTestCluster(t, 2, 0)
		wantNote(t, c.restore(file, Selection{Shards: first}).Problems, reason)
		if got := c.restore(file, Selection{}); !c.machines[0].AwaitsImport() || !slices.Equal(got.Waiting, first) {
			t.Errorf("%s: the shard does not wait: %+v", reason, got)
		}
	}
}

func TestDryRunReportsQueuePartlyRestoredFromAnotherBackup(t *testing.T) {
	source, c := linkedShards(t), newTestCluster(t, 2, 0)
	c.restore(source.backup(Options{}, 0, 1), Selection{Queues: []string{jobs}})
	wantNote(t, c.restore(source.backup(Options{}, 0, 1), Selection{DryRun: true}).Problems, "not from this backup")
}

func TestDryRunPredictsTheImport(t *testing.T) {
	source, c := linkedShards(t), newTestCluster(t, 2, 0)
	file := source.backup(Options{}, 0, 1)
	c.restore(file, Selection{Queues: []string{failed}})
	before, plan := c.content(0, 1), c.restore(file, Selection{DryRun: true})
	if c.content(0, 1) != before || !c.machines[0].AwaitsImport() {
		t.Error("the dry run changed the cluster")
	}
	if got := c.restore(file, Selection{}); !reflect.DeepEqual(got, plan) || got.Counts != (Counts{Messages: 510, Skipped: 3, Stored: 513}) {
		t.Errorf("planned %+v, got %+v", plan, got)
	}
}

// A shard keeps each session forever, and operators may check every scheduled backup.
func TestDryRunDoesNotOpenSessionPerQueue(t *testing.T) {
	source, c := newTestCluster(t, 2), newTestCluster(t, 2)
	for i := range 20 {
		source.fill(fmt.Sprint("queue", i), 1)
	}
	if c.restore(source.backup(Options{}, 0, 1), Selection{DryRun: true}); c.accepts > initialShards {
		t.Errorf("it logged %d commands", c.accepts)
	}
}

func TestRestoreCountsExpiredMessagesSeparately(t *testing.T) {
	source := newTestCluster(t, 2)
	source.now = source.now.Add(-time.Hour)
	source.fill(jobs, 5, wire.Pair{Name: wire.AttrMessageRetentionPeriod, Value: "60"})
	if got := newTestCluster(t, 2).restore(source.backup(Options{}, 0, 1), Selection{}); got.Counts != (Counts{Expired: 5}) {
		t.Errorf("got %+v", got)
	}
}

type otherKeys struct{ Keys }

func (otherKeys) Verify(string) error { return errors.New("unknown key") }

func TestDryRunReportsMissingEncryptionKey(t *testing.T) {
	c, body := newTestCluster(t, 2), string(wire.EncryptedHeader{}.Append(nil))+"secret"
	c.fill(jobs, 0)
	c.do(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: jobs}, NewMessage: wire.NewMessage{MessageBody: body}})
	c.keys = otherKeys{}
	wantNote(t, c.restore(c.backup(Options{}, 0, 1), Selection{DryRun: true}).Problems, "unknown key")
}

func TestPartialBackupKeepsPendingCopies(t *testing.T) {
	source, c := linkedShards(t), newTestCluster(t, 2)
	source.publish("pending")
	got := c.restore(source.backup(Options{Missing: []MissingShard{{Shard: 1}}}, 0), Selection{})
	if wantNote(t, got.Warnings, "default attributes"); !strings.Contains(c.content(1), "pending") {
		t.Errorf("the subscriber has %s", c.content(1))
	}
}

func TestRestoreOrdersPendingCopiesAfterOlderMessages(t *testing.T) {
	for _, lost := range [][]topology.ShardID{first, allLost} {
		c := linkedShards(t)
		c.publish("pending")
		file, older := c.backup(Options{}, 0, 1), c.content(1)
		for _, shard := range lost {
			c.lose(shard)
		}
		for _, shard := range append(lost, 0) {
			c.restore(file, Selection{Shards: []topology.ShardID{shard}})
		}
		if rest, ok := strings.CutPrefix(c.content(1), older); !ok || strings.Count(rest, `"pending"`) != 1 {
			t.Errorf("shards %v lost: the subscriber has %s", lost, rest)
		}
	}
}

func TestFIFOTopicContinuesAfterARestore(t *testing.T) {
	source, c := linkedShards(t), newTestCluster(t, 2)
	original := source.publish("a")
	c.restore(source.backup(Options{}, 0, 1), Selection{})
	if next, duplicate := c.publish("b"), c.publish("a"); duplicate != original || next.SequenceNumber <= original.SequenceNumber {
		t.Errorf("after %+v: the next message is %+v, and a duplicate %+v", original, next, duplicate)
	}
}
