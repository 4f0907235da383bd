package jepsen

import (
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

func TestPageShowsAMessagesHistory(t *testing.T) {
	w := &Wave{Name: "wave0", History: NewHistory()}
	got := wire.Message{MessageID: "m-1", ReceiptHandle: "handle-1", Body: "a"}
	for i, op := range []model.Operation{
		{Request: send("q", "a"), Response: &wire.SendMessageResponse{MessageID: "m-1"}},
		{Request: send("q", "b"), Response: &wire.SendMessageResponse{MessageID: "m-2"}},
		{Request: receive("q", 1, 1), Response: &wire.ReceiveMessageResponse{Messages: []wire.Message{got}}},
		{Request: &wire.DeleteMessageRequest{QueueRef: ref("q"), ReceiptHandle: "handle-1"}, Response: wire.Empty{}},
	} {
		op.Call, op.Return = int64(i)*int64(time.Second), int64(i+1)*int64(time.Second)
		w.History.Add(&Attempt{Operation: op, Outcome: Succeeded})
	}
	p := NewPage("a run")
	p.Faults = []Fault{{"network", "two parts", 0, 2 * time.Second}}
	v := &model.Violation{Guarantee: model.Durable, Queue: "q", Message: "m-1", Operations: []int{2}, Text: model.NewPhrase("it is <gone>")}
	p.Add(w, &Verdict{Failures: []error{v}})
	if len(p.Violations) != 1 || len(p.Violations[0].Steps) != 3 || !p.Violations[0].Steps[1].IsEvidence ||
		p.Violations[0].Steps[0].Faults != "two parts. " {
		t.Errorf("%+v", p.Violations)
	}
	var out strings.Builder
	if err := p.Write(&out); err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{
		"guarantees violated", "it is &lt;gone&gt;", "4 requests succeeded in 4s, 1 per second", "<title>two parts</title>",
	} {
		if !strings.Contains(out.String(), part) {
			t.Errorf("the page lacks %q", part)
		}
	}
}
