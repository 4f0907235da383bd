package invariants_test

import (
	"fmt"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/wire"
)

func TestListings(t *testing.T) {
	three := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("a")), Completed(0.2, 0.3, Created("b")), Completed(0.4, 0.5, Created("c"))}, more...)
	}
	all, one := wire.ListQueuesRequest{}, wire.ListQueuesRequest{MaxResults: wire.Int(1)}
	behind := wire.ListQueuesRequest{MaxResults: wire.Int(2), After: "a"}
	runCases(t, []Case{
		{Name: "queue is missing", Calls: three(Completed(1, 1.1, List(all, "", "a", "c"))), Violates: model.Linearizable, Searched: true},
		{Name: "queue is missing from the last page", Calls: three(Completed(1, 1.1, List(behind, "", "b"))), Violates: model.Linearizable},
		{Name: "queue is missing before the end of the page", Calls: three(Completed(1, 1.1, List(behind, "c", "c"))),
			Violates: model.Linearizable},
		{Name: "next page token is missing", Calls: three(Completed(1, 1.1, List(one, "", "a"))), Violates: model.Linearizable},
		{Name: "last name of the previous page is repeated", Calls: three(Completed(1, 1.1, List(behind, "b", "a", "b"))),
			Violates: model.Linearizable},
		{Name: "more names than requested", Calls: three(Completed(1, 1.1, List(one, "b", "a", "b"))), Violates: model.Linearizable},
		{Name: "names out of order", Calls: three(Completed(1, 1.1, List(all, "", "b", "a", "c"))), Violates: model.Linearizable},
		{Name: "deleted queue is listed", Calls: three(Completed(1, 1.1, DeleteQueue("b").OK()), Completed(2, 2.1, List(all, "", "a", "b", "c"))),
			Violates: model.Linearizable, Searched: true},
		{Name: "name outside the prefix is listed",
			Calls: three(Completed(1, 1.1, List(wire.ListQueuesRequest{QueueNamePrefix: "b"}, "", "a", "b"))), Violates: model.Linearizable},

		{Name: "complete listing", Calls: three(Completed(1, 1.1, List(all, "", "a", "b", "c")))},
		{Name: "paginated listing", Calls: three(Completed(1, 1.1, List(one, "a", "a")), Completed(2, 2.1, List(behind, "", "b", "c")))},
		{Name: "queue that is being created",
			Calls: three(Completed(1, 3, Created("d")), Completed(1.1, 1.2, List(all, "", "a", "b", "c", "d")))},
		{Name: "queue that may have been deleted", Calls: three(Lost(1, DeleteQueue("b")), Completed(2, 2.1, List(all, "", "a", "c")))},
	})
}

func TestDeadLetterSourceListings(t *testing.T) {
	sources := func(names ...string) Exchange {
		return Exchange{Req: &wire.ListDeadLetterSourceQueuesRequest{QueueRef: Ref("d")}}.
			Result(&wire.ListDeadLetterSourceQueuesResponse{QueueURLs: names})
	}
	with := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q", Redrive("d", "2")...))}, more...)
	}
	runCases(t, []Case{
		{Name: "source is missing", Calls: with(Completed(1, 1.1, sources())), Violates: model.Linearizable},
		{Name: "former source is listed",
			Calls:    with(Completed(1, 1.1, SetAttributes("q", "RedrivePolicy", "").OK()), Completed(2, 2.1, sources("q"))),
			Violates: model.Linearizable},
		{Name: "source was deleted", Calls: with(Completed(1, 1.1, DeleteQueue("q").OK()), Completed(2, 2.1, sources("q"))),
			Violates: model.Linearizable},

		{Name: "source is listed", Calls: with(Completed(1, 1.1, sources("q")))},
		{Name: "policy change is in progress",
			Calls: with(Completed(1, 3, SetAttributes("q", "RedrivePolicy", "").OK()), Completed(1.5, 1.6, sources()))},
		{Name: "policy may have been changed", Calls: with(Lost(1, SetAttributes("q", "RedrivePolicy", "")), Completed(2, 2.1, sources()))},
	})
}

func TestPolicies(t *testing.T) {
	pair := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("q")), Completed(0.2, 0.3, Created("d")),
			Completed(0.4, 0.5, Created("d.fifo", "FifoQueue", "true"))},
			more...)
	}
	to := func(target string) Exchange { return SetAttributes("q", Redrive(target, "2")...) }
	allow := func(policy string) Exchange { return SetAttributes("d", "RedriveAllowPolicy", policy) }
	const deny = `{"redrivePermission":"denyAll"}`
	only := func(name string) string {
		return fmt.Sprintf(`{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:here:1:%s"]}`, name)
	}
	runCases(t, []Case{
		{Name: "dead-letter queue was deleted", Calls: pair(Completed(1, 1.1, DeleteQueue("d").OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},
		{Name: "dead-letter queue has a different type", Calls: pair(Completed(1, 1.1, to("d.fifo").OK())), Violates: model.Linearizable},
		{Name: "dead-letter queue denies all sources", Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},
		{Name: "dead-letter queue allows only another source",
			Calls:    pair(Completed(1, 1.1, allow(only("p")).OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},

		{Name: "dead-letter queue allows the source", Calls: pair(Completed(1, 1.1, allow(only("q")).OK()), Completed(2, 2.1, to("d").OK()))},
		{Name: "policy was rejected",
			Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 2.1, to("d").Rejected(wire.InvalidParameterValue)))},
		{Name: "permission is being changed", Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 4, allow(only("q")).OK()),
			Completed(2.1, 2.2, to("d").OK()))},
		{Name: "permission may have been changed",
			Calls: pair(Completed(1, 1.1, allow(deny).OK()), Lost(2, allow("")), Completed(3, 3.1, to("d").OK()))},
		{Name: "dead-letter queue predates the history", Calls: pair(Completed(1, 1.1, to("x").OK()))},
	})
	never := Case{Calls: pair(Completed(1, 1.1, to("x").OK()))}
	h := never.History()
	h.Commits = []model.Commit{{At: model.Position{Index: 1}, Request: &model.Tick{}}}
	t.Run("dead-letter queue was never created", func(t *testing.T) { WantViolation(t, invariants.Check(h), model.Linearizable) })
}

func TestMismatchedResponseTypes(t *testing.T) {
	runCases(t, []Case{
		{Name: "GetQueueAttributes gets a receive response",
			Calls: Received(Completed(3, 3.1, GetAttributes("q").Result(&wire.ReceiveMessageResponse{}))), Violates: model.AtMostOnce},
		{Name: "receive gets an attributes response", Calls: Received(Completed(3, 3.1, Receive("q").Result(&wire.GetQueueAttributesResponse{}))),
			Violates: model.AtMostOnce},
		{Name: "delete gets a send response",
			Calls:    Received(Completed(3, 3.1, DeleteMessage("q", "m1#1").Result(&wire.SendMessageResponse{}))),
			Violates: model.AtMostOnce},
	})
}

// Eleven messages are received, and one is deleted before the redrive policy is set. Moving the other ten ends a receive.
func TestReceiveMayBeEmptyAtDeadLetterLimit(t *testing.T) {
	calls := []Timed{Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q"))}
	for i := range 11 {
		calls = append(calls, Completed(1+float64(i)/100, 1.005+float64(i)/100, Send("q", fmt.Sprint("b", i)).Sent(fmt.Sprint("m", i))))
	}
	calls = append(calls, Completed(1.5, 1.6, Send("q", "last").Sent("last")))
	for i := range 11 {
		calls = append(calls, Completed(2+float64(i)/100, 2.005+float64(i)/100, ReceiveMax("q", 1).Got(fmt.Sprintf("m%d#1", i))))
	}
	calls = append(calls, Completed(3, 3.1, DeleteMessage("q", "m10#1").OK()),
		Completed(4, 4.1, SetAttributes("q", Redrive("d", "1")...).OK()))
	p := Case{Calls: append(calls, Completed(40, 40.1, ReceiveMax("q", 1).Got()))}
	h := p.History()
	h.Config.MaxInFlight = 0
	WantViolation(t, invariants.Check(h), "")
}

// Ten messages are dead-lettered to q and from there to d, so no client ever sees them in q.
func TestReceiveMayBeEmptyAfterUnobservedDeadLetterMoves(t *testing.T) {
	calls := []Timed{Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q", Redrive("d", "1")...)),
		Completed(0.4, 0.5, Created("p", Redrive("q", "1")...)),
		Completed(0.6, 0.7, Send("q", "last").Sent("last"))}
	for i := range 10 {
		at := 1 + float64(i)/10
		calls = append(calls, Completed(at, at+0.01, Send("p", fmt.Sprint("b", i)).Sent(fmt.Sprint("m", i))),
			Completed(at+0.02, at+0.03, Receive("p").Got(fmt.Sprintf("m%d#1", i))))
	}
	p := Case{Calls: append(calls, Completed(40, 40.1, Receive("p").Got()), Completed(41, 41.1, Receive("q").Got()))}
	h := p.History()
	h.Config.MaxInFlight = 0
	WantViolation(t, invariants.Check(h), "")
}

func TestTasksStartOnDeadLetterQueues(t *testing.T) {
	with := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q"))}, more...)
	}
	start := Completed(3, 3.1, StartTask("q", 1).Task("1"))
	runCases(t, []Case{
		{Name: "no redrive policy", Calls: with(start), Violates: model.Linearizable},
		{Name: "redrive policy was removed", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()),
			Completed(2, 2.1, SetAttributes("q", "RedrivePolicy", "").OK()), start), Violates: model.Linearizable},

		{Name: "redrive policy is set", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()), start)},
		{Name: "redrive policy is being removed", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()),
			Completed(2, 4, SetAttributes("q", "RedrivePolicy", "").OK()), start)},
		{Name: "redrive policy may be set", Calls: with(Lost(1, SetAttributes("q", Redrive("d", "1")...)), start)},
	})
}
