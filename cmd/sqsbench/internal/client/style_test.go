package client

import (
	"context"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// echo puts what it understood of a request into the IDs of its response.
type echo struct{}

func (echo) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	sent := func(m *wire.NewMessage) wire.SendMessageResponse {
		return wire.SendMessageResponse{MessageID: m.MessageBody + m.MessageAttributes[0].StringValue}
	}
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		return new(sent(&r.NewMessage)), nil
	case *wire.SendMessageBatchRequest:
		return &wire.SendMessageBatchResponse{
			Successful: []wire.SendMessageBatchResult{{ID: "1", SendMessageResponse: sent(&r.Entries[1].NewMessage)}},
			Failed:     []wire.BatchResultError{{ID: "0", Code: "Full"}},
		}, nil
	case *wire.ReceiveMessageRequest:
		return &wire.ReceiveMessageResponse{Messages: []wire.Message{
			{MessageID: r.AttributeNames[0], ReceiptHandle: "a", Body: "<Message>"}, {MessageID: r.MessageAttributeNames[0], ReceiptHandle: "b"},
		}}, nil
	}
	return nil, wire.NoSuchQueue()
}

func TestServerUnderstandsStyledRequestsInBothProtocols(t *testing.T) {
	verifier, _ := sigv4.NewVerifier(sigv4.Config{Now: time.Now, Lookup: func(context.Context, string) (sigv4.Credential, *wire.Error) {
		return sigv4.Credential{Secret: "secret"}, nil
	}})
	handler, _ := httpapi.NewHandler(echo{}, httpapi.Config{Verifier: verifier})
	server := httptest.NewServer(handler)
	defer server.Close()
	c := connectTo(t, server.URL, NewSigner(aws.Credentials{AccessKeyID: "AKID", SecretAccessKey: "secret"}, "us-east-1"))
	for _, query := range []bool{false, true} {
		c.Style = Style{SDKHeaders: true, Query: query, Attributes: Attributes{{"b", "2"}, {"a", "+1"}}}
		if ids, err := c.Send("q", "", []string{"x %"}); !slices.Equal(ids, []string{"x %+1"}) || err != nil {
			t.Errorf("query %v: send: %q, %v", query, ids, err)
		}
		if ids, err := c.Send("q", "", []string{"x", "y"}); !slices.Equal(ids, []string{"y+1"}) || CodeOf(err) != "Full" {
			t.Errorf("query %v: batch: %q, %v", query, ids, err)
		}
		got, err := c.Receive("q", 2, 0, time.Second)
		if !slices.Equal(got, []Delivery{{"All", "a"}, {"All", "b"}}) || err != nil {
			t.Errorf("query %v: receive: %q, %v", query, got, err)
		}
		if err := c.Delete("q", got); CodeOf(err) != wire.QueueDoesNotExist.Query() {
			t.Errorf("query %v: delete: %v", query, err)
		}
	}
}
