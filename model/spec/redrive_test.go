package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// poisoned sets up queue q with dead-letter queue d. Message m1 has reached maxReceiveCount and is visible again, followed by m2.
func poisoned() []Exchange {
	return at(0, Created("d"), Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"),
		ReceiveMax("q", 1).Got("m1#1"), ChangeVisibility("q", "m1#1", 0).OK())
}

func TestDeadLetterMoveViolations(t *testing.T) {
	moved := story(poisoned(), at(1, ReceiveMax("q", 1).Got("m2#1")))
	runCases(t, []testCase{
		{"message is delivered more often than allowed", story(poisoned(), at(1, Receive("q").Got("m1#2", "m2#1"))), model.Linearizable},
		{"message is moved before the limit", story(at(0, Created("d"), Created("q", Redrive("d", "2")...),
			Send("q", "a").Sent("m1"), Receive("q").Got("m1#1"), ChangeVisibility("q", "m1#1", 0).OK(), Receive("q").Got())),
			model.PromptDelivery},
		{"moved message is visible in both queues", story(moved, at(2, Receive("d").From("q", "m1#3")),
			at(60_000, Receive("q").Got("m1#4", "m2#2"))), model.AtomicMoves},
		{"moved message is lost", story(moved, at(2, Receive("d").Got())), model.PromptDelivery},
		{"moved message is duplicated", story(moved, at(2, Receive("d").To(func(b *Ledger, at wire.Time) (wire.Response, *wire.Error) {
			resp, err := Receive("d").From("q", "m1#3").Respond(b, at)
			m := resp.(*wire.ReceiveMessageResponse).Messages[0]
			m.ReceiptHandle = "m1#4"
			resp.(*wire.ReceiveMessageResponse).Messages = append(resp.(*wire.ReceiveMessageResponse).Messages, m)
			return resp, err
		}))), model.ExclusiveDelivery},
		{"receive count restarts", story(moved, at(2, Receive("d").GotWith("m1#3", func(m *wire.Message) {
			m.Attributes = m.Attributes.With("ApproximateReceiveCount", "1").With("DeadLetterQueueSourceArn", "arn:aws:sqs:here:1:q")
		}))), model.Linearizable},
		{"source ARN is missing", story(moved, at(2, Receive("d").Got("m1#3"))), model.Linearizable},
		{"handle of the source works on the dead-letter queue", story(moved, at(2, DeleteMessage("d", "m1#1").OK())), model.StaleHandles},
		{"handle of the source deletes the moved message", story(moved, at(2, DeleteMessage("q", "m1#1").OK(), Receive("d").Got())),
			model.PromptDelivery},
		{"moved message is counted in the source", story(moved, at(2, allAttributes("q", "ApproximateNumberOfMessages", "1",
			"ApproximateNumberOfMessagesNotVisible", "1", Redrive("d", "1")[0], Redrive("d", "1")[1]))), model.Linearizable},
		{"missing dead-letter queue blocks the source", story(poisoned(), at(1, DeleteQueue("d").OK(), Receive("q").Got("m2#1"))),
			model.Linearizable},
		{"message is dropped when its dead-letter queue is missing", story(poisoned(), at(1, DeleteQueue("d").OK(), Receive("q").Got())),
			model.PromptDelivery},
	})
}

func TestDeadLetterMoves(t *testing.T) {
	moved := story(poisoned(), at(1, ReceiveMax("q", 1).Got("m2#1")))
	runCases(t, []testCase{
		{"message moves with the receive that would deliver it too often", story(moved, at(1, Receive("d").From("q", "m1#2"),
			DeleteMessage("d", "m1#2").OK()), at(60_000, Receive("d").Got(), ReceiveMax("q", 1).Got())), ""},
		{"receives count regardless of their timeout", story(at(0, Created("d"), Created("q", Redrive("d", "2")...),
			Send("q", "a").Sent("m1"), receiveFor("q", 0).Got("m1#1"), receiveFor("q", 0).Got("m1#2"), Receive("q").Got(),
			Receive("d").From("q", "m1#3"))), ""},
		{"handles from the source have no effect", story(moved, at(2, DeleteMessage("q", "m1#1").OK(),
			ChangeVisibility("q", "m1#1", 1).Rejected(wire.InvalidParameterValue), Receive("d").From("q", "m1#2"))), ""},
		{"retention counts from the original send", story(at(0, Created("d", "MessageRetentionPeriod", "60"),
			Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), receiveFor("q", 0).Got("m1#1")),
			at(59_999, Receive("q").Got(), Receive("d").From("q", "m1#2")), at(60_000, Receive("d").Got())), ""},
		{"message past the dead-letter queue's retention expires on arrival", story(at(0, Created("d", "MessageRetentionPeriod", "60"),
			Created("q", Redrive("d", "1")...), Send("q", "a").Sent("m1"), receiveFor("q", 0).Got("m1#1")),
			at(60_000, Receive("q").Got(), Receive("d").Got())), ""},
		{"moved messages follow existing ones", story(at(0, Created("d"), Created("q", Redrive("d", "1")...),
			Send("q", "a").Sent("m1"), receiveFor("q", 0).Got("m1#1")), at(1, Send("d", "c").Sent("m3"), Receive("q").Got(),
			ReceiveMax("d", 1).Got("m3#1"), ReceiveMax("d", 1).From("q", "m1#2"))), ""},
		{"without its dead-letter queue a message is delivered as usual",
			story(poisoned(), at(1, DeleteQueue("d").OK(), Receive("q").Got("m1#2", "m2#1"))), ""},
		{"queue that names itself has no dead-letter queue", at(0, Created("q", Redrive("q", "1")...), Send("q", "a").Sent("m1"),
			receiveFor("q", 0).Got("m1#1"), Receive("q").Got("m1#2")), ""},
		{"two queues that name each other deliver in turn", at(0, Created("d", Redrive("q", "1")...), Created("q", Redrive("d", "1")...),
			Send("q", "a").Sent("m1"), receiveFor("q", 0).Got("m1#1"), Receive("q").Got(), receiveFor("d", 0).From("q", "m1#2"),
			Receive("d").Got(), Receive("q").From("d", "m1#3")), ""},
		{"policy that was removed moves nothing", story(poisoned(), at(1, SetAttributes("q", "RedrivePolicy", "").OK(),
			Receive("q").Got("m1#2", "m2#1"))), ""},
		{"purge removes moved messages", story(moved, at(2, Purge("d").OK(), Receive("d").Got())), ""},
		{"source queues are listed", story(poisoned(), at(1, Created("p", Redrive("d", "3")...), sources("d", "p", "q"),
			sources("q"), SetAttributes("p", "RedrivePolicy", "").OK(), sources("d", "q"))), ""},
	})
}

func TestReceiveDeadLettersAtMostTenMessages(t *testing.T) {
	story := at(0, Created("d"), Created("q", Redrive("d", "1")...))
	for i := range 12 {
		id := string(rune('a' + i))
		story = append(story, at(0, Send("q", id).Sent(id))...)
	}
	limits := DefaultConfig
	limits.MaxInFlight = 0
	story = append(story, at(0, receiveFor("q", 1).Got("a#1", "b#1", "c#1", "d#1", "e#1", "f#1", "g#1", "h#1", "i#1", "j#1"),
		receiveFor("q", 1).Got("k#1", "l#1"))...)
	story = append(story, at(1000, Receive("q").Got())...)
	s, b := New(limits), NewLedger()
	for i, st := range story {
		if err := runStep(&st, s, b); err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	if c, _ := s.Counts("d"); c.Visible != 10 {
		t.Errorf("%+v in the dead-letter queue, want 10 visible", c)
	}
}

func TestFIFODeadLetterMoves(t *testing.T) {
	const d = "d.fifo"
	poisoned := at(500, Created(d), Created(FIFOQueue, Redrive(d, "1")...), SendTo("a", "a1").Sent("a1"), SendTo("a", "a2").Sent("a2"),
		ReceiveMax(FIFOQueue, 1).Got("a1#1"), ChangeVisibility(FIFOQueue, "a1#1", 0).OK())
	moved := story(poisoned, at(1000, Receive(FIFOQueue).Got("a2#1")))
	arrived := func(m *wire.Message) {
		m.Attributes = m.Attributes.With("MessageDeduplicationId", "a1").With("SentTimestamp", "500").With("sqsd:retention-start", "1000").
			With("SequenceNumber", "20000000000000000000").With("DeadLetterQueueSourceArn", "arn:aws:sqs:here:1:"+FIFOQueue)
	}
	runCases(t, []testCase{
		{"group stays blocked", story(poisoned, at(501, Receive(FIFOQueue).Got())), model.PromptDelivery},
		{"in-flight successor is delivered again after the move", story(moved, at(1001, Receive(FIFOQueue).Got("a2#2"))),
			model.ExclusiveDelivery},
		{"send time is lost", story(moved, at(1001, Receive(d).GotWith("a1#2", func(m *wire.Message) {
			arrived(m)
			m.Attributes = m.Attributes.With("SentTimestamp", "1000")
		}))), model.Linearizable},
		{"move frees the group, and counts as a send", story(moved, at(1001, Receive(d).GotWith("a1#2", arrived))), ""},
		{"original send time survives two moves in one millisecond", story(
			at(500, Created(d, Redrive(FIFOQueue, "1")...), Created(FIFOQueue, Redrive(d, "1")...), SendTo("a", "a1").Sent("a1"),
				receiveFor(FIFOQueue, 0).Got("a1#1")),
			at(1000, Receive(FIFOQueue).Got(), receiveFor(d, 0).GotWith("a1#2", arrived), Receive(d).Got(),
				Receive(FIFOQueue).GotWith("a1#3", func(m *wire.Message) {
					arrived(m)
					m.Attributes = m.Attributes.With("DeadLetterQueueSourceArn", "arn:aws:sqs:here:1:"+d)
				}))), ""},
	})
}

func sources(queue string, names ...string) Exchange {
	return Exchange{Req: &wire.ListDeadLetterSourceQueuesRequest{QueueRef: Ref(queue)}}.
		Result(&wire.ListDeadLetterSourceQueuesResponse{QueueURLs: names})
}
