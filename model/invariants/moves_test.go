package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// task returns a request that starts a move task between two queues.
func task(from, to string) Exchange {
	return Exchange{Req: &wire.StartMessageMoveTaskRequest{SourceARN: ARN(from), Source: from,
		DestinationARN: ARN(to), Destination: to}}
}

// Sends of b and c race with the same deduplication ID. Both return m1, so clients cannot tell which body was stored until m1 is received.
func TestRedrivenMessages(t *testing.T) {
	const d, p = "d.fifo", "p.fifo"
	raced := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created(FIFOQueue)), Completed(0.2, 0.3, Created(d)), Completed(0.4, 0.5, Created(p)),
			Completed(0.6, 0.7, Created("f-source.fifo", Redrive(FIFOQueue, "1")...)),
			Completed(0.8, 0.9, Created("p-source.fifo", Redrive(p, "1")...)),
			Completed(1, 1.5, SendDedup("a", "b", "x").Sent("m1")), Completed(1.1, 1.2, SendDedup("a", "c", "x").Duplicate("m1")),
			Lost(2, task(FIFOQueue, d))}, more...)
	}
	to := func(queue string, st Exchange) Exchange {
		st.Req.(*wire.SendMessageRequest).Name = queue
		return st
	}
	asC := func(m *wire.Message) { m.Body, m.MD5OfBody = "c", wire.BodyMD5("c") }
	runCases(t, []Case{
		{Name: "message is still in its source queue",
			Calls:    raced(Completed(3, 3.1, receiveMoved(d, "b", "n1#1")), Completed(4, 4.1, Receive(FIFOQueue).Got("m1#1"))),
			Violates: model.AtomicMoves},

		{Name: "message had the other body, and the moved one came from another queue", Calls: raced(
			Completed(2.2, 2.3, to(p, SendDedup("a", "b", "y")).Sent("m2")), Completed(2.6, 2.7, task(p, d).Task("1")),
			Completed(3, 3.1, receiveMoved(d, "b", "n1#1")), Completed(4, 4.1, Receive(FIFOQueue).GotWith("m1#1", asC)))},
	})
}

// A retried send is stored twice, in a queue to which both redrive policies and a task may return messages.
func TestDuplicateSendIsNotMistakenForDeadLetter(t *testing.T) {
	runCases(t, []Case{{Name: "second copy has receive count 1", Calls: []Timed{
		Completed(0, 0.1, Created("q")), Completed(0.2, 0.3, Created("d", Redrive("q", "1")...)),
		Lost(0.4, Create("q", Redrive("d", "1")...)), Lost(0.5, task("q", "d")),
		Lost(1, Send("q", "a")), Completed(2, 2.1, Send("q", "a").Sent("m1")),
		Completed(3, 3.1, receiveMoved("q", "a", "n1#1")),
	}}})
}

func TestMovedMessageIsNotMistakenForDeadLetterOfLostSend(t *testing.T) {
	runCases(t, []Case{{Name: "moved message has receive count 1", Calls: []Timed{
		Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q", Redrive("d", "1")...)),
		Lost(1, Send("q", "a")), Completed(2, 2.1, Send("q", "a").Sent("m1")), Lost(2.5, task("q", "d")),
		Completed(3, 3.1, receiveMoved("d", "a", "n1#1")),
	}}})
}

// Dead letter m1 arrives in d after m2 was sent there, and is delivered first.
func TestDeadLetterMayBeReorderedOnlyIfItsNextMoveCanBeRejected(t *testing.T) {
	overtakes := func(attributes ...string) []Timed {
		return []Timed{
			Completed(0, 0.1, Created("open")), Completed(0, 0.1, Created("closed")),
			Completed(0, 0.1, Created("gone")), Completed(0.2, 0.3, Created("d", attributes...)),
			Completed(0.4, 0.5, Created("q", Redrive("d", "1")...)), Completed(0.6, 0.7, DeleteQueue("gone").OK()),
			Completed(0.8, 0.9, SetAttributes("closed", "RedriveAllowPolicy", `{"redrivePermission":"denyAll"}`).OK()),
			Completed(1, 1.1, Send("q", "a").Sent("m1")), Completed(1.2, 1.3, Send("d", "b").Sent("m2")),
			Completed(2, 2.1, Receive("q").Got("m1#1")), Completed(33, 33.1, Receive("q").Got()),
			Completed(34, 34.1, ReceiveMax("d", 1).From("q", "m1#2")),
		}
	}
	runCases(t, []Case{
		{Name: "it arrives at the receive limit", Calls: overtakes(Redrive("gone", "1")...)},
		{Name: "the next queue denies it", Calls: overtakes(Redrive("closed", "1")...)},
		{Name: "the next queue cannot reject it", Calls: overtakes(Redrive("open", "1")...), Violates: model.Linearizable},
		{Name: "it arrives below the receive limit", Calls: overtakes(Redrive("gone", "2")...), Violates: model.Linearizable},
		{Name: "its queue has no redrive policy", Calls: overtakes(), Violates: model.Linearizable},
	})
}

// receiveMoved receives one message that a move task brought to a FIFO queue under a new ID.
func receiveMoved(queue, body, handle string) Exchange {
	return Receive(queue).GotWith(handle, func(m *wire.Message) {
		m.Body = body
		m.MD5OfBody = ""
		m.Attributes = m.Attributes.With("SequenceNumber", "10000000000000000007").With("MessageGroupId", "a")
	})
}
