package spec

import (
	"strings"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// abc are messages a1, a2, a3 of group a and b1, b2 of group b, sent in turns.
func abc(attributes ...string) []Exchange {
	return at(0, Created(FIFOQueue, attributes...), SendTo("a", "a1").Sent("a1"), SendTo("b", "b1").Sent("b1"), SendTo("a", "a2").Sent("a2"),
		SendTo("b", "b2").Sent("b2"), SendTo("a", "a3").Sent("a3"))
}

// oneGroup are messages a1, a2 and a3 of group a, so that no other group has its turn.
func oneGroup() []Exchange {
	return at(0, Created(FIFOQueue), SendTo("a", "a1").Sent("a1"), SendTo("a", "a2").Sent("a2"), SendTo("a", "a3").Sent("a3"))
}

func TestFIFOOrderIsBroken(t *testing.T) {
	runScenarios(t, []scenario{
		{"two messages of a group change places", story(abc(), at(1, Receive(FIFOQueue).Got("a2#1"))), model.AtMostOnce},
		{"two messages of a group change places in one receive", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a3#1", "a2#1"))),
			model.AtMostOnce},
		{"a successor is delivered past a hidden head", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},
		{"a successor is delivered past a delayed head", story(at(0, Created(FIFOQueue, "DelaySeconds", "5"), SendTo("a", "a1").Sent("a1")),
			at(5, SendTo("a", "a2").Sent("a2")), at(5000, ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.MonotonicTime},
		{"the head's timeout ends and its successor is delivered", story(oneGroup(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1")),
			at(30_001, ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},
		{"a group is never unlocked", story(abc(), at(1, ReceiveMax(FIFOQueue, 3).Got("a1#1", "a2#1", "a3#1")),
			at(2, Receive(FIFOQueue).Got("b1#1", "b2#1")), at(30_001, Receive(FIFOQueue).Got())), model.PromptDelivery},
		{"a group is not unlocked by deletes", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
			Receive(FIFOQueue).Got("b1#1", "b2#1"))), model.PromptDelivery},
		{"a group is left before it is exhausted", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "b1#1", "b2#1", "a2#1"))),
			model.Linearizable},
		{"another group is passed over", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1"))), model.PromptDelivery},
		{"more is returned than asked for", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1", "a2#1"))), model.Linearizable},
		{"a message is delivered twice by one receive", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a1#2"))), model.ExclusiveDelivery},
		{"a held message is delivered", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1")), at(2, ReceiveMax(FIFOQueue, 1).Got("a1#2"))),
			model.ExclusiveDelivery},
		{"a deleted message is delivered", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
			ReceiveMax(FIFOQueue, 1).Got("a1#2"))), model.FinalDelete},
		{"a message changes its group", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("MessageGroupId", "b")
		}))), model.Linearizable},
	})
}

func TestFIFODelivery(t *testing.T) {
	held := story(abc(), at(1, ReceiveMax(FIFOQueue, 3).Got("a1#1", "a2#1", "a3#1")))
	runScenarios(t, []scenario{
		{"several messages of a group, then the next group", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1", "b1#1",
			"b2#1"))), ""},
		{"the last group is cut at the limit", story(abc(), at(1, ReceiveMax(FIFOQueue, 4).Got("a1#1", "a2#1", "a3#1", "b1#1"))), ""},
		{"a held head blocks its group, also for later sends", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			SendTo("a", "a4").Sent("a4"), Receive(FIFOQueue).Got("b1#1", "b2#1"), Receive(FIFOQueue).Got())), ""},
		{"deleting all received messages unlocks the group at once", story(abc(), at(1, ReceiveMax(FIFOQueue, 2).Got("a1#1", "a2#1"),
			DeleteMessage(FIFOQueue, "a2#1").OK(), ReceiveMax(FIFOQueue, 2).Got("b1#1", "b2#1"), Receive(FIFOQueue).Got(),
			DeleteMessage(FIFOQueue, "a1#1").OK(),
			Receive(FIFOQueue).Got("a3#1"))), ""},
		{"releasing only the head delivers the head", story(held, at(2, ChangeVisibility(FIFOQueue, "a1#1", 0).OK(),
			Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2"))), ""},
		{"the second is extended: only the first comes back", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a2#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2"))), ""},
		{"the first is extended: none comes back", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a1#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1"))), ""},
		{"the third is extended: the first two come back", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a3#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2", "a2#2"))), ""},
		{"an expired message does not block", story(at(0, Created(FIFOQueue, "MessageRetentionPeriod", "60"), SendTo("a", "a1").Sent("a1")),
			at(50_000, SendTo("a", "a2").Sent("a2"), ReceiveMax(FIFOQueue, 1).Got("a1#1")), at(60_000, Receive(FIFOQueue).Got("a2#1"))), ""},
		{"blocked messages count as visible, delivered ones as in flight", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			GetAttributes(FIFOQueue).AllFIFO("ApproximateNumberOfMessages", "4", "ApproximateNumberOfMessagesNotVisible", "1"))), ""},
		{"the delay of the queue applies to what it holds", story(abc(), at(1000, SetAttributes(FIFOQueue, "DelaySeconds", "10").OK()),
			at(9999, Receive(FIFOQueue).Got(), GetAttributes(FIFOQueue).AllFIFO("DelaySeconds", "10", "ApproximateNumberOfMessagesDelayed", "5",
				"LastModifiedTimestamp", "1")), at(10_000, ReceiveMax(FIFOQueue, 1).Got("a1#1"))), ""},
		{"the delay does not apply to what was received", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			ChangeVisibility(FIFOQueue, "a1#1", 0).OK(), SetAttributes(FIFOQueue, "DelaySeconds", "10").OK(), Receive(FIFOQueue).Got("a1#2"))),
			""},
		{"a batch keeps its order", story(at(0, Created(FIFOQueue), BatchTo("a", "a1", "a2").Results("a1=a1", "a2=a2"),
			Receive(FIFOQueue).Got("a1#1", "a2#1"))), ""},
	})
}

func TestFIFOInFlightLimit(t *testing.T) {
	full := story(abc(), at(1, SendTo("c", "c1").Sent("c1"), Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1", "b1#1", "b2#1")))
	runScenarios(t, []scenario{
		{"a short poll is refused at the limit", story(full, at(2, Receive(FIFOQueue).Rejected(wire.OverLimit))), model.Live},
		{"a receive delivers at the limit", story(full, at(2, Receive(FIFOQueue).Got("c1#1"))), model.Linearizable},
		{"receives are empty at the limit", story(full, at(2, Receive(FIFOQueue).Got(), Poll(FIFOQueue, 1).Got())), ""},
		{"a deleted message makes room", story(full, at(2, DeleteMessage(FIFOQueue, "b2#1").OK(), Receive(FIFOQueue).Got("c1#1"))), ""},
	})
}

func TestFIFOHandles(t *testing.T) {
	held := story(oneGroup(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1")))
	again := story(held, at(30_001, ReceiveMax(FIFOQueue, 1).Got("a1#2")))
	deleteBatch := func(handle string) Exchange {
		return Exchange{Req: &wire.DeleteMessageBatchRequest{QueueRef: Ref(FIFOQueue),
			Entries: []wire.DeleteMessageBatchEntry{{ID: "e", ReceiptHandle: handle}}}}
	}
	invalid := &wire.BatchResponse{Failed: []wire.BatchResultError{Failure("e", wire.ReceiptHandleIsInvalid)}}
	runScenarios(t, []scenario{
		{"an expired handle deletes", story(held, at(30_001, DeleteMessage(FIFOQueue, "a1#1").OK())), model.StaleHandles},
		{"an expired handle changes the visibility", story(held, at(30_001, ChangeVisibility(FIFOQueue, "a1#1", 5).OK())), model.StaleHandles},
		{"an old handle deletes", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").OK())), model.StaleHandles},
		{"an old handle has an effect", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue),
			ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},

		{"expired and old handles are refused", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue),
			ChangeVisibility(FIFOQueue, "a1#1", 5).Rejected(wire.InvalidParameterValue), deleteBatch("a1#1").Result(invalid)),
			at(60_001, DeleteMessage(FIFOQueue, "a1#2").Rejected(wire.InvalidParameterValue))), ""},
		{"a released handle has expired", story(held, at(2, ChangeVisibility(FIFOQueue, "a1#1", 0).OK(),
			DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue))), ""},
		{"an extended handle is valid until the new deadline", story(held, at(30_000, ChangeVisibility(FIFOQueue, "a1#1", 5).OK()),
			at(34_999, DeleteMessage(FIFOQueue, "a1#1").OK())), ""},
		{"when the message is gone a delete succeeds and a change does not", story(held, at(2, DeleteMessage(FIFOQueue, "a1#1").OK(),
			DeleteMessage(FIFOQueue, "a1#1").OK(), ChangeVisibility(FIFOQueue, "a1#1", 1).Rejected(wire.InvalidParameterValue))), ""},
	})
}

func TestSequenceNumbers(t *testing.T) {
	number := func(n string) func(*wire.SendMessageResponse) {
		return func(r *wire.SendMessageResponse) { r.SequenceNumber = n }
	}
	runScenarios(t, []scenario{
		{"there is none", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number(""))), model.AtMostOnce},
		{"it is too short", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number("1"))), model.AtMostOnce},
		{"it begins with zero", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number("0"+strings.Repeat("1", 19)))),
			model.AtMostOnce},
		{"it has a letter", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number(strings.Repeat("1", 19)+"x"))), model.AtMostOnce},
		{"it does not go up", story(abc(), at(1, SendTo("a", "a4").SentWith("a4", number("10000000000000000005")))), model.AtMostOnce},
		{"it goes back in another group", story(abc(), at(1, SendTo("c", "c1").SentWith("c1", number("10000000000000000001")))),
			model.AtMostOnce},
		{"it goes back after the queue was emptied", story(abc(), at(1, Purge(FIFOQueue).OK(),
			SendTo("a", "a4").SentWith("a4", number("10000000000000000005")))), model.AtMostOnce},
		{"a message is delivered with another one", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000002")
		}))), model.AtMostOnce},
		{"it may leave numbers out", story(abc(), at(1, SendTo("a", "a4").SentWith("a4", number("99999999999999999999")))), ""},
	})
}

func TestFIFOGroupsInTurn(t *testing.T) {
	runScenarios(t, []scenario{
		{"the group of the oldest message first", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"))), ""},
		{"another group first", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("b1#1"))), model.Live},
		{"a group that was served goes behind the others",
			story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
				ReceiveMax(FIFOQueue, 1).Got("b1#1"), ReceiveMax(FIFOQueue, 1).Got("a2#1"))), ""},
		{"a group that was served comes again", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
			ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.Live},
	})
}
