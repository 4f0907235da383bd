//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
	"sqsd/wire"
)

const (
	account = "000000000000"
	// A request's attempts outlast a failover.
	attempts   = 40
	retryPause = 250 * time.Millisecond
)

// client is the AWS SDK with one user's key.
type client struct {
	sqs *sqs.Client
	sns *sns.Client
}

var connections = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}

func (c *cluster) newClient(k key) client {
	b := &traffic.Balancer{Client: connections, Hosts: c.Layout.Clients, Random: true}
	config := b.Config(c.Nodes[0].Endpoint, k.ID, k.Secret)
	config.Retryer = func() aws.Retryer {
		return retry.NewStandard(func(o *retry.StandardOptions) {
			o.MaxAttempts = attempts
			o.RateLimiter = ratelimit.None
			o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return retryPause, nil })
		})
	}
	return client{sqs.NewFromConfig(config), sns.NewFromConfig(config)}
}

type key struct{ ID, Secret string }

// userChange is the body of POST /users.
type userChange struct {
	Do       string              `json:"do"`
	User     string              `json:"user,omitempty"`
	Key      string              `json:"key,omitempty"`
	For      string              `json:"for,omitempty"`
	Policies []map[string]string `json:"policies,omitempty"`

	IfNotExists     bool `json:"ifNotExists,omitempty"`
	AcceptsPolicies bool `json:"acceptsPolicies,omitempty"`
}

// changeUsers returns the key that the change has created, if any.
func (c *cluster) changeUsers(ctx context.Context, change userChange) (key, error) {
	request, _ := json.Marshal(change) // cannot fail
	for {
		response, err := c.sockets[steadyNode-1].Post("http://localhost/users", "application/json", bytes.NewReader(request))
		if err != nil {
			return key{}, err
		}
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		switch {
		case err != nil:
			return key{}, err
		case response.StatusCode == http.StatusOK:
			var result struct{ Made key }
			err := json.Unmarshal(body, &result)
			return result.Made, err
		case response.StatusCode < http.StatusInternalServerError || ctx.Err() != nil:
			return key{}, fmt.Errorf("%s: status %d: %s", change.Do, response.StatusCode, body)
		}
		testbed.Sleep(ctx, retryPause)
	}
}

// addUser adds a user with a policy and a key.
func (c *cluster) addUser(ctx context.Context, name string, policy map[string]string) (k key, err error) {
	add := userChange{Do: "AddUser", IfNotExists: true, AcceptsPolicies: true} // it may be retried, or find shards down
	for _, change := range []userChange{add, {Do: "SetPolicies", Policies: []map[string]string{policy}}, {Do: "CreateKey"}} {
		change.User = name
		if k, err = c.changeUsers(ctx, change); err != nil {
			break
		}
	}
	return k, err
}

func queueARN(name string) string { return wire.QueueARN(traffic.Region, account, name) }
func topicARN(name string) string { return wire.TopicARN(traffic.Region, account, name) }

// createQueue creates a queue that accepts the copies of a topic. With deadLetters, a message that is received twice moves there.
func (c client) createQueue(ctx context.Context, name, topic, deadLetters string) error {
	attributes := map[string]string{"VisibilityTimeout": "10"}
	if wire.IsFIFO(name) {
		attributes["FifoQueue"], attributes["ContentBasedDeduplication"] = "true", "true"
	}
	if topic != "" {
		attributes["Policy"] = fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":"sns.amazonaws.com"},`+
			`"Action":"sqs:SendMessage","Condition":{"ArnEquals":{"aws:SourceArn":%q}}}]}`, topicARN(topic))
	}
	if deadLetters != "" {
		attributes["RedrivePolicy"] = fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, queueARN(deadLetters))
	}
	_, err := c.sqs.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name, Attributes: attributes, Tags: map[string]string{"name": name}})
	return err
}

// subscribe subscribes a queue to the messages whose attribute "to" is its name.
func (c client) subscribe(ctx context.Context, topic, queue string) (*sns.SubscribeOutput, error) {
	return c.sns.Subscribe(ctx, &sns.SubscribeInput{
		TopicArn: new(topicARN(topic)), Protocol: new("sqs"), Endpoint: new(queueARN(queue)),
		Attributes: map[string]string{"RawMessageDelivery": "true", "FilterPolicy": fmt.Sprintf(`{"to":[%q]}`, queue)},
	})
}

// publish publishes a message for one subscribed queue.
func (c client) publish(ctx context.Context, topic, queue, body string) error {
	_, err := c.sns.Publish(ctx, &sns.PublishInput{
		TopicArn: new(topicARN(topic)), Message: &body, MessageGroupId: groupFor(topic),
		MessageAttributes: map[string]snstypes.MessageAttributeValue{"to": {DataType: new("String"), StringValue: &queue}},
	})
	return err
}

// groupFor returns a new message group for a FIFO or fair queue, and otherwise nil.
func groupFor(name string) *string {
	if wire.IsFIFO(name) || strings.HasSuffix(name, "fair") {
		return new(fmt.Sprint("group-", rand.Uint64()))
	}
	return nil
}
