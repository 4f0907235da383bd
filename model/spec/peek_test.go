package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// peeked answers a look at a queue with the messages that the specification has, changed.
func peeked(change func(*wire.PeekResponse)) Exchange {
	st := Exchange{Req: &wire.PeekRequest{QueueRef: Ref("q")}}
	return st.To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
		resp := &wire.PeekResponse{Messages: []wire.PeekedMessage{
			{Position: 1, State: wire.InFlight, Until: 30_000, Message: b.Shown("m1")},
			{Position: 2, State: wire.Visible, Message: b.Shown("m2")},
		}}
		resp.Messages[0].Message.ReceiptHandle = "m1#1"
		change(resp)
		return resp, nil
	})
}

func TestPeek(t *testing.T) {
	two := at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), ReceiveMax("q", 1).Got("m1#1"))
	runScenarios(t, []scenario{
		{"all is shown as it is", story(two, at(1, peeked(func(*wire.PeekResponse) {}))), ""},
		{"a message is left out", story(two, at(1, peeked(func(r *wire.PeekResponse) { r.Messages = r.Messages[:1] }))), model.Linearizable},
		{"a page says that there is more", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages, r.More = r.Messages[:1], true
		}))), ""},
		{"the order is wrong", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0], r.Messages[1] = r.Messages[1], r.Messages[0]
		}))), model.Linearizable},
		{"a message in flight is shown as visible", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0].State, r.Messages[0].Until = wire.Visible, 0
		}))), model.Linearizable},
		{"a message in flight is shown with another handle", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0].Message.ReceiptHandle = "m1#2"
		}))), model.StaleHandles},
		{"a body is wrong", story(two, at(1, peeked(func(r *wire.PeekResponse) { r.Messages[1].Message.Body = "c" }))),
			model.NoSilentCorruption},
	})
}
