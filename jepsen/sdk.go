package jepsen

import (
	"bytes"
	"context"
	stdjson "encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/go-json-experiment/json"

	"sqsd/wire"
)

// sdk adapts the AWS SDK for Go to a Client. Retries are disabled: a request that the SDK retries, or that nodes then retry on its behalf,
// may take effect twice without the history showing it.
type sdk struct {
	client   *sqs.Client
	topics   *sns.Client
	by       *Client
	endpoint string   // the target node
	attempt  *Attempt // in progress
}

// UseSDK makes the client send its SQS requests with the AWS SDK for Go. SNS requests always use it.
func (c *Client) UseSDK() { c.usesSDK = true }

const region = "us-east-1"

func newSDK(c *Client) *sdk {
	s := &sdk{by: c}
	config := aws.Config{
		Region: region, BaseEndpoint: aws.String(c.nodes[0].Endpoint), HTTPClient: s, RetryMaxAttempts: 1,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "x", SecretAccessKey: "x"}, nil
		}),
	}
	s.client = sqs.NewFromConfig(config)
	s.topics = sns.NewFromConfig(config)
	return s
}

// exchange makes one call and fills in the attempt's outcome.
func (s *sdk) exchange(ctx context.Context, endpoint string, a *Attempt) {
	s.endpoint, s.attempt = endpoint, a
	err := s.ask(ctx, a)
	switch {
	case err == nil:
	case a.Outcome == 0 && ctx.Err() != nil:
		a.Outcome, a.Problem = Abandoned, err
	case a.Outcome == 0, a.Outcome == Succeeded:
		a.Outcome, a.Problem = Malformed, fmt.Errorf("the SDK rejects the response: %w", err)
	}
}

// Do implements the SDK's HTTP client.
func (s *sdk) Do(r *http.Request) (*http.Response, error) {
	to, err := url.Parse(s.endpoint)
	if err != nil {
		return nil, err
	}
	r.URL.Host, r.Host = to.Host, ""

	answer, body := s.by.carry(r, s.attempt)
	if answer == nil {
		return nil, s.attempt.Problem
	}
	answer.Body = io.NopCloser(bytes.NewReader(body))
	return answer, nil
}

// ask calls the SDK method that is named after the request's action, with the same fields.
func (s *sdk) ask(ctx context.Context, a *Attempt) error {
	req := a.Request
	if req.Resource().Kind == wire.TopicKind {
		return s.askSNS(ctx, a)
	}

	text, err := json.Marshal(req)
	if err != nil {
		return err
	}

	call := reflect.ValueOf(s.client).MethodByName(req.Action())
	input := reflect.New(call.Type().In(1).Elem())
	// The input's field names match the protocol's except for case, which encoding/json ignores.
	if err := stdjson.Unmarshal(text, input.Interface()); err != nil {
		return err
	}
	err, _ = call.Call([]reflect.Value{reflect.ValueOf(ctx), input})[1].Interface().(error)
	return err
}
