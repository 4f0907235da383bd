package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestFairQueueServesTenantsRoundRobin(t *testing.T) {
	noisy := at(0, Created("q", "MessageRetentionPeriod", "60"), SendFor("N", "q", "a").Sent("n1"), SendFor("N", "q", "b").Sent("n2"),
		SendFor("N", "q", "c").Sent("n3"), SendFor("N", "q", "d").Sent("n4"), SendFor("N", "q", "e").Sent("n5"))
	quiet := at(1, SendFor("Q", "q", "f").Sent("q1"), SendFor("Q", "q", "g").Sent("q2"))
	plain := at(1, Send("q", "h").Sent("p1"), Send("q", "i").Sent("p2"))
	later := Exchange{Req: &wire.SendMessageRequest{QueueRef: Ref("q"), NewMessage: wire.NewMessage{MessageBody: "later",
		MessageGroupID: "A", DelaySeconds: wire.Int(40)}}}.Sent("a2")
	one := func(handle string) Exchange { return ReceiveMax("q", 1).Got(handle) }
	failed := at(0, Created("q"), Send("q", "a").Sent("bad"), Send("q", "b").Sent("good"), receiveFor("q", 0).Got("bad#1", "good#1"),
		Send("q", "c").Sent("new"))
	runCases(t, []testCase{
		{"redelivered message starves the others",
			story(failed, at(1, ReceiveMax("q", 1).Got("bad#2"), ChangeVisibility("q", "bad#2", 0).OK(), one("bad#3"))),
			model.Linearizable},
		{"redelivered messages take turns with the others",
			story(failed, at(1, ReceiveMax("q", 1).Got("bad#2"), ChangeVisibility("q", "bad#2", 0).OK(),
				one("new#1"), one("good#2"), one("bad#3"))), ""},
		{"tenant's backlog goes first", story(noisy, quiet, at(1, one("n1#1"), one("n2#1"))), model.Linearizable},
		{"backlog of redeliveries goes first", story(noisy, at(0, receiveFor("q", 0).Got("n1#1", "n2#1", "n3#1", "n4#1", "n5#1")),
			quiet, at(1, one("n1#2"), one("n2#2"))), model.Linearizable},
		{"tenant gets extra turns after being idle", story(noisy, at(0, one("n1#1"), one("n2#1"), DeleteMessage("q", "n1#1").OK()), quiet,
			at(1, one("n3#1"), one("q1#1"), one("q2#1"))), model.Linearizable},
		{"each ungrouped message is treated as a tenant", story(noisy, plain, at(1, one("n1#1"), one("p1#1"), one("p2#1"))),
			model.Linearizable},
		{"tenant's messages are not in send order", story(noisy, quiet, at(1, one("n2#1"))), model.Linearizable},

		{"tenants take turns within and across receives", story(noisy, quiet, plain,
			at(1, ReceiveMax("q", 4).Got("n1#1", "q1#1", "p1#1", "n2#1"), Receive("q").Got("q2#1"))), ""},
		{"new tenant ties with the last one served, and the older message wins", story(noisy, at(0, one("n1#1")), quiet,
			at(1, one("n2#1"), one("q1#1"))), ""},
		{"redelivery waits for its tenant's turn", story(noisy, at(0, receiveFor("q", 1).Got("n1#1", "n2#1", "n3#1", "n4#1", "n5#1")),
			quiet, at(1000, one("n1#2"), one("q1#1"), one("n2#2"), one("q2#1"), one("n3#2"))), ""},
		{"tenant loses its position when its last message expires", story(
			at(0, Created("q", "MessageRetentionPeriod", "60"), SendFor("A", "q", "a").Sent("a0"), SendFor("A", "q", "e").Sent("a1")),
			at(30_000, SendFor("B", "q", "b").Sent("b1"), SendFor("B", "q", "c").Sent("b2"), SendFor("C", "q", "d").Sent("c1"),
				later, one("a0#1"), one("b1#1"), one("c1#1"),
				DeleteMessage("q", "b1#1").OK(), DeleteMessage("q", "c1#1").OK()),
			at(70_000, Receive("q").Got("b2#1", "a2#1"))), ""},
	})
}

func TestMoveWithinQueueKeepsRoundRobinPosition(t *testing.T) {
	moved := at(0, Created("d"), SendFor("B", "d", "a").Sent("b1"), SendFor("A", "d", "b").Sent("a1"), SendFor("B", "d", "c").Sent("b2"),
		ReceiveMax("d", 1).Got("b1#1"), StartTask("d", 1).Task("1"))
	runCases(t, []testCase{
		{"group of the moved message is skipped", story(moved, at(1000, ReceiveMax("d", 1).Got("b2#1"))), model.Linearizable},
		{"group of the moved message is next", story(moved, at(1000, ReceiveMax("d", 1).GotWith("n1#1", func(m *wire.Message) {
			m.Body, m.MD5OfBody = "b", ""
			m.Attributes = m.Attributes.With("MessageGroupId", "A").With("SentTimestamp", "1000")
		}))), ""},
	})
}
