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

// sdk is the AWS SDK for Go as a client uses it. It makes one attempt of each call: what the SDK repeats, and what nodes then repeat in its
// place, may take effect twice, and nobody outside can tell.
type sdk struct {
	client   *sqs.Client
	topics   *sns.Client
	by       *Client
	endpoint string   // of the node to ask
	attempt  *Attempt // that is under way
}

// UseSDK makes the client send its SQS requests with the AWS SDK for Go. It always sends SNS requests so.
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
	s.client, s.topics = sqs.NewFromConfig(config), sns.NewFromConfig(config)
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

// Do is the SDK's HTTP client.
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

// ask has the SDK make the call of the same name, with the same members.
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
	// Its members have the names of the protocol but for their case, which encoding/json does not mind.
	if err := stdjson.Unmarshal(text, input.Interface()); err != nil {
		return err
	}
	err, _ = call.Call([]reflect.Value{reflect.ValueOf(ctx), input})[1].Interface().(error)
	return err
}
