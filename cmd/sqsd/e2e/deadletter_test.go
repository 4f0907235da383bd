package e2e

import (
	"fmt"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/node/topology"
	"sqsd/wire"
)

// An application whose receive exceeds maxReceiveCount finds the message in the dead-letter queue immediately, even if that queue is in
// another shard.
func TestDeadLetterArrivesBeforeTheReceiveReturns(t *testing.T) {
	const shards, times = 4, 10
	p := start(t, "--data-dir", t.TempDir(), "--shards", fmt.Sprint(shards))
	c := p.client()
	apart := 0
	for i := range times {
		name, dead := fmt.Sprint("jobs-", i), fmt.Sprint("dead-", i)
		if topology.ShardOf(name, shards) != topology.ShardOf(dead, shards) {
			apart++
		}
		deadURL := createQueue(t, c, dead)
		policy := wire.RedrivePolicy{TargetARN: queueARN(dead), MaxReceiveCount: 1}
		out, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{
			QueueName: &name, Attributes: map[string]string{wire.AttrRedrivePolicy: policy.String(), "VisibilityTimeout": "0"},
		})
		must(t, err)
		send(t, c, out.QueueUrl, "poison")
		for _, want := range []int{1, 0} {
			got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: out.QueueUrl})
			must(t, err)
			if len(got.Messages) != want {
				t.Fatalf("received %d messages, want %d", len(got.Messages), want)
			}
		}
		got, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: deadURL})
		must(t, err)
		if bodies(got.Messages) != "poison" {
			t.Errorf("the dead-letter queue of %s has %q", name, bodies(got.Messages))
		}
	}
	if apart < times/2 {
		t.Errorf("only %d of %d queues live in another shard than their dead-letter queues", apart, times)
	}
}

// A dead-letter queue may later deny a source that it allowed when they were linked. The source then keeps delivering the message, even to
// short polls, until the move is allowed again.
func TestMessageStaysInSourceQueueWhileDeadLetterMoveIsDenied(t *testing.T) {
	p := startReady(t, 4)
	for range 4 { // most pairs span two shards
		dead, q := newPreparation(t, p), newPreparation(t, p)
		q.set(wire.AttrRedrivePolicy, policyTo(dead.name))
		q.set("VisibilityTimeout", "0")
		dead.set(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"denyAll"}`)
		q.send("stuck")
		take := func(from *preparation) string {
			got, err := from.c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: from.url})
			must(t, err)
			return bodies(got.Messages)
		}
		for range 4 {
			if got := take(q); got != "stuck" {
				t.Errorf("%s, whose letters %s denies, gave %q", q.name, dead.name, got)
			}
		}
		dead.set(wire.AttrRedriveAllowPolicy, "")
		for take(q) != "" { // again, if it has just become visible
		}
		if got := take(dead); got != "stuck" {
			t.Errorf("the dead-letter queue of %s has %q", q.name, got)
		}
	}
}

// No client uses the queues meanwhile, so the leader must advance the task by itself.
func TestMoveTaskRedrivesMessagesThatWereInFlight(t *testing.T) {
	p := startReady(t, 4)
	q := newPreparation(t, p)
	q.source()
	target := newPreparation(t, p)
	q.send("letter")
	_, err := q.c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: q.url, VisibilityTimeout: 1})
	must(t, err)
	arn, to := q.arn(), target.arn()
	q.must(q.c.StartMessageMoveTask(t.Context(), &sqs.StartMessageMoveTaskInput{SourceArn: &arn, DestinationArn: &to}))
	eventually(t, func() bool {
		tasks, err := q.c.ListMessageMoveTasks(t.Context(), &sqs.ListMessageMoveTasksInput{SourceArn: &arn})
		must(t, err)
		return *tasks.Results[0].Status == wire.MoveTaskCompleted
	})
	if got, err := q.c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: target.url}); err != nil ||
		bodies(got.Messages) != "letter" {
		t.Errorf("the task is over, and its target has %+v, %v", got, err)
	}
}
