package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"sqsd/wire"
)

// fakeBackend records requests and returns a canned response or error. Only the queues "q" and "q.fifo" exist.
type fakeBackend struct {
	mu       sync.Mutex
	got      []wire.Request // all requests except GetQueueUrl, which the handler uses as an existence check
	response wire.Response
	err      *wire.Error
}

func (b *fakeBackend) Do(_ context.Context, req wire.Request) (wire.Response, *wire.Error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if lookup, ok := req.(*wire.GetQueueURLRequest); ok {
		if lookup.QueueName != "q" && lookup.QueueName != "q.fifo" {
			return nil, wire.NoSuchQueue()
		}
		return &wire.GetQueueURLResponse{QueueURL: lookup.QueueName}, nil
	}
	b.got = append(b.got, req)
	if b.err != nil {
		return nil, b.err
	}
	if b.response != nil {
		return b.response, nil
	}
	return emptyResponse(req), nil
}

// emptyResponse returns an empty response of the type that req expects.
func emptyResponse(req wire.Request) wire.Response {
	switch req.(type) {
	case *wire.CreateQueueRequest:
		return &wire.CreateQueueResponse{}
	case *wire.ListQueuesRequest:
		return &wire.ListQueuesResponse{}
	case *wire.GetQueueAttributesRequest:
		return &wire.GetQueueAttributesResponse{}
	case *wire.SendMessageRequest:
		return &wire.SendMessageResponse{}
	case *wire.SendMessageBatchRequest:
		return &wire.SendMessageBatchResponse{}
	case *wire.ReceiveMessageRequest:
		return &wire.ReceiveMessageResponse{}
	case *wire.DeleteMessageBatchRequest, *wire.ChangeMessageVisibilityBatchRequest:
		return &wire.BatchResponse{}
	case *wire.ListDeadLetterSourceQueuesRequest:
		return &wire.ListDeadLetterSourceQueuesResponse{}
	case *wire.ListQueueTagsRequest:
		return &wire.ListQueueTagsResponse{}
	case *wire.StartMessageMoveTaskRequest:
		return &wire.StartMessageMoveTaskResponse{}
	case *wire.CancelMessageMoveTaskRequest:
		return &wire.CancelMessageMoveTaskResponse{}
	case *wire.ListMessageMoveTasksRequest:
		return &wire.ListMessageMoveTasksResponse{}
	}
	return wire.Empty{}
}

// newTestHandler returns a handler whose request ID is always "request-1".
func newTestHandler(t testing.TB, backend wire.Backend, config Config) *Handler {
	t.Helper()
	config.requestID = func() string { return "request-1" }
	h, err := NewHandler(backend, config)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// post serves a JSON protocol request. headers holds alternating names and values.
func post(h http.Handler, operation, body string, headers ...string) *httptest.ResponseRecorder {
	r := jsonCall(operation, body)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// jsonCall returns a JSON protocol request.
func jsonCall(operation, body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "http://sqs.test/", strings.NewReader(body))
	asJSON(operation)(r)
	return r
}

func asJSON(operation string) func(*http.Request) {
	return func(r *http.Request) {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS."+operation)
	}
}

// formCall returns a Query protocol request with its parameters in the body.
func formCall(address, parameters string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "http://sqs.test"+address, strings.NewReader(parameters))
	asForm(r)
	return r
}

func asForm(r *http.Request) { r.Header.Set("Content-Type", "application/x-www-form-urlencoded") }

func newRequest(operation string) wire.Request {
	req, _ := wire.NewRequest(operation)
	return req
}
