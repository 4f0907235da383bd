package testserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Invocation is a batch on its way to a Lambda handler in a test's process. The test packages only call the handler.
type Invocation struct {
	Size    int
	Event   jsontext.Value
	Context Context

	instance *instance
	queue    wire.QueueRef
	batch    []wire.Message
}

// Context has the properties of a handler's context, with the names that they have in Node.js.
type Context struct {
	RequestID       string `json:"awsRequestId"`
	FunctionName    string `json:"functionName"`
	FunctionVersion string `json:"functionVersion"`
	FunctionARN     string `json:"invokedFunctionArn"`
	MemoryLimit     string `json:"memoryLimitInMB"`
	LogGroup        string `json:"logGroupName"`
	LogStream       string `json:"logStreamName"`
	TimeoutSeconds  int    `json:"timeoutSeconds"`
}

func (s *Server) newContext() Context {
	const name, timeout = "test", 15 * 60 // Lambda's longest timeout, which leaves time for a debugger
	var id [16]byte
	rand.Read(id[:])
	return Context{
		RequestID: fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]), FunctionName: name, FunctionVersion: "$LATEST",
		FunctionARN: fmt.Sprintf("arn:aws:lambda:%s:%s:function:%s", s.cfg.Region, s.cfg.Account, name),
		MemoryLimit: "128", LogGroup: "/aws/lambda/" + name, LogStream: name, TimeoutSeconds: timeout,
	}
}

// Invoke receives a batch as Lambda's SQS trigger does. It returns nil if no message is available. queue is a name, URL or ARN.
func (s *Server) Invoke(ctx context.Context, queue string, batchSize int) (*Invocation, error) {
	of := chaos.Select(queue)
	if of.Kind == wire.TopicKind {
		return nil, fmt.Errorf("topic %s stores no messages: name a subscribed queue", of.Name)
	}
	if batchSize < 1 || batchSize > lambda.MaxBatchSize {
		return nil, fmt.Errorf("the batch size must be from 1 to %d, not %d", lambda.MaxBatchSize, batchSize)
	}

	v := &Invocation{Context: s.newContext(), instance: s.current.Load(), queue: wire.QueueRef{Name: of.Name}}
	resp, err := v.instance.faults.DoAsTrigger(ctx, &wire.ReceiveMessageRequest{
		QueueRef: v.queue, MaxNumberOfMessages: wire.Int(int32(batchSize)), WaitTimeSeconds: wire.Int(0),
	})
	if err != nil {
		return nil, fmt.Errorf("cannot receive from queue %q: %s", of.Name, err.Text)
	}

	messages := resp.(*wire.ReceiveMessageResponse).Messages
	if len(messages) == 0 {
		return nil, nil
	}

	for i := range messages {
		m := &messages[i]
		m.MD5OfBody = wire.BodyMD5(m.Body)
		m.MD5OfMessageAttributes = wire.AttributesMD5(m.MessageAttributes)
	}

	v.Event, v.Size = lambda.Event(wire.QueueARN(s.cfg.Region, s.cfg.Account, of.Name), messages)
	v.batch = messages[:v.Size]
	for _, m := range messages[v.Size:] { // they did not fit the event, so they have not failed
		v.instance.Do(ctx, wire.VisibilityRelease.Request(v.queue, m.ReceiptHandle, 0))
	}
	return v, nil
}

// Respond deletes the messages that the handler's response declares handled. reportsFailures is the trigger's ReportBatchItemFailures. If
// it is nil, it follows from the response.
func (v *Invocation) Respond(ctx context.Context, body io.Reader, reportsFailures *bool) {
	response, err := lambda.ReadResponse(body)
	if err == nil && *cmp.Or(reportsFailures, new(lambda.IsBatchResponse(response))) {
		v.settle(ctx, lambda.BatchResults(v.batch, response))
	} else {
		v.settle(ctx, lambda.FailAll(v.batch, err))
	}
}

// Fail records the handler's exception. The batch stays in flight until its visibility timeout and any retry backoff end.
func (v *Invocation) Fail(ctx context.Context, err error) {
	v.settle(ctx, lambda.FailAll(v.batch, err))
}

func (v *Invocation) settle(ctx context.Context, results lambda.Results) {
	handled := &wire.DeleteMessageBatchRequest{QueueRef: v.queue}
	timelines := v.instance.timelines
	for i, err := range results {
		if err == nil {
			handled.Entries = append(handled.Entries, wire.DeleteMessageBatchEntry{ID: strconv.Itoa(i), ReceiptHandle: v.batch[i].ReceiptHandle})
		} else if m := timelines.ByID(v.batch[i].MessageID); m != nil {
			timelines.Add(m, timeline.Event{Kind: timeline.HandlerFailed, Detail: fmt.Sprintf("%.200q", err)})
		}
	}

	if len(handled.Entries) > 0 {
		v.instance.faults.DoAsTrigger(ctx, handled) // as in Lambda, the only effect of a failed delete is another delivery
	}
}

func startInvocation(s *Server, r *http.Request) (any, error) {
	size, err := strconv.Atoi(cmp.Or(r.FormValue("size"), strconv.Itoa(lambda.MaxBatchSize)))
	if err != nil {
		return nil, fmt.Errorf("the batch size must be an integer, not %q", r.FormValue("size"))
	}

	v, err := s.Invoke(r.Context(), r.FormValue("queue"), size)
	if v == nil {
		return nil, err
	}
	v.instance.invocations.Store(v.Context.RequestID, v)
	return v, nil
}

func finishInvocation(s *Server, r *http.Request) (any, error) {
	var reportsFailures *bool
	if r.Form.Has("partial") {
		partial, err := strconv.ParseBool(r.FormValue("partial"))
		if err != nil {
			return nil, errors.New("partial must be true or false")
		}
		reportsFailures = &partial
	}

	v, found := s.current.Load().invocations.LoadAndDelete(r.FormValue("id"))
	switch {
	case !found:
		return nil, fmt.Errorf("no invocation has the ID %q: it has finished, or the server was reset", r.FormValue("id"))
	case r.Form.Has("error"):
		v.(*Invocation).Fail(r.Context(), errors.New(r.FormValue("error")))
	default:
		v.(*Invocation).Respond(r.Context(), r.Body, reportsFailures)
	}
	return nil, nil
}
