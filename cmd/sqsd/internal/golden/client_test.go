package golden

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"sqsd/cmd/sqsd/internal/sdkfix"
	"sqsd/jepsen/harness"
)

const (
	queueARN = "arn:aws:sqs:us-east-1:000000000000:"
	topicARN = "arn:aws:sns:us-east-1:000000000000:"
	roleARN  = "arn:aws:iam::000000000000:role/"
)

// client calls a server, and keeps a ledger up to date.
type client struct {
	*ledger
	t        *testing.T
	endpoint string
	signer   signer
}

// signer signs requests at the server's time.
type signer struct{ offset time.Duration }

func (s signer) SignHTTP(
	ctx context.Context, with aws.Credentials, r *http.Request, hash, service, region string, _ time.Time, options ...func(*v4.SignerOptions),
) error {
	return v4.NewSigner().SignHTTP(ctx, with, r, hash, service, region, time.Now().Add(s.offset), options...)
}

// config retries for as long as a busy machine may take to elect a leader.
func (c *client) config(k key) aws.Config {
	const pause = 200 * time.Millisecond
	config := aws.Config{
		BaseEndpoint: &c.endpoint, Region: "us-east-1", HTTPClient: http.DefaultClient,
		Credentials: credentials.NewStaticCredentialsProvider(k.AccessKeyId, k.SecretAccessKey, k.SessionToken),
		Retryer:     func() aws.Retryer { return retry.AddWithMaxBackoffDelay(retry.NewStandard(), pause) },
	}
	config.RetryMaxAttempts = int(harness.WaitLimit / pause)
	config.APIOptions = append(config.APIOptions, sdkfix.KeepResponses)
	return config
}

func (c *client) sqsAs(k key) *sqs.Client {
	return sqs.NewFromConfig(c.config(k), func(o *sqs.Options) { o.HTTPSignerV4 = c.signer })
}

func (c *client) sqs() *sqs.Client { return c.sqsAs(c.Keys[0]) }

func (c *client) sns() *sns.Client {
	return sns.NewFromConfig(c.config(c.Keys[0]), func(o *sns.Options) { o.HTTPSignerV4 = c.signer })
}

// optional returns nil for an empty text.
func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// send returns the message with the ID and sequence number that the server has acknowledged.
func (c *client) send(name string, m message, delay time.Duration) message {
	out, err := c.sqs().SendMessage(c.t.Context(), &sqs.SendMessageInput{
		QueueUrl: &name, MessageBody: &m.Body, DelaySeconds: int32(delay.Seconds()),
		MessageGroupId: optional(m.Group), MessageDeduplicationId: optional(m.DeduplicationID),
		MessageAttributes: map[string]types.MessageAttributeValue{"kind": {DataType: new("String"), StringValue: &m.Kind}},
	})
	must(c.t, err)
	m.ID, m.Sequence, m.Delayed = *out.MessageId, aws.ToString(out.SequenceNumber), delay > 0
	return m
}

// publish is send for a topic.
func (c *client) publish(topic string, m message) message {
	out, err := c.sns().Publish(c.t.Context(), &sns.PublishInput{
		TopicArn: new(topicARN + topic), Message: &m.Body, MessageGroupId: optional(m.Group), MessageDeduplicationId: optional(m.DeduplicationID),
		MessageAttributes: map[string]snstypes.MessageAttributeValue{"kind": {DataType: new("String"), StringValue: &m.Kind}},
	})
	must(c.t, err)
	m.ID, m.Sequence = *out.MessageId, aws.ToString(out.SequenceNumber)
	return m
}

// publishNews publishes to both topics, and records the copies that their subscriptions must deliver.
func (c *client) publishNews(phase string) {
	for i, kind := range []string{"urgent", "routine", "urgent"} {
		m := message{Body: fmt.Sprint("news ", phase, i), Kind: kind}
		c.Queues["news-all"].add(c.publish("news", m))
		if kind == "urgent" {
			c.Queues["news-urgent"].add(m)
		}

		m.Group = "news"
		c.Queues["news.fifo"].add(m)
		m.DeduplicationID = fmt.Sprint(phase, i)
		c.Published = append(c.Published, c.publish("news.fifo", m))
	}
}

func (c *client) receive(name string, limit int32) []types.Message {
	out, err := c.sqs().ReceiveMessage(c.t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: &name, MaxNumberOfMessages: limit, MessageAttributeNames: []string{"All"},
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{types.MessageSystemAttributeNameAll},
	})
	must(c.t, err)
	return out.Messages
}

func (c *client) delete(name, handle string) {
	_, err := c.sqs().DeleteMessage(c.t.Context(), &sqs.DeleteMessageInput{QueueUrl: &name, ReceiptHandle: &handle})
	must(c.t, err)
}

// settings returns a queue's tags, and its attributes, including those that put a tag into effect.
func (c *client) settings(name string) (attributes, tags map[string]string) {
	listed, err := c.sqs().ListQueueTags(c.t.Context(), &sqs.ListQueueTagsInput{QueueUrl: &name})
	must(c.t, err)

	names := []types.QueueAttributeName{types.QueueAttributeNameAll}
	for tag := range listed.Tags {
		if strings.HasPrefix(tag, "sqsd:") {
			names = append(names, types.QueueAttributeName(tag))
		}
	}
	out, err := c.sqs().GetQueueAttributes(c.t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: &name, AttributeNames: names})
	must(c.t, err)
	return out.Attributes, listed.Tags
}

// awaitCounts waits until a queue counts as many messages in each state as the ledger. Transfers between shards take a moment.
func (c *client) awaitCounts(name string) {
	c.t.Helper()
	const format, count = "%v visible, %v in flight and %v delayed messages", "ApproximateNumberOfMessages"
	q := c.Queues[name]
	want := fmt.Sprintf(format, len(q.where(isVisible)), len(q.where(isInFlight)), len(q.where(isDelayed)))

	await(c.t, func() error {
		attributes, _ := c.settings(name)
		if got := fmt.Sprintf(format, attributes[count], attributes[count+"NotVisible"], attributes[count+"Delayed"]); got != want {
			return fmt.Errorf("queue %s has %s, want %s", name, got, want)
		}
		return nil
	})
}

// rejection returns the error code with which the server rejects a key's receive from an empty queue.
func (c *client) rejection(k key) string {
	_, err := c.sqsAs(k).ReceiveMessage(c.t.Context(), &sqs.ReceiveMessageInput{QueueUrl: new("empty")})
	if rejected, ok := errors.AsType[smithy.APIError](err); ok {
		return rejected.ErrorCode()
	}
	must(c.t, err)
	return ""
}

func (c *client) assumeRole() key {
	out, err := sts.NewFromConfig(c.config(key{})).AssumeRoleWithWebIdentity(c.t.Context(), &sts.AssumeRoleWithWebIdentityInput{
		RoleArn: new(roleARN + "checkout"), RoleSessionName: new("golden"), WebIdentityToken: &c.Token,
	})
	must(c.t, err)
	got := out.Credentials
	return key{AccessKeyId: *got.AccessKeyId, SecretAccessKey: *got.SecretAccessKey, SessionToken: *got.SessionToken}
}

// await polls until a check passes, and otherwise fails with its last error.
func await(t *testing.T, check func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.WaitLimit)
	defer cancel()

	var last error
	if harness.Until(ctx, func() bool { last = check(); return last == nil }) != nil {
		t.Fatal(last)
	}
}
