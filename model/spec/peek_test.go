package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// peeked returns a peek whose response is the correct one, modified by change.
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
	runCases(t, []testCase{
		{"correct listing", story(two, at(1, peeked(func(*wire.PeekResponse) {}))), ""},
		{"message is omitted", story(two, at(1, peeked(func(r *wire.PeekResponse) { r.Messages = r.Messages[:1] }))), model.Linearizable},
		{"partial page sets More", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages, r.More = r.Messages[:1], true
		}))), ""},
		{"order is wrong", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0], r.Messages[1] = r.Messages[1], r.Messages[0]
		}))), model.Linearizable},
		{"message in flight is shown as visible", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0].State, r.Messages[0].Until = wire.Visible, 0
		}))), model.Linearizable},
		{"message in flight is shown with another handle", story(two, at(1, peeked(func(r *wire.PeekResponse) {
			r.Messages[0].Message.ReceiptHandle = "m1#2"
		}))), model.StaleHandles},
		{"body is wrong", story(two, at(1, peeked(func(r *wire.PeekResponse) { r.Messages[1].Message.Body = "c" }))),
			model.NoSilentCorruption},
	})
}
