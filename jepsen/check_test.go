package jepsen

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// scripted starts a fake node that returns the given responses in order, whatever the requests.
func scripted(t *testing.T, answers ...string) *Node {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if len(answers) == 0 {
			t.Error("more requests than answers")
			return
		}
		io.WriteString(w, answers[0])
		answers = answers[1:]
	}))
	t.Cleanup(server.Close)
	return &Node{ID: 1, Endpoint: server.URL}
}

// The recorded history must be sufficient for the model to detect a violation.
func TestCheckFindsViolations(t *testing.T) {
	const (
		sent     = `{"MessageId":"m","MD5OfMessageBody":"0cc175b9c0f1b6a831c399e269772661"}`
		received = `{"Messages":[{"MessageId":"m","ReceiptHandle":"h1","Body":"a","MD5OfBody":"0cc175b9c0f1b6a831c399e269772661"}]}`
		again    = `{"Messages":[{"MessageId":"m","ReceiptHandle":"h2","Body":"a","MD5OfBody":"0cc175b9c0f1b6a831c399e269772661"}]}`
	)
	create := &wire.CreateQueueRequest{QueueName: "q"}
	receive := &wire.ReceiveMessageRequest{QueueRef: ref("q"), VisibilityTimeout: wire.Int(30)}
	remove := &wire.DeleteMessageRequest{QueueRef: ref("q"), ReceiptHandle: "h1"}
	const created = `{"QueueUrl":"http://host/000000000000/q"}`
	for _, test := range []struct {
		name     string
		requests []wire.Request
		answers  []string
		broken   model.Guarantee
	}{
		{"nothing", []wire.Request{create, send("q", "a"), receive, remove}, []string{created, sent, received, ""}, ""},
		{"lost message", []wire.Request{create, send("q", "a")}, []string{created, sent}, model.Durable},
		{"two holders", []wire.Request{
			create, send("q", "a"), receive, receive, remove,
		}, []string{created, sent, received, again, ""}, model.ExclusiveDelivery},
		{"deleted message", []wire.Request{
			create, send("q", "a"), receive, remove, receive,
		}, []string{created, sent, received, "", again}, model.FinalDelete},
	} {
		t.Run(test.name, func(t *testing.T) {
			history := NewHistory()
			c := NewClient(0, []*Node{scripted(t, test.answers...)}, 0, history)
			defer c.Close()
			for _, req := range test.requests {
				if a := c.Attempt(withWaitLimit(t), req); a.Outcome != Succeeded {
					t.Fatalf("%s: %v %v", req.Action(), a.Outcome, a.Problem)
				}
			}
			got := Check(history, nil, history.Now()).Failures
			if test.broken == "" {
				if len(got) != 0 {
					t.Errorf("got %v", got)
				}
				return
			}
			for _, err := range got {
				if v, ok := errors.AsType[*model.Violation](err); ok && v.Guarantee == test.broken && v.Queue == "q" {
					return
				}
			}
			t.Errorf("%s broken is not among %v", test.broken, got)
		})
	}
}

func TestCheckTimesLongPolls(t *testing.T) {
	const ms = int64(time.Millisecond)
	md5 := "0cc175b9c0f1b6a831c399e269772661"
	message := wire.Message{MessageID: "m", ReceiptHandle: "h", Body: "a", MD5OfBody: md5}
	for name, c := range map[string]struct {
		// When the responses arrive. The send starts at 100 ms, and another client's request at 500 ms.
		sent, other, received int64
		disturbed             []model.Span
		late                  bool
	}{
		"prompt":                 {110 * ms, 510 * ms, 120 * ms, nil, false},
		"late":                   {110 * ms, 510 * ms, 1000 * ms, nil, true},
		"late during a fault":    {110 * ms, 510 * ms, 1000 * ms, []model.Span{{From: 500 * ms, To: 600 * ms}}, false},
		"late after a fault":     {110 * ms, 510 * ms, 1000 * ms, []model.Span{{From: 1 * ms, To: 5 * ms}}, true},
		"late while others wait": {110 * ms, 900 * ms, 1000 * ms, nil, false},
	} {
		history := NewHistory()
		for _, o := range []model.Operation{
			{Return: ms, Request: &wire.CreateQueueRequest{QueueName: "q"}, Response: &wire.CreateQueueResponse{QueueURL: "q"}},
			{Call: 100 * ms, Return: c.sent, Request: send("q", "a"), Response: &wire.SendMessageResponse{MessageID: "m", MD5OfMessageBody: md5}},
			{Call: 500 * ms, Return: c.other, Request: &wire.GetQueueURLRequest{QueueName: "q"}, Response: &wire.GetQueueURLResponse{QueueURL: "q"}},
			{Call: 10 * ms, Return: c.received, Request: receive("q", 1, 30),
				Response: &wire.ReceiveMessageResponse{Messages: []wire.Message{message}}},
		} {
			history.Add(&Attempt{Outcome: Succeeded, Operation: o})
		}
		got := Check(history, c.disturbed, 0).Violations
		if late := len(got) == 1 && got[0].Guarantee == model.PromptDelivery; late != c.late || (!late && len(got) > 0) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestCheckReportsAtMostTenFailuresPerKind(t *testing.T) {
	history := NewHistory()
	for range 2 * maxFailures {
		history.Add(&Attempt{Outcome: Malformed, Operation: model.Operation{Request: send("q", "a"), Unknown: true}})
	}
	if got := Check(history, nil, int64(time.Second)).Failures; len(got) != maxFailures {
		t.Errorf("%d failures", len(got))
	}
}

func TestWrongStatuses(t *testing.T) {
	attempt := func(req wire.Request, o Outcome, code wire.Code) *Attempt {
		a := &Attempt{Outcome: o, Operation: model.Operation{Request: req}}
		if o == Rejected {
			a.Err = wire.Errorf(code, "text")
		}
		return a
	}
	remove, change := &wire.DeleteMessageRequest{}, &wire.ChangeMessageVisibilityRequest{}
	removeFIFO := &wire.DeleteMessageRequest{QueueRef: ref("q.fifo")}
	batch := attempt(&wire.SendMessageBatchRequest{}, Succeeded, 0)
	batch.Response = &wire.SendMessageBatchResponse{Failed: []wire.BatchResultError{{ID: "1"}}}
	for _, test := range []struct {
		name  string
		a     *Attempt
		wrong bool
	}{
		{"success", attempt(remove, Succeeded, 0), false},
		{"unavailable", attempt(remove, Unavailable, 0), false},
		{"broken connection", attempt(remove, Broken, 0), false},
		{"timeout", attempt(remove, TimedOut, 0), false},
		{"refused delete", attempt(remove, Rejected, wire.ReceiptHandleIsInvalid), true},
		{"internal failure", attempt(remove, Rejected, wire.InternalFailure), true},
		{"malformed", attempt(remove, Malformed, 0), true},
		{"change under a stale handle", attempt(change, Rejected, wire.ReceiptHandleIsInvalid), false},
		{"change of nothing", attempt(change, Rejected, wire.InvalidParameterValue), false},
		{"change of a missing queue", attempt(change, Rejected, wire.QueueDoesNotExist), true},
		{"delete under a stale handle in a FIFO queue", attempt(removeFIFO, Rejected, wire.InvalidParameterValue), false},
		{"delete in a missing FIFO queue", attempt(removeFIFO, Rejected, wire.QueueDoesNotExist), true},
		{"half a batch", batch, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := wrongStatuses([]*Attempt{test.a}); (len(got) > 0) != test.wrong {
				t.Errorf("got %v", got)
			}
		})
	}
}

func TestBatchDeleteMayFailOnlyForExpiredFIFOHandles(t *testing.T) {
	for _, test := range []struct {
		queue string
		after time.Duration
		wrong bool
	}{{"q.fifo", 11 * time.Second, false}, {"q.fifo", 8 * time.Second, true}, {"q", 11 * time.Second, true}} {
		entries := wire.Batch[wire.DeleteMessageBatchEntry]{{ID: "0", ReceiptHandle: "h"}}
		got := wrongStatuses([]*Attempt{
			{Outcome: Succeeded, Operation: model.Operation{
				Request:  receive(test.queue, 1, 10),
				Response: &wire.ReceiveMessageResponse{Messages: []wire.Message{{ReceiptHandle: "h"}}},
			}},
			{Outcome: Succeeded, Operation: model.Operation{
				Request:  &wire.DeleteMessageBatchRequest{QueueRef: ref(test.queue), Entries: entries},
				Response: &wire.BatchResponse{Failed: []wire.BatchResultError{{ID: "0", Code: "ReceiptHandleIsInvalid"}}},
				Return:   int64(test.after),
			}},
		})
		if (len(got) > 0) != test.wrong {
			t.Errorf("%s after %v: got %v", test.queue, test.after, got)
		}
	}
}
