package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// inGroup starts a history in which a1 and then a2 are sent to group a of a FIFO queue.
func inGroup(more ...Timed) []Timed {
	return append([]Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, SendTo("a", "a1").Sent("a1")),
		Completed(1.2, 1.3, SendTo("a", "a2").Sent("a2"))}, more...)
}

func TestGroups(t *testing.T) {
	first := Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).Got("a1#1"))
	both := Completed(2, 2.1, Receive(FIFOQueue).Got("a1#1", "a2#1"))
	runCases(t, []Case{
		{Name: "successor is received first", Calls: inGroup(Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "successor is received while the head is in flight", Calls: inGroup(first, Completed(3, 3.1, Receive(FIFOQueue).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "successor is received before the timed-out head",
			Calls:    inGroup(first, Completed(40, 40.1, ReceiveMax(FIFOQueue, 1).Got("a2#1"))),
			Violates: model.AtMostOnce},
		{Name: "batch is out of order", Calls: inGroup(Completed(2, 2.1, Receive(FIFOQueue).Got("a2#1", "a1#1"))),
			Violates: model.AtMostOnce},
		{Name: "batch skips a message", Calls: inGroup(Completed(1.4, 1.5, SendTo("a", "a3").Sent("a3")),
			Completed(2, 2.1, Receive(FIFOQueue).Got("a1#1", "a3#1"))), Violates: model.AtMostOnce},
		{Name: "group is never unlocked", Calls: inGroup(first, Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()),
			Completed(4, 4.1, Receive(FIFOQueue).Got())), Violates: model.PromptDelivery},
		{Name: "group is not unlocked by a timeout", Calls: inGroup(both, Completed(40, 40.1, Receive(FIFOQueue).Got())),
			Violates: model.PromptDelivery},

		{Name: "in order", Calls: inGroup(first, Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()),
			Completed(4, 4.1, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "head was deleted by a request of unknown outcome", Calls: inGroup(first, Lost(3, DeleteMessage(FIFOQueue, "a1#1")),
			Completed(4, 4.1, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "head is deleted concurrently", Calls: inGroup(first, Completed(3, 5, DeleteMessage(FIFOQueue, "a1#1").OK()),
			Completed(3.5, 4.5, Receive(FIFOQueue).Got("a2#1")))},
		{Name: "middle message was deleted", Calls: inGroup(Completed(1.4, 1.5, SendTo("a", "a3").Sent("a3")),
			Completed(2, 2.1, ReceiveMax(FIFOQueue, 2).Got("a1#1", "a2#1")), Completed(3, 3.1, DeleteMessage(FIFOQueue, "a2#1").OK()),
			Completed(4, 4.1, ChangeVisibility(FIFOQueue, "a1#1", 0).OK()), Completed(5, 5.1, Receive(FIFOQueue).Got("a1#2", "a3#1")))},
		{Name: "head blocks", Calls: inGroup(first, Completed(3, 3.1, Receive(FIFOQueue).Got()))},
		{Name: "lost receive may hold the head", Calls: inGroup(Lost(1.5, Receive(FIFOQueue)), Completed(2, 2.1, Receive(FIFOQueue).Got()))},
		{Name: "other groups are not blocked", Calls: inGroup(first, Completed(2.5, 2.6, SendTo("b", "b1").Sent("b1")),
			Completed(3, 3.1, Receive(FIFOQueue).Got("b1#1")))},
		{Name: "head expired", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue, "MessageRetentionPeriod", "60")),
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
		{Name: "later send has a smaller number",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", two)),
				Completed(2, 2.1, numbered("a2", one))}, Violates: model.AtMostOnce},
		{Name: "two messages have the same number", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", two)),
			Completed(1, 1.1, numbered("a2", two))}, Violates: model.AtMostOnce},
		{Name: "number is malformed", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, numbered("a1", "7"))},
			Violates: model.AtMostOnce},
		{Name: "number changes", Calls: inGroup(Completed(2, 2.1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000009")
		}))), Violates: model.AtMostOnce},
		{Name: "batch is numbered backwards",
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
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, Receive(FIFOQueue).Got("m1#1")),
				Completed(3, 3.1, DeleteMessage(FIFOQueue, "m1#1").OK()), Completed(4, 4.1, x("m2"))}, Violates: model.AtMostOnce},
		{Name: "stored by a send of unknown outcome too", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Lost(2, SendTo("a", "x").Sent("m2")), Completed(3, 3.1, Receive(FIFOQueue).Got("m1#1")),
			Completed(4, 4.1, DeleteMessage(FIFOQueue, "m1#1").OK()), Completed(5, 5.1, Receive(FIFOQueue).GotWith("m2#1", func(m *wire.Message) {
				m.Body, m.MD5OfBody = "x", ""
				m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000007").With("MessageGroupId", "a")
			}))}, Violates: model.AtMostOnce},
		{Name: "deduplicated after the window",
			Calls:    []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(310, 310.1, again)},
			Violates: model.AtMostOnce},
		{Name: "one message ID for two deduplication IDs", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(2, 2.1, SendTo("a", "y").Duplicate("m1"))}, Violates: model.AtMostOnce},

		{Name: "duplicate", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, again),
			Completed(3, 3.1, Receive(FIFOQueue).Got("m1#1"))}},
		{Name: "duplicate of a lost send that was already received", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)),
			Lost(1, SendTo("a", "x")), Completed(1.5, 1.6, Receive(FIFOQueue).GotWith("m1#1", func(m *wire.Message) {
				m.Body, m.MD5OfBody = "x", ""
				m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000001").With("MessageGroupId", "a")
			})), Completed(2, 2.1, SendTo("a", "x").Sent("m1"))}},
		{Name: "new window", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")),
			Completed(310, 310.1, x("m2"))}},
		{Name: "purge in between",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(1, 1.1, x("m1")), Completed(2, 2.1, Purge(FIFOQueue).OK()),
				Completed(3, 3.1, x("m2"))}},
		{Name: "scope is the group",
			Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue, "DeduplicationScope", "messageGroup")), Completed(1, 1.1, x("m1")),
				Completed(2, 2.1, SendTo("b", "x").Sent("m2"))}},
		{Name: "batch after a send of unknown outcome", Calls: []Timed{Completed(0, 0.1, Created(FIFOQueue)), Lost(1, SendTo("a", "x")),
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
		{Name: "delete with the current handle is rejected",
			Calls:    taken(Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue))),
			Violates: model.Linearizable},
		{Name: "delete with a stale handle is accepted", Calls: taken(Completed(40, 40.1, ReceiveMax(FIFOQueue, 1).Got("a1#2")),
			Completed(41, 41.1, DeleteMessage(FIFOQueue, "a1#1").OK())), Violates: model.StaleHandles},
		{Name: "retried receive returns a different response", Calls: taken(Completed(3, 3.1, Attempted("t").Got())),
			Violates: model.Linearizable},
		{Name: "retried receive returns different handles", Calls: taken(Completed(3, 3.1, Attempted("t").Got("a1#2", "a2#2"))),
			Violates: model.ExclusiveDelivery},
		{Name: "retried receive does not restart the timeouts", Calls: taken(Completed(20, 20.1, Attempted("t").Same("a1#1", "a2#1")),
			Completed(35, 35.1, Receive(FIFOQueue).Got("a1#2", "a2#2"))), Violates: model.ExclusiveDelivery},

		{Name: "expired handle is rejected in a batch", Calls: taken(Completed(40, 40.1, Exchange{
			Req: &wire.DeleteMessageBatchRequest{QueueRef: Ref(FIFOQueue),
				Entries: []wire.DeleteMessageBatchEntry{{ID: "e", ReceiptHandle: "a1#1"}}},
		}.Result(&wire.BatchResponse{Failed: []wire.BatchResultError{Failure("e", wire.ReceiptHandleIsInvalid)}})))},
		{Name: "delete with an expired handle is rejected",
			Calls: taken(Completed(40, 40.1, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue)))},
		{Name: "retried receive", Calls: taken(Completed(20, 20.1, Attempted("t").Same("a1#1", "a2#1")),
			Completed(55, 55.1, Receive(FIFOQueue).Got("a1#2", "a2#2")))},
		{Name: "retried receive after a delete",
			Calls: taken(Completed(3, 3.1, DeleteMessage(FIFOQueue, "a1#1").OK()), Completed(4, 4.1, Attempted("t").Got()))},
		{Name: "retried receive whose first response was lost", Calls: inGroup(Lost(2, Attempted("t")),
			Completed(3, 3.1, Attempted("t").Got("a1#1", "a2#1")), Completed(4, 4.1, Attempted("t").Same("a1#1", "a2#1")))},
	})
}
