package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestDeduplicationViolations(t *testing.T) {
	once := at(0, Created(FIFOQueue), SendTo("a", "x").Sent("m1"))
	runCases(t, []testCase{
		{"duplicate is stored", story(once, at(1, SendTo("a", "x").Sent("m2"))), model.AtMostOnce},
		{"duplicate in another group is stored", story(once, at(1, SendTo("b", "x").Sent("m2"))), model.AtMostOnce},
		{"duplicate is stored at the end of the window", story(once, at(299_999, SendTo("a", "x").Sent("m2"))), model.AtMostOnce},
		{"duplicate extends the window", story(once, at(299_999, SendTo("a", "x").Duplicate("m1")),
			at(300_000, SendTo("a", "x").Duplicate("m1"))), model.AtMostOnce},
		{"duplicate is stored because the message was deleted",
			story(once, at(1, Receive(FIFOQueue).Got("m1#1"), DeleteMessage(FIFOQueue, "m1#1").OK(),
				SendTo("a", "x").Sent("m2"))), model.AtMostOnce},
		{"batch skips deduplication", story(once, at(1, BatchTo("a", "x").Results("x=m2"))), model.AtMostOnce},
		{"duplicate within a batch is stored", at(0, Created(FIFOQueue, "ContentBasedDeduplication", "true"),
			sameBodies("x", "y").Results("x=m1", "y=m2")), model.AtMostOnce},
		{"duplicate has a different sequence number", story(once, at(1, SendTo("a", "x").To(
			func(b *Ledger, _ wire.Time) (wire.Response, *wire.Error) {
				resp := b.Acknowledge(&wire.NewMessage{MessageBody: "x"}, "m1")
				resp.SequenceNumber = "10000000000000000009"
				return resp, nil
			}))), model.AtMostOnce},
		{"duplicate gets another message's IDs", story(once, at(1, SendTo("a", "y").Sent("m2"),
			SendTo("a", "x").Duplicate("m2"))), model.AtMostOnce},
		{"duplicate is delivered", story(once, at(1, SendTo("a", "x").Duplicate("m1"), Receive(FIFOQueue).Got("m1#1", "m2#1"))),
			model.Linearizable},
		{"different ID in the window is deduplicated", story(once, at(1, SendTo("a", "y").Duplicate("m1"))), model.AtMostOnce},
		{"send without a deduplication ID is accepted", at(0, Created(FIFOQueue), SendDedup("a", "x", "").Sent("m1")), model.Linearizable},
	})
}

func TestDeduplication(t *testing.T) {
	once := at(0, Created(FIFOQueue), SendTo("a", "x").Sent("m1"))
	perGroup := at(0, Created(FIFOQueue, "DeduplicationScope", "messageGroup"), SendTo("a", "x").Sent("m1"))
	content := at(0, Created(FIFOQueue, "ContentBasedDeduplication", "true"), SendDedup("a", "x", "").Sent("m1"))
	const shaOfX = "2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881"
	runCases(t, []testCase{
		{"duplicate gets the original's IDs and its own digests",
			story(once, at(299_999, SendDedup("a", "other", "x").Duplicate("m1"), Receive(FIFOQueue).Got("m1#1"))), ""},
		{"window ends after five minutes", story(once, at(300_000, SendTo("a", "x").Sent("m2"))), ""},
		{"record outlives the message", story(once, at(1, Receive(FIFOQueue).Got("m1#1"), DeleteMessage(FIFOQueue, "m1#1").OK(),
			SendTo("a", "x").Duplicate("m1"), Receive(FIFOQueue).Got())), ""},
		{"purge clears deduplication IDs", story(once, at(1, Purge(FIFOQueue).OK(), SendTo("a", "x").Sent("m2"))), ""},
		{"scope messageGroup keeps groups apart", story(perGroup, at(1, SendTo("b", "x").Sent("m2"),
			SendTo("a", "x").Duplicate("m1"))), ""},
		{"old records keep the scope of the queue", story(once, at(1, SetAttributes(FIFOQueue, "DeduplicationScope", "messageGroup").OK(),
			SendTo("b", "x").Duplicate("m1"), SendTo("a", "y").Sent("m2"), SendTo("b", "y").Sent("m3"))), ""},
		{"old records keep the scope of their group", story(perGroup, at(1, SetAttributes(FIFOQueue, "DeduplicationScope", "queue").OK(),
			SendTo("a", "x").Duplicate("m1"), SendTo("b", "x").Sent("m2"), SendTo("c", "x").Duplicate("m2"))), ""},
		{"content-based IDs are the digest of the body", story(content, at(1, SendDedup("a", "x", "").Duplicate("m1"),
			SendDedup("a", "other", shaOfX).Duplicate("m1"))), ""},
		{"explicit ID overrides the content", story(content, at(1, SendDedup("a", "x", "mine").Sent("m2"))), ""},
		{"content-based records outlive the setting",
			story(content, at(1, SetAttributes(FIFOQueue, "ContentBasedDeduplication", "false").OK(),
				SendDedup("a", "y", shaOfX).Duplicate("m1"), SendDedup("a", "x", "").Rejected(wire.InvalidParameterValue))), ""},
		{"batch without an ID is rejected as a whole", at(0, Created(FIFOQueue), sameBodies("x", "y").Rejected(wire.InvalidParameterValue),
			Receive(FIFOQueue).Got()), ""},
		{"duplicate within a batch", at(0, Created(FIFOQueue, "ContentBasedDeduplication", "true"),
			sameBodies("x", "y").Results("x=m1", "y=m1"), Receive(FIFOQueue).Got("m1#1")), ""},
		{"invalid entry fails the whole batch", at(0, Created(FIFOQueue), BatchTo("a", "x", "!y", "z").Rejected(wire.InvalidParameterValue),
			Receive(FIFOQueue).Got()), ""},
	})
}

// sameBodies returns a batch for one group whose entries all have the body x and no deduplication ID.
func sameBodies(entries ...string) Exchange {
	st := BatchTo("a", entries...)
	for i := range st.Req.(*wire.SendMessageBatchRequest).Entries {
		o := &st.Req.(*wire.SendMessageBatchRequest).Entries[i].NewMessage
		o.MessageBody, o.MessageDeduplicationID = "x", ""
	}
	return st
}

func TestReceiveAttempts(t *testing.T) {
	taken := story(abc(), at(0, Attempted("t").Got("a1#1", "a2#1")))
	runCases(t, []testCase{
		{"retried receive returns different messages", story(taken, at(1, Attempted("t").Got("b1#1", "b2#1"))), model.Linearizable},
		{"retried receive returns new handles", story(taken, at(1, Attempted("t").Same("a1#2", "a2#2"))), model.Linearizable},
		{"retried receive increments the receive count", story(taken, at(1, Attempted("t").Got("a1#1", "a2#1"))), model.Linearizable},
		{"retried receive is empty", story(taken, at(1, Attempted("t").Got())), model.Linearizable},
		{"retried receive does not restart the timeouts", story(taken, at(10_000, Attempted("t").Same("a1#1", "a2#1")),
			at(30_000, ReceiveMax(FIFOQueue, 1).Got("a1#2"))), model.ExclusiveDelivery},

		{"retried receive returns the same response and restarts the timeouts", story(taken, at(10_000, Attempted("t").Same("a1#1", "a2#1")),
			at(39_999, Receive(FIFOQueue).Got("b1#1", "b2#1"), DeleteMessage(FIFOQueue, "a1#1").OK()),
			at(40_000, Receive(FIFOQueue).Got("a2#2", "a3#1"))), ""},
		{"retry succeeds between other receives", story(taken, at(1, Receive(FIFOQueue).Got("b1#1", "b2#1"),
			Attempted("t").Same("a1#1", "a2#1"), Attempted("t").Same("a1#1", "a2#1"))), ""},
		{"retry is rejected after a visibility change", story(taken,
			at(1, ChangeVisibility(FIFOQueue, "a2#1", 10).OK(), Attempted("t").Rejected(wire.InvalidParameterValue))), ""},
		{"different attempt ID returns different messages", story(taken, at(1, Attempted("u").Got("b1#1", "b2#1"))), ""},
		{"retry is rejected after a delete", story(taken,
			at(1, DeleteMessage(FIFOQueue, "a2#1").OK(), Attempted("t").Rejected(wire.InvalidParameterValue))), ""},
		{"retry after the timeout is a new receive", story(taken, at(30_000, Attempted("t").Got("b1#1", "b2#1"))), ""},
		{"retry after five minutes is a new receive", story(taken, attempts(20_000, 280_000),
			at(300_000, Attempted("t").Got("b1#1", "b2#1"))), ""},
		{"purge clears attempt IDs", story(taken, at(1, Purge(FIFOQueue).OK(), Attempted("t").Got())), ""},
		{"empty receive is not remembered", at(0, Created(FIFOQueue), Attempted("t").Got(), SendTo("a", "a1").Sent("a1"),
			Attempted("t").Got("a1#1")), ""},
	})
}

// attempts retries attempt "t" at a fixed interval until end.
func attempts(every, end wire.Time) (all []Exchange) {
	for t := every; t <= end; t += every {
		all = append(all, at(t, Attempted("t").Same("a1#1", "a2#1"))...)
	}
	return all
}
