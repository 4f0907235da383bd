package main

import (
	"context"
	"encoding/json"
	"log"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// jobTimeout is below the queue's visibility timeout, so that a job ends before another worker can receive it.
const jobTimeout = 20 * time.Second

// Sender delivers a mail. Delivery is at-least-once: if a worker crashes before it deletes the message, a Sender gets the mail again.
type Sender func(context.Context, Mail) error

// Work processes mails until ctx ends, and finishes its current one first. Run it in several goroutines or processes for more throughput.
func (q *Queue) Work(ctx context.Context, send Sender) {
	for ctx.Err() == nil {
		if err := q.workOnce(ctx, send); err != nil && ctx.Err() == nil {
			log.Printf("queue request failed: %v", err)
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	}
}

// workOnce waits for one mail and processes it. It returns only the queue's errors, because the queue retries a failed mail.
func (q *Queue) workOnce(ctx context.Context, send Sender) error {
	received, err := q.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl: q.url, WaitTimeSeconds: 20, MessageSystemAttributeNames: []types.MessageSystemAttributeName{"ApproximateReceiveCount"},
	})
	if err != nil || len(received.Messages) == 0 {
		return err
	}

	message := received.Messages[0]
	ctx = context.WithoutCancel(ctx) // a shutdown must not interrupt the job or its delete
	if err := process(ctx, *message.Body, send); err != nil {
		log.Printf("attempt %s failed: %v", message.Attributes["ApproximateReceiveCount"], err)
		// A timeout of 0 returns the message, which starts its backoff.
		_, err = q.client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{
			QueueUrl: q.url, ReceiptHandle: message.ReceiptHandle, VisibilityTimeout: 0,
		})
		return err
	}

	_, err = q.client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: q.url, ReceiptHandle: message.ReceiptHandle})
	return err
}

func process(ctx context.Context, body string, send Sender) error {
	var mail Mail
	if err := json.Unmarshal([]byte(body), &mail); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, jobTimeout)
	defer cancel()
	return send(ctx, mail)
}
