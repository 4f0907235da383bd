package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestReceiveViolations(t *testing.T) {
	oneHeld := story(at(0, Created("q")), at(1, Send("q", "a").Sent("m1")), at(2, Receive("q").Got("m1#1")))
	twice := story(oneHeld, at(30_002, Receive("q").Got("m1#2")))
	runCases(t, []testCase{
		{"message is delivered while its timeout runs", story(oneHeld, at(30_001, Receive("q").Got("m1#2"))), model.ExclusiveDelivery},
		{"message is delivered twice by one receive", story(at(0, Created("q"), Send("q", "a").Sent("m1"),
			Send("q", "b").Sent("m2"), Receive("q").Got("m1#1", "m1#2"))), model.ExclusiveDelivery},
		{"deleted message is delivered", story(oneHeld, at(3, DeleteMessage("q", "m1#1").OK()), at(99_000, Receive("q").Got("m1#2"))),
			model.FinalDelete},
		{"purged message is delivered", story(oneHeld, at(3, Purge("q").OK()), at(99_000, Receive("q").Got("m1#2"))), model.AtomicPurge},
		{"deleted queue's message is delivered from the recreated queue", story(oneHeld, at(3, DeleteQueue("q").OK()),
			at(60_003, Created("q"), Receive("q").Got("m1#2"))), model.AtomicPurge},
		{"message is delivered from another queue", story(oneHeld, at(3, Created("p"), Receive("p").Got("m1#2"))), model.AtomicMoves},
		{"expired message is delivered", story(oneHeld, at(345_600_001, Receive("q").Got("m1#2"))), model.MonotonicTime},
		{"delayed message is delivered early", story(at(0, Created("q"), SendDelayed("q", "a", 5).Sent("m1")),
			at(4999, Receive("q").Got("m1#1"))), model.MonotonicTime},
		{"message is delivered but was never sent", at(0, Created("q"), Receive("q").Got("m9#1")), model.Linearizable},
		{"receive is empty while a message is visible", at(0, Created("q"), Send("q", "a").Sent("m1"), Receive("q").Got()),
			model.PromptDelivery},
		{"later message is preferred", at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
			ReceiveMax("q", 1).Got("m2#1")), model.Linearizable},
		{"more messages are returned than requested", at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
			ReceiveMax("q", 1).Got("m1#1", "m2#1")), model.Linearizable},
		{"handle is issued twice", story(oneHeld, at(30_002, Receive("q").Got("m1#1"))), model.StaleHandles},
		{"body differs", at(0, Created("q"), Send("q", "a").Sent("m1"),
			Receive("q").GotWith("m1#1", func(m *wire.Message) { m.Body = "A" })), model.NoSilentCorruption},
		{"receive count does not increase", story(twice[:len(twice)-1], at(30_002,
			Receive("q").GotWith("m1#2", func(m *wire.Message) {
				m.Attributes = m.Attributes.With("ApproximateReceiveCount", "1")
			}))), model.Linearizable},
		{"stale handle hides the message", story(twice, at(30_003, ChangeVisibility("q", "m1#1", 600).Rejected(wire.InvalidParameterValue)),
			at(60_002, Receive("q").Got())), model.StaleHandles},
		{"stale handle reveals the message", story(twice, at(30_003, ChangeVisibility("q", "m1#1", 0).Rejected(wire.InvalidParameterValue)),
			at(30_004, Receive("q").Got("m1#3"))), model.StaleHandles},
		{"stale handle deletes the message", story(twice, at(30_003, DeleteMessage("q", "m1#1").OK()),
			at(60_002, Receive("q").Got())), model.StaleHandles},
		{"time goes backwards", story(oneHeld, at(1, Receive("q").Got())), model.MonotonicTime},
		{"message ID is reused", at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "a").Sent("m1")), model.AtMostOnce},
	})
}

func TestReceiveRules(t *testing.T) {
	oneHeld := story(at(0, Created("q")), at(1, Send("q", "a").Sent("m1")), at(2, Receive("q").Got("m1#1")))
	three := at(0, Created("q"), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), Send("q", "c").Sent("m3"))
	runCases(t, []testCase{
		{"redelivery is due exactly when the timeout ends", story(oneHeld, at(30_001, Receive("q").Got()),
			at(30_002, Receive("q").Got("m1#2"))), ""},
		{"delay ends exactly on time", story(at(0, Created("q"), SendDelayed("q", "a", 5).Sent("m1")),
			at(4999, Receive("q").Got()), at(5000, Receive("q").Got("m1#1"))), ""},
		{"queue's delay is used where the message has none", story(at(0, Created("q", "DelaySeconds", "5"),
			Send("q", "a").Sent("m1"), SendDelayed("q", "b", 0).Sent("m2"), Receive("q").Got("m2#1")),
			at(5000, Receive("q").Got("m1#1"))), ""},
		{"changing the queue's delay does not affect stored messages", story(at(0, Created("q", "DelaySeconds", "5"),
			Send("q", "a").Sent("m1"), SetAttributes("q", "DelaySeconds", "0").OK(), Receive("q").Got()),
			at(5000, Receive("q").Got("m1#1"))), ""},
		{"visible messages are delivered in send order up to the limit", story(three, at(1, ReceiveMax("q", 2).Got("m1#1", "m2#1")),
			at(2, ReceiveMax("q", 2).Got("m3#1")), at(30_001, Receive("q").Got("m1#2", "m2#2"))), ""},
		{"maximum defaults to one message", story(three, at(0, Exchange{Req: &wire.ReceiveMessageRequest{QueueRef: Ref("q")}}.
			Got("m1#1"))), ""},
		{"timeout 0 delivers, counts, and leaves the message visible", story(three[:2], at(0, receiveFor("q", 0).Got("m1#1"),
			Receive("q").Got("m1#2"), DeleteMessage("q", "m1#1").OK(), DeleteMessage("q", "m1#2").OK()), at(50_000, Receive("q").Got())), ""},
		{"request's timeout overrides the queue's", story(three[:2], at(0, receiveFor("q", 5).Got("m1#1")),
			at(5000, Receive("q").Got("m1#2"))), ""},
		{"message expires after its retention period, even in flight", story(at(0, Created("q", "MessageRetentionPeriod", "60"),
			Send("q", "a").Sent("m1")), at(59_999, Receive("q").Got("m1#1")), at(60_000, counterAttributes("q", 0, 0, 0))), ""},
		{"lowering the retention applies to stored messages at once",
			story(three[:2], at(60_000, SetAttributes("q", "MessageRetentionPeriod", "60").OK(), Receive("q").Got())), ""},
	})
}

func TestInFlightLimit(t *testing.T) {
	full := at(0, Created("q"), Send("q", "1").Sent("m1"), Send("q", "2").Sent("m2"), Send("q", "3").Sent("m3"),
		Send("q", "4").Sent("m4"), Send("q", "5").Sent("m5"), Send("q", "6").Sent("m6"),
		Receive("q").Got("m1#1", "m2#1", "m3#1", "m4#1", "m5#1"))
	aged := story(at(0, Created("q", "MessageRetentionPeriod", "60", "VisibilityTimeout", "100"), Send("q", "1").Sent("m1"),
		Send("q", "2").Sent("m2"), Send("q", "3").Sent("m3"), Receive("q").Got("m1#1", "m2#1", "m3#1")),
		at(30_000, Send("q", "4").Sent("m4"), Send("q", "5").Sent("m5"), Send("q", "6").Sent("m6")))
	runCases(t, []testCase{
		{"short poll fails with OverLimit", story(full, at(1, Receive("q").Rejected(wire.OverLimit))), ""},
		{"short poll returns empty", story(full, at(1, Receive("q").Got())), model.Linearizable},
		{"long poll is empty", story(full, at(1, Poll("q", 1).Got())), ""},
		{"long poll delivers", story(full, at(1, Poll("q", 1).Got("m6#1"))), model.Linearizable},
		{"delete frees an in-flight slot", story(full, at(1, DeleteMessage("q", "m3#1").OK(), Receive("q").Got("m6#1"))), ""},
		{"released message frees its own slot", story(full, at(1, ChangeVisibility("q", "m3#1", 0).OK(), Receive("q").Got("m3#2"))), ""},
		{"expired in-flight messages keep their slots", story(aged, at(60_000, Receive("q").Got("m4#1", "m5#1"))), model.MonotonicTime},
		{"expired in-flight messages cause OverLimit", story(aged, at(30_001, Receive("q").Got("m4#1", "m5#1")),
			at(60_000, Receive("q").Rejected(wire.OverLimit))), model.MonotonicTime},
		{"fewer messages than the limit allows", story(aged, at(60_000, Receive("q").Got("m4#1"))), model.PromptDelivery},
		{"OverLimit below the limit", at(0, Created("q"), Receive("q").Rejected(wire.OverLimit)), model.Live},
	})
}
