package backup

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

const (
	subscriptionID = "00000000-0000-4000-8000-000000000001"
	openPolicy     = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}]}`
)

var (
	jobsRef, newsRef = wire.QueueRef{Name: jobs}, wire.TopicRef{Name: news}
	subscriptionRef  = wire.SubscriptionRef{TopicRef: newsRef, ID: subscriptionID}
	failedARN        = wire.QueueARN("r", wire.DefaultAccount, failed)
)

func pairs(namesAndValues ...string) (all wire.Pairs) {
	for p := range slices.Chunk(namesAndValues, 2) {
		all = all.With(p[0], p[1])
	}
	return all
}

func setJobs(name, value string) wire.Request {
	return &wire.SetQueueAttributesRequest{QueueRef: jobsRef, Attributes: pairs(name, value)}
}

// configured returns a cluster with every kind of setting and no messages.
func configured(t *testing.T) *testCluster {
	c := newTestCluster(t, 2)
	c.fill(failed, 0)
	c.do(&wire.CreateQueueRequest{
		QueueName: jobs, Tags: pairs("team", "", wire.SizeLimitTag, "1000000", wire.RetryBackoffTag, "10s"),
		Attributes: pairs(wire.AttrPolicy, openPolicy, wire.AttrPaused, "true", wire.AttrRedriveAllowPolicy, `{"redrivePermission":"allowAll"}`,
			wire.AttrRedrivePolicy, fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":3}`, failedARN)),
	})
	c.do(&wire.CreateTopicRequest{Name: news, Attributes: pairs(wire.AttrPolicy, openPolicy), Tags: pairs("team", "a")})
	c.do(&wire.SubscribeRequest{TopicRef: newsRef, ID: subscriptionID, Protocol: "sqs", Endpoint: failedARN})
	return c
}

// laterChanges are changes to a configured cluster, by the setting that an import must report.
var laterChanges = map[string]wire.Request{
	jobs + " MessageRetentionPeriod":   setJobs(wire.AttrMessageRetentionPeriod, "1209600"),
	jobs + " Policy":                   setJobs(wire.AttrPolicy, ""),
	jobs + " RedrivePolicy":            setJobs(wire.AttrRedrivePolicy, ""),
	jobs + " RedriveAllowPolicy":       setJobs(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`),
	jobs + " KmsMasterKeyId":           setJobs(wire.AttrKMSMasterKeyID, "key"),
	jobs + " sqsd:paused":              setJobs(wire.AttrPaused, "false"),
	jobs + " sqsd:retry-backoff":       &wire.UntagQueueRequest{QueueRef: jobsRef, TagKeys: []string{wire.RetryBackoffTag}},
	jobs + " tag team":                 &wire.UntagQueueRequest{QueueRef: jobsRef, TagKeys: []string{"team"}},
	jobs + " tag " + wire.SizeLimitTag: &wire.TagQueueRequest{QueueRef: jobsRef, Tags: pairs(wire.SizeLimitTag, "2000000")},
	news + " Policy":                   &wire.SetTopicAttributesRequest{TopicRef: newsRef, Attribute: wire.Pair{Name: wire.AttrPolicy}},
	news + " tag team":                 &wire.TagTopicRequest{TopicRef: newsRef, Tags: pairs("team", "b")},
	news + " subscription " + failed:   &wire.UnsubscribeRequest{SubscriptionRef: subscriptionRef},
	failed + " FilterPolicy": &wire.SetSubscriptionAttributesRequest{
		SubscriptionRef: subscriptionRef, SubscriptionChange: wire.SubscriptionChange{Attributes: pairs(wire.AttrFilterPolicy, `{"a":["b"]}`)},
	},
}

func wantDifference(t *testing.T, got Restored, setting string, applied bool) {
	t.Helper()
	if !slices.ContainsFunc(got.Differences, func(d Difference) bool {
		return strings.HasSuffix(d.Resource+" "+d.Setting, setting) && d.Applied == applied
	}) {
		t.Errorf("got %+v, want %s with Applied %t", got.Differences, setting, applied)
	}
}

func TestImportListsChangedSettingsAndOverwritesThemOnlyOnRequest(t *testing.T) {
	source := configured(t)
	file := source.backup(Options{}, 0, 1)
	for setting, change := range laterChanges {
		restored := newTestCluster(t, 2)
		restored.restore(file, Selection{})
		for _, c := range []*testCluster{configured(t), restored} {
			c.do(change)
			changed := c.content(0, 1)
			for i, want := range []string{changed, source.content(0, 1)} {
				overwrite := i == 1
				plan := c.restore(file, Selection{OverwriteSettings: overwrite, DryRun: true})
				got := c.restore(file, Selection{OverwriteSettings: overwrite})
				if wantDifference(t, got, setting, overwrite); !reflect.DeepEqual(plan, got) || c.content(0, 1) != want {
					t.Errorf("%s, overwrite %t: planned %+v, got %+v and %s", setting, overwrite, plan, got, c.content(0, 1))
				}
			}
			if got := c.restore(file, Selection{}); got.Differences != nil || got.Warnings != nil {
				t.Errorf("%s: equal settings are reported as %+v", setting, got)
			}
		}
	}
}

func TestOverwriteKeepsAndListsSettingsThatTheBackupLacks(t *testing.T) {
	source, c := newTestCluster(t, 2), configured(t)
	source.fill(jobs, 0)
	source.do(&wire.CreateTopicRequest{Name: news})
	before, got := c.content(0, 1), c.restore(source.backup(Options{}, 0, 1), Selection{OverwriteSettings: true})
	for _, setting := range []string{jobs + " Policy", jobs + " tag team", news + " Policy", "subscription " + failed} {
		wantDifference(t, got, setting, false)
	}
	if c.content(0, 1) != before {
		t.Errorf("the cluster has %s", c.content(0, 1))
	}
}

func TestLiveMessagesSurviveShorterRetentionInBackup(t *testing.T) {
	c := newTestCluster(t, 2)
	c.fill(jobs, 0, pairs(wire.AttrMessageRetentionPeriod, "60")...)
	file := c.backup(Options{}, 0, 1)
	c.do(setJobs(wire.AttrMessageRetentionPeriod, "7200"))
	c.fill(jobs, 3)
	c.now = c.now.Add(time.Hour)
	wantNote(t, c.restore(file, Selection{}).Warnings, "--overwrite-settings")
	wantNote(t, c.restore(file, Selection{OverwriteSettings: true, DryRun: true}).Warnings, "of its 3 messages, any older than 60 s")
}

func TestInterruptedImportEndsWithCompleteSettings(t *testing.T) {
	source := configured(t)
	file := source.backup(Options{}, 0, 1)
	for _, wasDeleted := range []bool{false, true} {
		for failing, err := 1, errIncomplete; err != nil; failing++ {
			c := newTestCluster(t, 2)
			if wasDeleted {
				c.restore(file, Selection{})
				c.deleteNews()
			}
			c.calls, c.fails = 0, func(call int) bool { return call == failing }
			_, err = c.tryRestore(file, Selection{})
			c.fails = nil
			if got := c.restore(file, Selection{Again: "x"}); got.Problems != nil || c.content(0, 1) != source.content(0, 1) {
				t.Fatalf("failing at call %d left the problems %q and %s", failing, got.Problems, c.content(0, 1))
			}
			c.do(&wire.UnsubscribeRequest{SubscriptionRef: subscriptionRef})
			wantDifference(t, c.restore(file, Selection{}), "subscription "+failed, false)
		}
	}
}

func TestWaitingShardGetsTheSettingsOfTheLastBackup(t *testing.T) {
	source, c := configured(t), newTestCluster(t, 2, allLost...)
	file, want := source.backup(Options{}, 0, 1), source.content(0, 1)
	for _, change := range laterChanges {
		source.execute(t.Context(), change) // the subscription may be gone before its filter changes
	}
	c.restore(source.backup(Options{QueuesOnly: true}, 0, 1), Selection{})
	if c.restore(file, Selection{}); c.content(0, 1) != want {
		t.Errorf("the shards have %s", c.content(0, 1))
	}
}

func TestQueueOrTopicCreatedDuringImportKeepsItsSettings(t *testing.T) {
	c := newTestCluster(t, 2)
	target, file := c.cluster(), configured(t).backup(Options{}, 0, 1)
	target.Execute = func(ctx context.Context, req wire.Request) replica.Result {
		switch req := req.(type) {
		case *wire.CreateQueueRequest:
			c.execute(ctx, &wire.CreateQueueRequest{QueueName: req.QueueName})
		case *wire.CreateTopicRequest:
			c.execute(ctx, &wire.CreateTopicRequest{Name: req.Name})
		}
		return c.execute(ctx, req)
	}
	got, err := Restore(t.Context(), target, Selection{}, bytes.NewReader(file))
	if has := c.content(0, 1); err != nil || strings.Contains(has, "Policy") || strings.Contains(has, subscriptionID) {
		t.Errorf("got %v, and the cluster has %s", err, has)
	}
	wantDifference(t, got, jobs+" Policy", false)
	wantDifference(t, got, news+" Policy", false)
}

func TestRestoredRedrivePolicyRespectsExistingDeadLetterQueue(t *testing.T) {
	c := newTestCluster(t, 2)
	c.fill(failed, 0, pairs(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`)...)
	wantNote(t, c.restore(configured(t).backup(Options{}, 0, 1), Selection{}).Unlinked, jobs)
}

func TestQueueThatExcludesItselfKeepsItsRedrivePolicy(t *testing.T) {
	policy := wire.RedrivePolicy{TargetARN: wire.QueueARN("r", wire.DefaultAccount, jobs), MaxReceiveCount: 3}
	old, c := newTestCluster(t, 2), newTestCluster(t, 2)
	old.fill(jobs, 0, pairs(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`, wire.AttrRedrivePolicy, policy.String())...)
	got := c.restore(old.backup(Options{}, 0, 1), Selection{})
	if has := c.content(0, 1); len(got.Unlinked) > 0 || !strings.Contains(has, "maxReceiveCount") {
		t.Errorf("got %q, and the cluster has %s", got.Unlinked, has)
	}
}

func TestDeletedSubscriberIsAProblemUnlessRequestedOrLost(t *testing.T) {
	file, c := configured(t).backup(Options{}, 0, 1), newTestCluster(t, 2)
	c.now = c.now.Add(-time.Hour)
	c.restore(file, Selection{})
	c.do(&wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: failed}})
	c.now = c.now.Add(time.Hour)
	wantNote(t, c.restore(file, Selection{DryRun: true}).Problems, "--queue "+failed)
	for _, s := range []Selection{{DryRun: true, OverwriteSettings: true}, {Queues: []string{failed}}, {}} {
		if got := c.restore(file, s); got.Problems != nil {
			t.Errorf("%+v: got %q", s, got.Problems)
		}
	}
	c.lose(topology.ShardOf(failed, initialShards))
	if got := c.restore(file, Selection{}); got.Problems != nil || got.Waiting != nil {
		t.Errorf("in a waiting shard: got %+v", got)
	}
}

func TestImportWarnsOfChangedFilterWhileTheSubscriptionHasIt(t *testing.T) {
	c := configured(t)
	setFilter := func(policy string) {
		change := wire.SubscriptionChange{Attributes: pairs(wire.AttrFilterPolicy, policy)}
		c.do(&wire.SetSubscriptionAttributesRequest{SubscriptionRef: subscriptionRef, SubscriptionChange: change})
	}
	setFilter(`{"ip":["::1"]}`)
	file := asFormat2(c.backup(Options{}, 0, 1))
	wantNote(t, c.restore(file, Selection{}).Warnings, "matches other messages")
	setFilter(`{"a":["b"]}`)
	if got := c.restore(file, Selection{}).Warnings; strings.Contains(fmt.Sprint(got), "matches other messages") {
		t.Errorf("with another filter: got %q", got)
	}
}
