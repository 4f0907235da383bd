package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// uniqueName names the queue and the topic. A deleted queue's name cannot be reused for a minute.
var uniqueName = "promcheck-" + rand.Text()[:8]

// workload makes the series of queues, topics and requests exist.
type workload struct {
	sqs          *sqs.Client
	sns          *sns.Client
	queue, topic *string
}

func newWorkload(ctx context.Context, endpoint string) (*workload, error) {
	settings, err := config.LoadDefaultConfig(ctx, config.WithBaseEndpoint(endpoint), config.WithDefaultRegion("us-east-1"),
		config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	if err != nil {
		return nil, err
	}

	w := &workload{sqs: sqs.NewFromConfig(settings), sns: sns.NewFromConfig(settings)}
	queue, err := w.sqs.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: new(uniqueName)})
	if err != nil {
		return nil, err
	}
	topic, err := w.sns.CreateTopic(ctx, &sns.CreateTopicInput{Name: new(uniqueName)})
	if err != nil {
		return nil, err
	}

	w.queue, w.topic = queue.QueueUrl, topic.TopicArn
	return w, nil
}

// step sends, publishes and makes one request that fails.
func (w *workload) step(ctx context.Context) error {
	_, sent := w.sqs.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: w.queue, MessageBody: new("x")})
	_, published := w.sns.Publish(ctx, &sns.PublishInput{TopicArn: w.topic, Message: new("x")})
	_, err := w.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new(uniqueName + "-absent")})
	if _, absent := errors.AsType[*types.QueueDoesNotExist](err); !absent {
		return fmt.Errorf("looking up an absent queue: %v", err)
	}
	return errors.Join(sent, published)
}

func (w *workload) remove(ctx context.Context) error {
	_, queue := w.sqs.DeleteQueue(ctx, &sqs.DeleteQueueInput{QueueUrl: w.queue})
	_, topic := w.sns.DeleteTopic(ctx, &sns.DeleteTopicInput{TopicArn: w.topic})
	return errors.Join(queue, topic)
}
