package worker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"sqsd/wire"
)

const (
	longPoll = 20 * time.Second
	// requestTimeout ends a request to a node that hangs. An overloaded node responds within 15 seconds.
	requestTimeout = 20 * time.Second
	// settleTimeout limits the retries of a delete, and with them a shutdown while the server is down.
	settleTimeout = time.Minute
)

// queue is the worker's client of one queue.
type queue struct {
	client  *sqs.Client
	url     *string
	explain func(error) error
	outage  outage
	metrics *Metrics

	// Set by open.
	arn        string
	visibility time.Duration
}

func newQueue(c *Config) *queue {
	return &queue{
		client: c.SQS, url: &c.QueueURL, explain: c.Explain, metrics: c.Metrics,
		outage: outage{logger: c.Logger, start: "the queue is unavailable; retrying", end: "the queue is available"},
	}
}

// observe records the result of a request.
func (q *queue) observe(err error) {
	q.outage.observe(q.explain(err))
	q.metrics.queueUp.Store(err == nil)
}

// isPermanent reports whether a retry would fail in the same way.
func isPermanent(err error) bool {
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return true
	}
	resp, ok := errors.AsType[*smithyhttp.ResponseError](err)
	return ok && resp.HTTPStatusCode()/100 == 4 && !retry.IsErrorThrottles(retry.DefaultThrottles).IsErrorThrottle(err).Bool()
}

// open reads the queue's attributes. It waits for a server that is not up yet.
func (q *queue) open(ctx context.Context) error {
	var attempts backoff
	for {
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		out, err := q.client.GetQueueAttributes(attempt, &sqs.GetQueueAttributesInput{
			QueueUrl: q.url, AttributeNames: []types.QueueAttributeName{wire.AttrQueueARN, wire.AttrVisibilityTimeout},
		})
		cancel()
		if isPermanent(err) || ctx.Err() != nil {
			return err
		}
		if q.observe(err); err == nil {
			seconds, _ := strconv.Atoi(out.Attributes[wire.AttrVisibilityTimeout])
			if q.arn, q.visibility = out.Attributes[wire.AttrQueueARN], time.Duration(seconds)*time.Second; q.arn == "" {
				return errors.New("the endpoint did not return the queue's ARN: check that it is an SQS endpoint")
			}
			return nil
		}
		attempts.wait(ctx)
	}
}

func seconds(d time.Duration) int32 { return int32(math.Ceil(d.Seconds())) }

// receive makes one long poll.
func (q *queue) receive(ctx context.Context, batchSize int) (*lease, error) {
	l := &lease{queue: q, length: min(max(q.visibility, minLease), maxLease), received: time.Now()}
	attempt, cancel := context.WithTimeout(ctx, longPoll+requestTimeout)
	defer cancel()
	out, err := q.client.ReceiveMessage(attempt, &sqs.ReceiveMessageInput{
		QueueUrl: q.url, MaxNumberOfMessages: int32(batchSize), WaitTimeSeconds: seconds(longPoll), VisibilityTimeout: seconds(l.length),
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"}, MessageAttributeNames: []string{"All"},
	})
	if ctx.Err() == nil {
		q.observe(err)
	}
	if err != nil {
		return nil, err
	}
	for _, m := range out.Messages {
		l.messages = append(l.messages, fromSDK(m))
	}
	return l, nil
}

func fromSDK(in types.Message) wire.Message {
	m := wire.Message{
		MessageID: aws.ToString(in.MessageId), ReceiptHandle: aws.ToString(in.ReceiptHandle), Body: aws.ToString(in.Body),
		MD5OfBody: aws.ToString(in.MD5OfBody), MD5OfMessageAttributes: aws.ToString(in.MD5OfMessageAttributes),
	}
	for name, value := range in.Attributes {
		m.Attributes = m.Attributes.With(name, value)
	}
	for name, a := range in.MessageAttributes {
		m.MessageAttributes = append(m.MessageAttributes, wire.MessageAttribute{
			Name: name, DataType: aws.ToString(a.DataType), StringValue: aws.ToString(a.StringValue), BinaryValue: a.BinaryValue,
		})
	}
	return m
}

// entry names a message in a batch request.
type entry struct{ id, handle *string }

// batchRequest sends a batch request, and returns its failed entries.
type batchRequest func(context.Context, []entry) ([]types.BatchResultErrorEntry, error)

func (q *queue) delete(ctx context.Context, messages []wire.Message) []error {
	return q.retryBatch(ctx, messages, func(ctx context.Context, entries []entry) ([]types.BatchResultErrorEntry, error) {
		in := &sqs.DeleteMessageBatchInput{QueueUrl: q.url}
		for _, e := range entries {
			in.Entries = append(in.Entries, types.DeleteMessageBatchRequestEntry{Id: e.id, ReceiptHandle: e.handle})
		}
		out, err := q.client.DeleteMessageBatch(ctx, in)
		if err != nil {
			return nil, err
		}
		return out.Failed, nil
	})
}

func (q *queue) hide(ctx context.Context, messages []wire.Message, d time.Duration) []error {
	return q.retryBatch(ctx, messages, func(ctx context.Context, entries []entry) ([]types.BatchResultErrorEntry, error) {
		in := &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: q.url}
		for _, e := range entries {
			in.Entries = append(in.Entries, types.ChangeMessageVisibilityBatchRequestEntry{
				Id: e.id, ReceiptHandle: e.handle, VisibilityTimeout: seconds(d),
			})
		}
		out, err := q.client.ChangeMessageVisibilityBatch(ctx, in)
		if err != nil {
			return nil, err
		}
		return out.Failed, nil
	})
}

// retryBatch repeats a request for the entries that fail temporarily, until ctx ends. It returns the last error of each message.
func (q *queue) retryBatch(ctx context.Context, messages []wire.Message, send batchRequest) []error {
	var pending []entry
	for i := range messages {
		pending = append(pending, entry{new(strconv.Itoa(i)), &messages[i].ReceiptHandle})
	}
	errs := make([]error, len(messages))
	for attempts := new(backoff); len(pending) > 0; {
		attempt, cancel := context.WithTimeout(ctx, requestTimeout)
		failed, err := send(attempt, pending)
		cancel()
		pending = slices.DeleteFunc(pending, func(e entry) (done bool) {
			i, _ := strconv.Atoi(*e.id)
			for _, f := range failed {
				if aws.ToString(f.Id) == *e.id {
					errs[i] = fmt.Errorf("%s: %s", aws.ToString(f.Code), aws.ToString(f.Message))
					return f.SenderFault
				}
			}
			errs[i] = q.explain(err)
			return err == nil || isPermanent(err)
		})
		if len(pending) > 0 && !attempts.wait(ctx) {
			break
		}
	}
	return errs
}
