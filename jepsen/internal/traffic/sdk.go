package traffic

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

// Region is the nodes' default region.
const Region = "us-east-1"

// Balancer stands in for a load balancer. It never retries: after a failed attempt, it sends later ones to the next host.
type Balancer struct {
	Client aws.HTTPClient
	Hosts  []string
	First  int  // the index of the host to start with, modulo their number
	Random bool // each attempt goes to a random host instead

	failovers atomic.Int64
}

// Config returns the settings of an SDK that signs its requests for an endpoint, and sends them through the balancer.
func (b *Balancer) Config(endpoint, keyID, secret string) aws.Config {
	return aws.Config{
		Region: Region, BaseEndpoint: &endpoint, HTTPClient: b,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: keyID, SecretAccessKey: secret}, nil
		}),
	}
}

// Do implements the SDK's HTTP client.
func (b *Balancer) Do(r *http.Request) (*http.Response, error) {
	failovers := b.failovers.Load()
	i := (b.First + int(failovers)) % len(b.Hosts)
	if b.Random {
		i = rand.IntN(len(b.Hosts))
	}

	r = r.Clone(r.Context())
	r.Host = cmp.Or(r.Host, r.URL.Host) // the signature covers it
	r.URL.Host = b.Hosts[i]

	response, err := b.Client.Do(r)
	if err != nil || response.StatusCode >= http.StatusInternalServerError {
		b.failovers.CompareAndSwap(failovers, failovers+1)
	}
	return response, err
}

// Consume receives a batch of messages and deletes them. It returns their bodies even if the deletion fails.
func Consume(ctx context.Context, client *sqs.Client, queue *string, waitSeconds int32) (bodies []string, err error) {
	request := &sqs.ReceiveMessageInput{QueueUrl: queue, MaxNumberOfMessages: 10, WaitTimeSeconds: waitSeconds}
	received, err := client.ReceiveMessage(ctx, request)
	if err != nil || len(received.Messages) == 0 {
		return nil, err
	}

	var entries []types.DeleteMessageBatchRequestEntry
	for i, m := range received.Messages {
		bodies = append(bodies, aws.ToString(m.Body))
		entries = append(entries, types.DeleteMessageBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle})
	}

	deleted, err := client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: queue, Entries: entries})
	if err != nil {
		return bodies, err
	}
	return bodies, EntryError("DeleteMessageBatch", deleted.Failed)
}

// EntryError returns the first failure of a batch, or nil.
func EntryError(action string, failed []types.BatchResultErrorEntry) error {
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("%s: an entry failed with %s: %s", action, aws.ToString(failed[0].Code), aws.ToString(failed[0].Message))
}
