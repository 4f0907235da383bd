package spec

import (
	"strings"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// abc sends a1, a2 and a3 to group a, interleaved with b1 and b2 to group b.
func abc(attributes ...string) []Exchange {
	return at(0, Created(FIFOQueue, attributes...), SendTo("a", "a1").Sent("a1"), SendTo("b", "b1").Sent("b1"), SendTo("a", "a2").Sent("a2"),
		SendTo("b", "b2").Sent("b2"), SendTo("a", "a3").Sent("a3"))
}

// oneGroup sends a1, a2 and a3 to group a only, so that no other group competes for a turn.
func oneGroup() []Exchange {
	return at(0, Created(FIFOQueue), SendTo("a", "a1").Sent("a1"), SendTo("a", "a2").Sent("a2"), SendTo("a", "a3").Sent("a3"))
}

func TestFIFOOrderViolations(t *testing.T) {
	runCases(t, []testCase{
		{"two messages of a group are swapped", story(abc(), at(1, Receive(FIFOQueue).Got("a2#1"))), model.AtMostOnce},
		{"two messages of a group are swapped in one receive", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a3#1", "a2#1"))),
			model.AtMostOnce},
		{"successor is delivered past a hidden head", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},
		{"successor is delivered past a delayed head", story(at(0, Created(FIFOQueue, "DelaySeconds", "5"), SendTo("a", "a1").Sent("a1")),
			at(5, SendTo("a", "a2").Sent("a2")), at(5000, ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.MonotonicTime},
		{"head's timeout ends and its successor is delivered", story(oneGroup(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1")),
			at(30_001, ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},
		{"group is never unlocked", story(abc(), at(1, ReceiveMax(FIFOQueue, 3).Got("a1#1", "a2#1", "a3#1")),
			at(2, Receive(FIFOQueue).Got("b1#1", "b2#1")), at(30_001, Receive(FIFOQueue).Got())), model.PromptDelivery},
		{"group is not unlocked by deletes", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
			Receive(FIFOQueue).Got("b1#1", "b2#1"))), model.PromptDelivery},
		{"receive switches groups before one is exhausted", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "b1#1", "b2#1", "a2#1"))),
			model.Linearizable},
		{"another group is skipped", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1"))), model.PromptDelivery},
		{"more messages are returned than requested", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1", "a2#1"))), model.Linearizable},
		{"message is delivered twice by one receive", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a1#2"))), model.ExclusiveDelivery},
		{"in-flight message is delivered", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1")), at(2, ReceiveMax(FIFOQueue, 1).Got("a1#2"))),
			model.ExclusiveDelivery},
		{"deleted message is delivered", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
			ReceiveMax(FIFOQueue, 1).Got("a1#2"))), model.FinalDelete},
		{"message changes its group", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("MessageGroupId", "b")
		}))), model.Linearizable},
	})
}

func TestFIFODelivery(t *testing.T) {
	held := story(abc(), at(1, ReceiveMax(FIFOQueue, 3).Got("a1#1", "a2#1", "a3#1")))
	runCases(t, []testCase{
		{"several messages of a group, then the next group", story(abc(), at(1, Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1", "b1#1", "b2#1"))),
			""},
		{"last group is truncated at the limit", story(abc(), at(1, ReceiveMax(FIFOQueue, 4).Got("a1#1", "a2#1", "a3#1", "b1#1"))), ""},
		{"in-flight head blocks its group, including later sends", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			SendTo("a", "a4").Sent("a4"), Receive(FIFOQueue).Got("b1#1", "b2#1"), Receive(FIFOQueue).Got())), ""},
		{"deleting all received messages unlocks the group at once", story(abc(), at(1, ReceiveMax(FIFOQueue, 2).Got("a1#1", "a2#1"),
			DeleteMessage(FIFOQueue, "a2#1").OK(), ReceiveMax(FIFOQueue, 2).Got("b1#1", "b2#1"), Receive(FIFOQueue).Got(),
			DeleteMessage(FIFOQueue, "a1#1").OK(),
			Receive(FIFOQueue).Got("a3#1"))), ""},
		{"releasing only the head delivers the head", story(held, at(2, ChangeVisibility(FIFOQueue, "a1#1", 0).OK(),
			Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2"))), ""},
		{"extending the second message redelivers only the first", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a2#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2"))), ""},
		{"extending the first message redelivers none", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a1#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1"))), ""},
		{"extending the third message redelivers the first two", story(held, at(20_000, ChangeVisibility(FIFOQueue, "a3#1", 30).OK()),
			at(30_001, Receive(FIFOQueue).Got("b1#1", "b2#1", "a1#2", "a2#2"))), ""},
		{"expired message does not block", story(at(0, Created(FIFOQueue, "MessageRetentionPeriod", "60"), SendTo("a", "a1").Sent("a1")),
			at(50_000, SendTo("a", "a2").Sent("a2"), ReceiveMax(FIFOQueue, 1).Got("a1#1")), at(60_000, Receive(FIFOQueue).Got("a2#1"))), ""},
		{"blocked messages count as visible, delivered ones as in flight", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			fifoAttributes("ApproximateNumberOfMessages", "4", "ApproximateNumberOfMessagesNotVisible", "1"))), ""},
		{"queue delay applies to stored messages",
			story(abc(), at(1000, SetAttributes(FIFOQueue, "DelaySeconds", "10").OK()), at(9999, Receive(FIFOQueue).Got(),
				fifoAttributes("DelaySeconds", "10", "ApproximateNumberOfMessagesDelayed", "5", "LastModifiedTimestamp", "1")),
				at(10_000, ReceiveMax(FIFOQueue, 1).Got("a1#1"))), ""},
		{"queue delay does not apply to received messages", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"),
			ChangeVisibility(FIFOQueue, "a1#1", 0).OK(), SetAttributes(FIFOQueue, "DelaySeconds", "10").OK(), Receive(FIFOQueue).Got("a1#2"))),
			""},
		{"batch keeps its order", story(at(0, Created(FIFOQueue), BatchTo("a", "a1", "a2").Results("a1=a1", "a2=a2"),
			Receive(FIFOQueue).Got("a1#1", "a2#1"))), ""},
	})
}

func TestFIFOInFlightLimit(t *testing.T) {
	full := story(abc(), at(1, SendTo("c", "c1").Sent("c1"), Receive(FIFOQueue).Got("a1#1", "a2#1", "a3#1", "b1#1", "b2#1")))
	runCases(t, []testCase{
		{"short poll is rejected at the limit", story(full, at(2, Receive(FIFOQueue).Rejected(wire.OverLimit))), model.Live},
		{"receive delivers at the limit", story(full, at(2, Receive(FIFOQueue).Got("c1#1"))), model.Linearizable},
		{"receives are empty at the limit", story(full, at(2, Receive(FIFOQueue).Got(), Poll(FIFOQueue, 1).Got())), ""},
		{"delete frees an in-flight slot", story(full, at(2, DeleteMessage(FIFOQueue, "b2#1").OK(), Receive(FIFOQueue).Got("c1#1"))), ""},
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
	runCases(t, []testCase{
		{"expired handle deletes", story(held, at(30_001, DeleteMessage(FIFOQueue, "a1#1").OK())), model.StaleHandles},
		{"expired handle changes the visibility", story(held, at(30_001, ChangeVisibility(FIFOQueue, "a1#1", 5).OK())), model.StaleHandles},
		{"stale handle deletes", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").OK())), model.StaleHandles},
		{"stale handle has an effect", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue),
			ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.AtMostOnce},

		{"expired and stale handles are rejected", story(again, at(30_002, DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue),
			ChangeVisibility(FIFOQueue, "a1#1", 5).Rejected(wire.InvalidParameterValue), deleteBatch("a1#1").Result(invalid)),
			at(60_001, DeleteMessage(FIFOQueue, "a1#2").Rejected(wire.InvalidParameterValue))), ""},
		{"released handle has expired", story(held, at(2, ChangeVisibility(FIFOQueue, "a1#1", 0).OK(),
			DeleteMessage(FIFOQueue, "a1#1").Rejected(wire.InvalidParameterValue))), ""},
		{"extended handle is valid until the new deadline", story(held, at(30_000, ChangeVisibility(FIFOQueue, "a1#1", 5).OK()),
			at(34_999, DeleteMessage(FIFOQueue, "a1#1").OK())), ""},
		{"delete of a deleted message succeeds and a change fails", story(held, at(2, DeleteMessage(FIFOQueue, "a1#1").OK(),
			DeleteMessage(FIFOQueue, "a1#1").OK(), ChangeVisibility(FIFOQueue, "a1#1", 1).Rejected(wire.InvalidParameterValue))), ""},
	})
}

func TestSequenceNumbers(t *testing.T) {
	number := func(n string) func(*wire.SendMessageResponse) {
		return func(r *wire.SendMessageResponse) { r.SequenceNumber = n }
	}
	runCases(t, []testCase{
		{"number is missing", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number(""))), model.AtMostOnce},
		{"number is too short", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number("1"))), model.AtMostOnce},
		{"number starts with zero", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number("0"+strings.Repeat("1", 19)))),
			model.AtMostOnce},
		{"number contains a letter", at(0, Created(FIFOQueue), SendTo("a", "a1").SentWith("a1", number(strings.Repeat("1", 19)+"x"))),
			model.AtMostOnce},
		{"number does not increase", story(abc(), at(1, SendTo("a", "a4").SentWith("a4", number("10000000000000000005")))), model.AtMostOnce},
		{"number decreases in another group", story(abc(), at(1, SendTo("c", "c1").SentWith("c1", number("10000000000000000001")))),
			model.AtMostOnce},
		{"number is reused after a purge", story(abc(), at(1, Purge(FIFOQueue).OK(),
			SendTo("a", "a4").SentWith("a4", number("10000000000000000005")))), model.AtMostOnce},
		{"message is delivered with a different number", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).GotWith("a1#1", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000002")
		}))), model.AtMostOnce},
		{"numbers may have gaps", story(abc(), at(1, SendTo("a", "a4").SentWith("a4", number("99999999999999999999")))), ""},
	})
}

func TestFIFOGroupsAreServedRoundRobin(t *testing.T) {
	runCases(t, []testCase{
		{"group of the oldest message is served first", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"))), ""},
		{"another group is served first", story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("b1#1"))), model.Live},
		{"served group waits behind the others",
			story(abc(), at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(),
				ReceiveMax(FIFOQueue, 1).Got("b1#1"), ReceiveMax(FIFOQueue, 1).Got("a2#1"))), ""},
		{"served group is served again out of turn", story(abc(),
			at(1, ReceiveMax(FIFOQueue, 1).Got("a1#1"), DeleteMessage(FIFOQueue, "a1#1").OK(), ReceiveMax(FIFOQueue, 1).Got("a2#1"))), model.Live},
	})
}
