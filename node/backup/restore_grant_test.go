package backup

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"sqsd/wire"
)

var onlyNews = Selection{Topics: []string{news}}

func (c *testCluster) policy(name string) string {
	got := c.do(&wire.GetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}}).(*wire.GetQueueAttributesResponse)
	policy, _ := got.Attributes.Get(wire.AttrPolicy)
	return policy
}

// grant replaces the policy of a queue with one that allows some topics, and makes the cluster enforce such policies.
func (c *testCluster) grant(name string, topics ...string) {
	var arns []string
	for _, topic := range topics {
		arns = append(arns, wire.TopicARN("r", wire.DefaultAccount, topic))
	}
	policy, _ := wire.GrantTopics("", wire.QueueARN("r", wire.DefaultAccount, name), arns)
	c.do(&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}, Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}})
	c.authorize = func(topic, _, policy string) bool { return grants(wire.GrantedTopics(policy), topic) }
}

func (c *testCluster) deleteNews() {
	c.do(&wire.DeleteTopicRequest{TopicRef: wire.TopicRef{Name: news}})
}

func TestTopicIsRestoredWithoutQueuesOrMessages(t *testing.T) {
	source, c := linkedShards(t), newTestCluster(t, 2)
	source.do(&wire.CreateTopicRequest{Name: "other"})
	original := source.publish("a") // its copy is pending
	c.fill(failed, 0)
	got := c.restore(source.backup(Options{}, 0, 1), onlyNews)
	if want := (Restored{Topics: 1, Complete: true, Checksum: got.Checksum}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	topics, _ := c.topics(t.Context())
	if len(topics) != 1 || len(topics[0].Subscriptions) != 1 || topics[0].Subscriptions[0].Queue != failed {
		t.Errorf("the topics are %+v", topics)
	}
	if next := c.publish("b"); next.SequenceNumber <= original.SequenceNumber {
		t.Errorf("after %+v, the next message is %+v", original, next)
	}
}

func TestTopicRestoreAddsMissingSubscriptionAndKeepsNewerState(t *testing.T) {
	c, ref := linkedShards(t), wire.TopicRef{Name: news}
	c.publish("a")
	file := c.backup(Options{}, 0, 1)
	topics, _ := c.topics(t.Context())
	lost := topics[0].Subscriptions[0].ID
	c.do(&wire.UnsubscribeRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: ref, ID: lost}})
	newer := c.do(&wire.SubscribeRequest{TopicRef: ref, Protocol: "sqs", Endpoint: wire.QueueARN("r", wire.DefaultAccount, jobs)})
	latest := c.publish("b")

	c.restore(file, onlyNews)
	for _, id := range []string{lost, newer.(*wire.SubscribeResponse).ID} {
		c.do(&wire.GetSubscriptionAttributesRequest{SubscriptionRef: wire.SubscriptionRef{TopicRef: ref, ID: id}})
	}
	if next := c.publish("c"); next.SequenceNumber <= latest.SequenceNumber {
		t.Errorf("after %+v, the next message is %+v", latest, next)
	}
}

func TestTopicRestoreAddsOnlyItsOwnQueuePolicyGrant(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, news, "revoked")
	file := c.backup(Options{}, 0, 1)
	c.deleteNews()
	c.grant(failed, "newer")
	before := c.policy(failed)

	plan := c.restore(file, Selection{Topics: []string{news}, DryRun: true})
	if c.policy(failed) != before {
		t.Error("the dry run has changed the policy")
	}
	got := c.restore(file, onlyNews)
	if want := []Subscriber{{failed, []string{news}}}; !reflect.DeepEqual(got.Granted, want) || got.Warnings != nil {
		t.Errorf("got %+v, want the grant %v and no warning", got, want)
	}
	if !reflect.DeepEqual(plan, got) {
		t.Errorf("the dry run expected %+v, got %+v", plan, got)
	}
	if arns := wire.GrantedTopics(c.policy(failed)); len(arns) != 2 || !grants(arns, news) || !grants(arns, "newer") {
		t.Errorf("the queue allows %v", arns)
	}
}

func TestTopicRestoreDoesNotAddGrantMissingFromBackup(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, "other")
	file, before := c.backup(Options{}, 0, 1), c.policy(failed)
	c.deleteNews()
	wantNote(t, c.restore(file, onlyNews).Warnings, "does not allow topic "+news)
	if got := c.policy(failed); got != before {
		t.Errorf("the policy has become %s", got)
	}
}

func TestRestoredTopicReportsMissingQueue(t *testing.T) {
	file, c := linkedShards(t).backup(Options{}, 0, 1), newTestCluster(t, 2)
	wantNote(t, c.restore(file, onlyNews).Warnings, "queue "+failed+", which does not exist: create it or restore it with --queue")
	got := c.restore(file, Selection{Topics: []string{news}, Queues: []string{failed}})
	if got.Queues != 1 || got.Topics != 1 || got.Messages != 3 || got.Warnings != nil {
		t.Errorf("with its queue: %+v", got)
	}
}

func TestRestoredTopicDoesNotResumeItsShard(t *testing.T) {
	c := linkedShards(t)
	file := c.backup(Options{}, 0, 1)
	c.lose(0)
	if got := c.restore(file, onlyNews); got.Resumed != nil || !slices.Equal(got.Waiting, first) {
		t.Errorf("got %+v, want shard 0 to wait", got)
	}
}

func TestWholeImportWarnsOfRevokedGrantOfDeletedTopic(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, news)
	file := c.backup(Options{}, 0, 1)
	c.deleteNews()
	c.grant(failed)
	if wantNote(t, c.restore(file, Selection{}).Warnings, "does not allow topic "+news); c.policy(failed) != "" {
		t.Errorf("the policy has become %s", c.policy(failed))
	}
}

func TestNamedTopicRestoresGrantAfterWholeImport(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, news)
	file, want := c.backup(Options{}, 0, 1), c.policy(failed)
	c.deleteNews()
	c.grant(failed)
	c.restore(file, Selection{})
	if got := c.restore(file, onlyNews); len(got.Granted) != 1 || c.policy(failed) != want {
		t.Errorf("got %+v and the policy %q", got, c.policy(failed))
	}
}

// addStatements extends a queue's policy with statements that each have a condition. Release 0.1.0 allowed ten in a policy.
func (c *testCluster) addStatements(name string, n int) {
	const statement = `{"Effect":"Deny","Principal":"*","Action":"sqs:PurgeQueue","Condition":{"Bool":{"aws:SecureTransport":"false"}}},`
	policy := strings.Replace(c.policy(name), `"Statement":[`, `"Statement":[`+strings.Repeat(statement, n), 1)
	c.do(&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}, Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}})
}

func TestTopicRestoreAddsGrantToLargePolicy(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, news)
	file := c.backup(Options{}, 0, 1)
	c.deleteNews()
	c.grant(failed, "newer")
	c.addStatements(failed, 10)

	if got := c.restore(file, onlyNews); !grants(wire.GrantedTopics(c.policy(failed)), news) {
		t.Errorf("got %+v and the policy %s", got, c.policy(failed))
	}
}

func TestLargeRestoredPolicyKeepsNewerGrants(t *testing.T) {
	c := linkedShards(t)
	c.grant(failed, news)
	c.addStatements(failed, 10)
	file := c.backup(Options{}, 0, 1)
	c.grant(failed, news, "newer")

	c.restore(file, Selection{OverwriteSettings: true})
	if got := c.policy(failed); !strings.Contains(got, "sqs:PurgeQueue") || !grants(wire.GrantedTopics(got), "newer") {
		t.Errorf("the policy has become %s", got)
	}
}
