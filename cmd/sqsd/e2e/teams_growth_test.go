//go:build unix

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// replayFullDeadLetterQueue fails a team's messages until its dead-letter queue stops the source, and then runs the usual replay script.
func replayFullDeadLetterQueue(t *testing.T, m *team, at *child) {
	ctx, source, failed := t.Context(), m.name+"-old", m.name+"-old-failed"
	at.users(t, "queue create "+source+" --dead-letter-queue "+failed+" --max-receives 1")
	at.users(t, "queue set "+failed+" --max-bytes 1MB")
	producer := at.as(m.key.AccessKeyId, m.key.SecretAccessKey, "", withoutRetries)

	const letters = 5 // of 300 kB
	for range letters {
		send(t, m.queues, &source, *noise())
	}
	eventually(t, func() bool {
		_, err := m.queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &source, MaxNumberOfMessages: 10, VisibilityTimeout: 1})
		must(t, err)
		out, err := m.queues.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
			QueueUrl: &failed, AttributeNames: []types.QueueAttributeName{"All"},
		})
		must(t, err)
		return out.Attributes["ApproximateNumberOfMessages"] == fmt.Sprint(letters)
	})
	eventually(t, func() bool {
		_, err := producer.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: &source, MessageBody: new("new")})
		return strings.Contains(fmt.Sprint(err), "dead-letter queue "+failed)
	})

	for range letters {
		out, err := m.queues.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &failed, VisibilityTimeout: 300, WaitTimeSeconds: 5})
		must(t, err)
		eventually(t, func() bool { // as an SDK's retries would, until the next measurement
			_, err = producer.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: &source, MessageBody: out.Messages[0].Body})
			return err == nil
		})
		_, err = m.queues.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &failed, ReceiptHandle: out.Messages[0].ReceiptHandle})
		must(t, err)
	}

	deleteQueues(t, at, source, failed)
}

// fillDisksThroughSubscriber lets a team publish to another team's queue that has no consumer, until the disks are low on space. The
// bystander's backlog is within its quota, but too large for a small queue.
func fillDisksThroughSubscriber(t *testing.T, publisher, bystander *team, at *child, dataDirs []string) {
	ctx, topic, backlog := t.Context(), publisher.name+"-audit", bystander.name+"-backlog"
	at.users(t, "quota set audit- --max-bytes 4MB")
	at.users(t, "queue create audit-in")
	at.users(t, "queue create "+backlog)
	createTopic(t, publisher.topics, topic)
	at.users(t, "topic subscribe "+topic+" audit-in --raw")
	for range 9 {
		send(t, bystander.queues, &backlog, *noise())
	}

	const reserve = 128 << 20
	for _, dir := range dataDirs {
		leaveFree(t, filepath.Dir(dir), reserve+20<<20)
	}

	arn, once := "arn:aws:sns:us-east-1:000000000000:"+topic, func(o *sns.Options) { o.RetryMaxAttempts = 1 }
	publish := func() error {
		_, err := publisher.topics.Publish(ctx, &sns.PublishInput{TopicArn: &arn, Message: new((*noise())[:250_000])}, once)
		return err
	}
	var err error
	for err == nil {
		err = publish()
	}
	wantParts(t, err.Error(), "low on disk space")
	for range 20 {
		_ = publish() // rejected, unless a compaction has freed some space
		send(t, bystander.queues, &backlog, "meanwhile")
	}

	for _, dir := range dataDirs {
		must(t, os.Remove(filepath.Join(filepath.Dir(dir), "other")))
	}
	eventually(t, func() bool { return publish() == nil })
	_, err = publisher.topics.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: &arn})
	must(t, err)
	deleteQueues(t, at, "audit-in", backlog)
}

func deleteQueues(t *testing.T, at *child, names ...string) {
	for _, name := range names {
		at.users(t, "queue delete "+name+" --yes")
	}
}
