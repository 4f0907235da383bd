package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/cmd/sqsd/internal/sdkfix"
	"sqsd/node/topology"
	"sqsd/wire"
)

// client returns an SDK client that is configured like an application's.
func (p *process) client(options ...func(*sqs.Options)) *sqs.Client {
	o := sqs.Options{BaseEndpoint: aws.String(p.endpoint), Region: "us-east-1", Credentials: staticKey("any", "any", "")}
	if p.http.Transport != nil {
		o.HTTPClient = &http.Client{Transport: p.http.Transport}
	}
	o.APIOptions = append(o.APIOptions, sdkfix.KeepResponses)
	return sqs.New(o, options...)
}

func staticKey(accessKey, secret, token string) aws.CredentialsProviderFunc {
	return func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: accessKey, SecretAccessKey: secret, SessionToken: token}, nil
	}
}

// as returns a client with the given credentials.
func (p *process) as(accessKey, secret, token string, options ...func(*sqs.Options)) *sqs.Client {
	options = append(options, func(o *sqs.Options) { o.Credentials = staticKey(accessKey, secret, token) })
	return p.client(options...)
}

// member returns a client for a profile of teamFile.
func (p *process) member(name string) *sqs.Client { return p.as(name, name, "") }

// pair is an access key that a command has created.
type pair struct{ AccessKeyId, SecretAccessKey, SessionToken string }

// by returns a client that signs with a key.
func (p *process) by(k pair) *sqs.Client {
	return p.as(k.AccessKeyId, k.SecretAccessKey, k.SessionToken)
}

func createQueue(t *testing.T, c *sqs.Client, name string) *string {
	t.Helper()
	out, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name})
	must(t, err)
	return out.QueueUrl
}

func send(t *testing.T, c *sqs.Client, url *string, body string) {
	t.Helper()
	_, err := c.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: &body})
	must(t, err)
}

func receive(t *testing.T, c *sqs.Client, url *string, n int32) []types.Message {
	t.Helper()
	out, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{
		QueueUrl: url, MaxNumberOfMessages: n, WaitTimeSeconds: 10,
	})
	must(t, err)
	return out.Messages
}

// bodies joins the bodies of messages with spaces.
func bodies(messages []types.Message) string {
	var all []string
	for _, m := range messages {
		all = append(all, *m.Body)
	}
	return strings.Join(all, " ")
}

// visible returns the number of visible messages in a queue.
func visible(t *testing.T, c *sqs.Client, queue string) string {
	t.Helper()
	name := types.QueueAttributeNameApproximateNumberOfMessages
	out, err := c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: &queue, AttributeNames: []types.QueueAttributeName{name},
	})
	must(t, err)
	return out.Attributes[string(name)]
}

func wantCounters(t *testing.T, c *sqs.Client, url *string, visible, inFlight int) {
	t.Helper()
	got, err := c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: url, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	must(t, err)
	for name, want := range map[string]int{
		"ApproximateNumberOfMessages": visible, "ApproximateNumberOfMessagesNotVisible": inFlight,
	} {
		if got.Attributes[name] != fmt.Sprint(want) {
			t.Errorf("%s is %s, want %d", name, got.Attributes[name], want)
		}
	}
}

// stored returns a queue's ApproximateNumberOfMessages.
func (p *process) stored(t *testing.T, url *string) string {
	t.Helper()
	const name = types.QueueAttributeNameApproximateNumberOfMessages
	out, err := p.client().GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{
		QueueUrl: url, AttributeNames: []types.QueueAttributeName{name},
	})
	must(t, err)
	return out.Attributes[string(name)]
}

func queueARN(name string) string { return "arn:aws:sqs:us-east-1:000000000000:" + name }

// topics returns an SNS client. It retries through a failover.
func (p *process) topics(key string) *sns.Client {
	return sns.New(sns.Options{BaseEndpoint: &p.endpoint, Region: "us-east-1", Credentials: staticKey(key, key, ""), RetryMaxAttempts: 10})
}

func createTopic(t *testing.T, c *sns.Client, name string) *string {
	t.Helper()
	fifo := map[string]string{"FifoTopic": fmt.Sprint(strings.HasSuffix(name, ".fifo"))}
	out, err := c.CreateTopic(t.Context(), &sns.CreateTopicInput{Name: &name, Attributes: fifo})
	must(t, err)
	return out.TopicArn
}

var rawDelivery = map[string]string{"RawMessageDelivery": "true"}

func subscribe(t *testing.T, c *sns.Client, topic *string, queue string, attributes map[string]string) *string {
	t.Helper()
	out, err := c.Subscribe(t.Context(), &sns.SubscribeInput{
		TopicArn: topic, Protocol: new("sqs"), Endpoint: new(queueARN(queue)), Attributes: attributes,
	})
	must(t, err)
	return out.SubscriptionArn
}

func publish(t *testing.T, c *sns.Client, topic *string, message string) {
	t.Helper()
	_, err := c.Publish(t.Context(), &sns.PublishInput{TopicArn: topic, Message: &message})
	must(t, err)
}

func body(t *testing.T, resp *http.Response) string {
	t.Helper()
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	return string(text)
}

func queueKey(name string) string { return name }

func topicKey(name string) string { return wire.Topic(name).Key() }

// nameInShard formats numbers until the name's key hashes to a shard.
func nameInShard(format string, key func(string) string, shard, shards int) string {
	for i := 0; ; i++ {
		if name := fmt.Sprintf(format, i); int(topology.ShardOf(key(name), shards)) == shard {
			return name
		}
	}
}
