package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

const maxAttempts = 3

// Mail is a job. Its JSON is the body of a message.
type Mail struct {
	To   string `json:"to"`
	Text string `json:"text"`
}

// Queue is the queue of mails to send.
type Queue struct {
	client         *sqs.Client
	url, failedURL *string
}

// OpenQueue creates the queue and its dead-letter queue. It is idempotent, so every process can call it at startup.
func OpenQueue(ctx context.Context, client *sqs.Client) (*Queue, error) {
	failed, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{
		QueueName:  aws.String("mail-failed"),
		Attributes: map[string]string{"MessageRetentionPeriod": "1209600"}, // 14 days, the maximum
	})
	if err != nil {
		return nil, err
	}

	described, err := client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: failed.QueueUrl, AttributeNames: []types.QueueAttributeName{"QueueArn"},
	})
	if err != nil {
		return nil, err
	}

	redrive := fmt.Sprintf(`{"deadLetterTargetArn": %q, "maxReceiveCount": %d}`, described.Attributes["QueueArn"], maxAttempts)
	mail, err := client.CreateQueue(ctx, &sqs.CreateQueueInput{
		QueueName:  aws.String("mail"),
		Attributes: map[string]string{"VisibilityTimeout": "30", "RedrivePolicy": redrive},
		Tags:       map[string]string{"sqsd:retry-backoff": "initial=1s factor=2"}, // short, so that you can watch it
	})
	if err != nil {
		return nil, err
	}

	return &Queue{client: client, url: mail.QueueUrl, failedURL: failed.QueueUrl}, nil
}

// Enqueue returns once the server has stored the mail.
func (q *Queue) Enqueue(ctx context.Context, mail Mail) error {
	body, err := json.Marshal(mail)
	if err != nil {
		return err
	}
	_, err = q.client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: q.url, MessageBody: aws.String(string(body))})
	return err
}

// Pending counts the mails that are waiting, in progress or in backoff.
func (q *Queue) Pending(ctx context.Context) (int, error) { return q.count(ctx, q.url) }

// Failed counts the dead letters.
func (q *Queue) Failed(ctx context.Context) (int, error) { return q.count(ctx, q.failedURL) }

func (q *Queue) count(ctx context.Context, url *string) (int, error) {
	counters, err := q.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: url, AttributeNames: []types.QueueAttributeName{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"},
	})
	if err != nil {
		return 0, err
	}

	total := 0
	for _, value := range counters.Attributes {
		n, err := strconv.Atoi(value)
		if err != nil {
			return 0, err
		}
		total += n
	}
	return total, nil
}
