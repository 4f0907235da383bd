// Package suite runs Watermill's generic Pub/Sub tests on its SNS publisher and subscriber. Run by the tests of package interop.
//
// The SNS tests in watermill-aws itself cannot be used: they subscribe to topics that do not exist, which AWS and sqsd reject.
package suite

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-aws/sns"
	"github.com/ThreeDotsLabs/watermill-aws/sqs"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/tests"
	"github.com/aws/aws-sdk-go-v2/config"
)

func TestPubSub(t *testing.T) {
	tests.TestPubSub(t, tests.Features{ConsumerGroups: true, Persistent: true},
		func(t *testing.T) (message.Publisher, message.Subscriber) {
			return connect(t, sns.GenerateSqsQueueNameEqualToTopicName)
		},
		func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
			return connect(t, func(context.Context, sns.TopicArn) (string, error) { return group, nil })
		})
}

func connect(t *testing.T, queueName sns.GenerateSqsQueueNameFn) (message.Publisher, message.Subscriber) {
	t.Helper()
	settings, err := config.LoadDefaultConfig(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	arns, err := sns.NewGenerateArnTopicResolver("000000000000", settings.Region)
	if err != nil {
		t.Fatal(err)
	}
	logger := watermill.NopLogger{}
	publisher, err := sns.NewPublisher(sns.PublisherConfig{AWSConfig: settings, TopicResolver: arns}, logger)
	if err != nil {
		t.Fatal(err)
	}
	// The tests expect a rejected message again within seconds, and the subscriber leaves that to the visibility timeout.
	queues := sqs.SubscriberConfig{AWSConfig: settings, QueueConfigAttributes: sqs.QueueConfigAttributes{VisibilityTimeout: "1"}}
	topics := sns.SubscriberConfig{AWSConfig: settings, TopicResolver: topicCreator{publisher}, GenerateSqsQueueName: queueName}
	subscriber, err := sns.NewSubscriber(topics, queues, logger)
	if err != nil {
		t.Fatal(err)
	}
	return publisher, subscriber
}

// topicCreator creates a topic before the subscriber uses it. Watermill's subscriber creates only queues and subscriptions.
type topicCreator struct{ publisher *sns.Publisher }

func (c topicCreator) ResolveTopic(ctx context.Context, topic string) (sns.TopicArn, error) {
	arn, err := c.publisher.CreateTopic(ctx, topic)
	return sns.TopicArn(arn), err
}
