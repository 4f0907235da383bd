package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// inGroup is a FIFO queue with a1 and a2 in group a, sent one after the other.
func inGroup(more ...Timed) []Timed {
	return append([]Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, SendTo("a", "a1").Sent("a1")),
		Completed(1.2, 1.3, SendTo("a", "a2").Sent("a2"))}, more...)
}

func TestGroups(t *testing.T) {
	first := Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).Got("a1#1"))
	both := Completed(2, 2.1, Receive(FIFOQueue).Got("a1#1", "a2#1"))
	runCases(t, []Case{
		{Name: "a successor is received first", Calls: inGroup(Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "a successor is received past a held head", Calls: inGroup(first, Completed(3, 3.1, Receive(FIFOQueue).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "a successor is received before the expired head",
			Calls:    inGroup(first, Completed(40, 40.1, ReceiveMax(FIFOQueue, 1).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "a batch is out of order", Calls: inGroup(Completed(2, 2.1, Receive(FIFOQueue).Got("a2#1", "a1#1"))),
			Violates: model.AtMostOnce},
		{Name: "a batch leaves one out", Calls: inGroup(Completed(1.4, 1.5, SendTo("a", "a3").Sent("a3")), Completed(2, 2.1,
			Receive(FIFOQueue).Got("a1#1", "a3#1"))), Violates: model.AtMostOnce},
		{Name: "the group is never unlocked", Calls: inGroup(first, Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()), Completed(4, 4.1,
			Receive(FIFOQueue).Got())), Violates: model.PromptDelivery},
		{Name: "the group is not unlocked by a timeout", Calls: inGroup(both, Completed(40, 40.1, Receive(FIFOQueue).Got())),
			Violates: model.PromptDelivery},

		{Name: "in order", Calls: inGroup(first, Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()),
			Completed(4, 4.1, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "the head was deleted by a call of unknown outcome", Calls: inGroup(first, Lost(3, DeleteMessage(FIFOQueue, "a1#1")),
			Completed(4, 4.1, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "the head is deleted meanwhile", Calls: inGroup(first, Completed(3, 5, DeleteMessage(FIFOQueue, "a1#1").OK()),
			Completed(3.5, 4.5, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "the middle one was deleted", Calls: inGroup(Completed(1.4, 1.5, SendTo("a", "a3").Sent("a3")), Completed(2, 2.1,
			ReceiveMax(FIFOQueue, 2).Got("a1#1", "a2#1")), Completed(3, 3.1, DeleteMessage(FIFOQueue, "a2#1").OK()),
			Completed(4, 4.1, ChangeVisibility(FIFOQueue, "a1#1", 0).OK()),
			Completed(5, 5.1, Receive(FIFOQueue).Got("a1#2", "a3#1")))},
		{Name: "the head blocks", Calls: inGroup(first, Completed(3, 3.1, Receive(FIFOQueue).Got()))},
		{Name: "somebody unseen may have the head", Calls: inGroup(Lost(1.5, Receive(FIFOQueue)), Completed(2, 2.1, Receive(FIFOQueue).Got()))},
		{Name: "another group goes its own way", Calls: inGroup(first, Completed(2.5, 2.6, SendTo("b", "b1").Sent("b1")),
			Completed(3, 3.1, Receive(FIFOQueue).Got("b1#1")))},
		{Name: "the head expired", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue, "MessageRetentionPeriod", "60")),
			Completed(1, 1.1, SendTo("a", "a1").Sent("a1")), Completed(50, 50.1, SendTo("a", "a2").Sent("a2")),
			Completed(70, 70.1, Receive(FIFOQueue).Got("a2#1"))}},
	})
}

func TestSequence(t *testing.T) {
	numbered := func(id, number string) Exchange {
		return SendTo("a", id).SentWith(id, func(r *wire.SendMessageResponse) { r.SequenceNumber = number })
	}
	const one, two = "10000000000000000001", "10000000000000000002"
	runCases(t, []Case{
		{Name: "a later send has a smaller number",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", two)),
				Completed(2, 2.1, numbered("a2", one))}, Violates: model.AtMostOnce},
		{Name: "two messages have one number", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", two)),
			Completed(1, 1.1, numbered("a2", two))}, Violates: model.AtMostOnce},
		{Name: "the number is malformed", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", "7"))},
			Violates: model.AtMostOnce},
		{Name: "the number changes", Calls: inGroup(Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000009")
		}))), Violates: model.AtMostOnce},
		{Name: "a batch is numbered backwards",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, BatchTo("a", "x", "y").Result(
				&wire.SendMessageBatchResponse{Successful: []wire.SendMessageBatchResult{
					{ID: "x", SendMessageResponse: wire.SendMessageResponse{MessageID: "m1", SequenceNumber: two}},
					{ID: "y", SendMessageResponse: wire.SendMessageResponse{MessageID: "m2", SequenceNumber: one}}}}))}, Violates: model.AtMostOnce},
		{Name: "concurrent sends in either order", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 2, numbered("a1", two)),
			Completed(1.5, 2.5, numbered("a2", one))}},
	})
}

func TestDedup(t *testing.T) {
	x := func(id string) Exchange { return SendTo("a", "x").Sent(id) }
	again := SendTo("a", "x").Duplicate("m1")
	runCases(t, []Case{
		{Name: "stored twice", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, x("m2"))},
			Violates: model.AtMostOnce},
		{Name: "stored twice, racing", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(1, 1.1, x("m2"))}, Violates: model.AtMostOnce},
		{Name: "stored again in another group", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(2, 2.1, SendTo("b", "x").Sent("m2"))}, Violates: model.AtMostOnce},
		{Name: "stored again after its delete",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1,
				Receive(FIFOQueue).Got("m1#1")), Completed(3, 3.1, DeleteMessage(FIFOQueue, "m1#1").OK()), Completed(4, 4.1, x("m2"))},
			Violates: model.AtMostOnce},
		{Name: "stored by a send of unknown outcome too", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Lost(2, SendTo("a", "x").Sent("m2")), Completed(3, 3.1, Receive(FIFOQueue).Got("m1#1")),
			Completed(4, 4.1, DeleteMessage(FIFOQueue, "m1#1").OK()), Completed(5, 5.1, Receive(FIFOQueue).GotWith("m2#1", func(m *wire.Message) {
				m.Body, m.MD5OfBody = "x", ""
				m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000007").With("MessageGroupId", "a")
			}))}, Violates: model.AtMostOnce},
		{Name: "swallowed after the window",
			Calls:    []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(310, 310.1, again)},
			Violates: model.AtMostOnce},
		{Name: "one id for two deduplication ids", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(2, 2.1, SendTo("a", "y").Duplicate("m1"))}, Violates: model.AtMostOnce},

		{Name: "a duplicate", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, again),
			Completed(3, 3.1, Receive(FIFOQueue).Got("m1#1"))}},
		{Name: "a duplicate of a send of unknown outcome, received before", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)),
			Lost(1, SendTo("a", "x")), Completed(1.5, 1.6, Receive(FIFOQueue).GotWith("m1#1", func(m *wire.Message) {
				m.Body, m.MD5OfBody = "x", ""
				m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000001").With("MessageGroupId", "a")
			})), Completed(2, 2.1, SendTo("a", "x").Sent("m1"))}},
		{Name: "a new window", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(310, 310.1, x("m2"))}},
		{Name: "a purge in between",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, Purge(FIFOQueue).OK()),
				Completed(3, 3.1, x("m2"))}},
		{Name: "the scope is the group",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue, "DeduplicationScope", "messageGroup")), Completed(1, 1.1, x("m1")),
				Completed(2, 2.1, SendTo("b", "x").Sent("m2"))}},
		{Name: "a batch after a send of unknown outcome", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Lost(1, SendTo("a", "x")),
			Completed(2, 2.1, BatchTo("a", "y", "x").Result(&wire.SendMessageBatchResponse{Successful: []wire.SendMessageBatchResult{
				{ID: "y", SendMessageResponse: wire.SendMessageResponse{MessageID: "m2", SequenceNumber: "10000000000000000002"}},
				{ID: "x", SendMessageResponse: wire.SendMessageResponse{MessageID: "m1", SequenceNumber: "10000000000000000001"}}}}))}},
	})
}

func TestFIFOHandlesAndAttempts(t *testing.T) {
	taken := func(more ...Timed) []Timed {
		return inGroup(append([]Timed{Completed(2, 2.1, Attempted("t").Got("a1#1", "a2#1"))}, more...)...)
	}
	runCases(t, []Case{
		{Name: "a delete by the current handle is refused",
			Calls:    taken(Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue))),
			Violates: model.Linearizable},
		{Name: "a delete by an old handle is accepted", Calls: taken(Completed(40, 40.1, ReceiveMax(FIFOQueue, 1).Got("a1#2")),
			Completed(41, 41.1, DeleteMessage(FIFOQueue, "a1#1").OK())), Violates: model.StaleHandles},
		{Name: "a repeated receive has another answer", Calls: taken(Completed(3, 3.1, Attempted("t").Got())), Violates: model.Linearizable},
		{Name: "a repeated receive has other handles", Calls: taken(Completed(3, 3.1, Attempted("t").Got("a1#2", "a2#2"))),
			Violates: model.ExclusiveDelivery},
		{Name: "a repeated receive did not start the timeouts again", Calls: taken(Completed(20, 20.1, Attempted("t").Same("a1#1", "a2#1")),
			Completed(35, 35.1, Receive(FIFOQueue).Got("a1#2", "a2#2"))), Violates: model.ExclusiveDelivery},

		{Name: "an expired handle is refused in a batch", Calls: taken(Completed(40, 40.1, Exchange{
			Req: &wire.DeleteMessageBatchRequest{QueueRef: Ref(FIFOQueue),
				Entries: []wire.DeleteMessageBatchEntry{{ID: "e", ReceiptHandle: "a1#1"}}},
		}.Result(&wire.BatchResponse{Failed: []wire.BatchResultError{Failure("e", wire.ReceiptHandleIsInvalid)}})))},
		{Name: "a delete by an expired handle is refused",
			Calls: taken(Completed(40, 40.1, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue)))},
		{Name: "a repeated receive", Calls: taken(Completed(20, 20.1, Attempted("t").Same("a1#1", "a2#1")),
			Completed(55, 55.1, Receive(FIFOQueue).Got("a1#2", "a2#2")))},
		{Name: "a repeated receive after a delete",
			Calls: taken(Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()), Completed(4, 4.1, Attempted("t").Got()))},
		{Name: "a repeated receive whose first answer was lost", Calls: inGroup(Lost(2, Attempted("t")),
			Completed(3, 3.1, Attempted("t").Got("a1#1", "a2#1")), Completed(4, 4.1, Attempted("t").Same("a1#1", "a2#1")))},
	})
}
