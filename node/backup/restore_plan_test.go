package backup

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

var second = []topology.ShardID{1}

func TestImportCreatesSubscribersThatTheBackupLacks(t *testing.T) {
	c, late := linkedShards(t), nameIn(1, "late%d.fifo")
	file, arn := c.backup(Options{}, 0, 1), wire.QueueARN("r", wire.DefaultAccount, late)
	c.do(&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: arn})
	c.lose(1)
	for _, dryRun := range []bool{true, false} {
		got := c.restore(file, Selection{Shards: second, DryRun: dryRun})
		if want := []Subscriber{{late, []string{news}}}; !reflect.DeepEqual(got.Subscribers, want) {
			t.Errorf("dry run %t: got %+v, want %+v", dryRun, got.Subscribers, want)
		}
		if policy := c.machines[1].Policy(wire.Queue(late)); strings.Contains(policy, news) == dryRun {
			t.Errorf("dry run %t: the queue has the policy %q", dryRun, policy)
		}
	}
}

func TestImportDoesNotResumeShardIfTopicListingFails(t *testing.T) {
	c := linkedShards(t)
	file := c.backup(Options{}, 0, 1)
	c.lose(1)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	target := c.cluster()
	target.Topics = func(context.Context) ([]queue.TopicStatus, error) { interrupt(); return nil, errIncomplete }
	if _, err := Restore(ctx, target, Selection{Shards: second}, bytes.NewReader(file)); err == nil || !c.machines[1].AwaitsImport() {
		t.Errorf("got %v, want an error and a waiting shard", err)
	}
}

func TestDryRunReportsPolicyThatDeniesPendingCopies(t *testing.T) {
	c := linkedShards(t)
	file := c.backup(Options{}, 0, 1)
	c.lose(1)
	c.authorize = func(topic, _, policy string) bool { return strings.Contains(policy, topic) }
	wantNote(t, c.restore(file, Selection{Shards: second, DryRun: true}).Problems, "does not allow topic "+news)
}

func TestImportKeepsOrReportsTheGrantsOfNewerSubscriptions(t *testing.T) {
	name := nameIn(1, "late%d.fifo")
	arn := wire.QueueARN("r", wire.DefaultAccount, name)
	older, _ := wire.GrantTopics("", arn, []string{wire.TopicARN("r", wire.DefaultAccount, "older")})
	granted, _ := wire.GrantTopics("", arn, []string{wire.TopicARN("r", wire.DefaultAccount, news)})
	for _, policy := range []string{granted, strings.Replace(granted, "Sqsd", "Own", 1)} {
		c := linkedShards(t)
		c.authorize = func(topic, _, policy string) bool { return strings.Contains(policy, topic) }
		c.do(&wire.CreateQueueRequest{QueueName: name, Attributes: impliedAttributes(name).With(wire.AttrPolicy, older)})
		file := c.backup(Options{}, 0, 1)
		c.do(&wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: news}, Protocol: "sqs", Endpoint: arn})
		c.do(&wire.SetQueueAttributesRequest{
			QueueRef: wire.QueueRef{QueueURL: name, Name: name}, Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}},
		})
		warnings := c.restore(file, Selection{OverwriteSettings: true}).Warnings
		if policy != granted {
			wantNote(t, warnings, "does not allow topic "+news)
		} else if got := wire.GrantedTopics(c.machines[1].Policy(wire.Queue(name))); len(got) != 2 {
			t.Errorf("the queue allows %q, want both topics", got)
		}
	}
}

func TestRecentlyDeletedQueueStopsTheImportBeforeAnyChange(t *testing.T) {
	file, c := linkedShards(t).backup(Options{}, 0, 1), newTestCluster(t, 2)
	c.fill(jobs, 0)
	c.do(&wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: jobs}})
	for _, dryRun := range []bool{true, false} {
		_, err := c.tryRestore(file, Selection{DryRun: dryRun})
		if wantNote(t, []string{fmt.Sprint(err)}, jobs+" was deleted recently"); strings.Contains(c.content(1), failed) {
			t.Errorf("dry run %t: it created a queue", dryRun)
		}
	}
	c.restore(file, Selection{Queues: []string{failed}})
}

func TestReplaceDiscardsEarlierImports(t *testing.T) {
	source, extra := linkedShards(t), nameIn(0, "extra%d")
	right, want := source.backup(Options{}, 0, 1), source.content(0)
	source.fill(extra, 2)
	wrong, replace := source.backup(Options{}, 0, 1), Selection{Shards: first, Replace: true}
	for failing, err := 1, errIncomplete; err != nil; failing++ {
		c := newTestCluster(t, 2, allLost...)
		c.restore(right, Selection{Queues: []string{jobs}})
		c.restore(wrong, Selection{Queues: []string{jobs, extra}})
		before, plan := c.content(0), c.restore(right, Selection{Shards: first, Replace: true, DryRun: true})
		if plan.Counts != (Counts{Messages: 510, Stored: 510}) || len(plan.Problems) > 0 || c.content(0) != before {
			t.Fatalf("the dry run changed the shard, or has a wrong plan: %+v", plan)
		}
		c.calls, c.fails = 0, func(call int) bool { return call == failing }
		_, err = c.tryRestore(right, replace)
		c.fails = nil
		if c.restore(right, replace); c.content(0) != want || c.machines[0].AwaitsImport() {
			t.Fatalf("failing at call %d: the shard waits, or has %.900s", failing, c.content(0))
		}
	}
}

func TestReplacedImportDoesNotResumeItsShard(t *testing.T) {
	file, c := linkedShards(t).backup(Options{}, 0, 1), newTestCluster(t, 2, 0)
	target := c.cluster()
	target.Topics = func(context.Context) ([]queue.TopicStatus, error) {
		c.apply(0, &queue.ResetImportCommand{})
		return nil, nil
	}
	if _, err := Restore(t.Context(), target, Selection{}, bytes.NewReader(file)); err == nil || !c.machines[0].AwaitsImport() {
		t.Errorf("got %v, want an error and a waiting shard", err)
	}
}

func TestResetImportIsRejectedOnActiveShard(t *testing.T) {
	c := linkedShards(t)
	if before := c.content(0); c.apply(0, &queue.ResetImportCommand{}).Err == nil || c.content(0) != before {
		t.Errorf("the shard has accepted the command, and has %.900s", c.content(0))
	}
}

func TestReplaceKeepsQueuesThatSurvivedASplit(t *testing.T) {
	for lost, survivor := range map[topology.ShardID]string{0: moved, 2: staying} {
		before, c := splitShards(t)
		c.loseDuringSplit(lost)
		c.do(&wire.SendMessageRequest{
			QueueRef: wire.QueueRef{Caller: queue.Importer, Name: survivor}, NewMessage: wire.NewMessage{MessageBody: "last copy"},
		})
		_, err := c.tryRestore(before.backup(Options{}, 0, 1), Selection{Shards: []topology.ShardID{lost}, Replace: true})
		if isNewShard := lost == 2; (err != nil) != isNewShard || !strings.Contains(c.content(0, 2), "last copy") {
			t.Errorf("shard %d lost: got %v, and the shards have %.900s", lost, err, c.content(0, 2))
		}
	}
}

func TestPlanFailsOnlyForWhatTheDataFormatRejects(t *testing.T) {
	subscribe := func(c *testCluster, attributes ...wire.Pair) {
		req := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "news"}, Protocol: "sqs", Principal: "arn:aws:iam::000000000000:user/shop"}
		req.Endpoint, req.Attributes = wire.QueueARN("r", wire.DefaultAccount, jobs), attributes
		c.do(&wire.CreateTopicRequest{Name: "news"})
		c.do(req)
	}

	for rejected, store := range map[string]func(c *testCluster){
		"": func(c *testCluster) { subscribe(c) },
		"queue kept": func(c *testCluster) {
			c.do(&wire.CreateQueueRequest{QueueName: "kept", Tags: pairs(wire.KeepDeletedTag, "1h")})
		},
		"topic news": func(c *testCluster) {
			subscribe(c, pairs(wire.AttrFilterPolicy, `{"k":[{"prefix":{"equals-ignore-case":"a"}}]}`)...)
		},
	} {
		source, target := newTestCluster(t, 2), newTestCluster(t, 2)
		source.fill(jobs, 1)
		store(source)
		file := source.backup(Options{}, 0, 1)
		newTestCluster(t, 2, allLost...).restore(file, Selection{DryRun: true})

		target.format = codec.ServedFormat
		_, err := target.tryRestore(file, Selection{DryRun: true})
		if (err != nil) != (rejected != "") || !strings.Contains(fmt.Sprint(err), rejected) {
			t.Errorf("got %v, want an error about %q", err, rejected)
		}
	}
}
