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
		{Name: "a queue is missing", Calls: three(Completed(1, 1.1, List(all, "", "a", "c"))), Violates: model.Linearizable, Searched: true},
		{Name: "a queue is missing on the last page", Calls: three(Completed(1, 1.1, List(behind, "", "b"))), Violates: model.Linearizable},
		{Name: "a queue is missing before the end of the page", Calls: three(Completed(1, 1.1, List(behind, "c", "c"))),
			Violates: model.Linearizable},
		{Name: "there is no token for the next page", Calls: three(Completed(1, 1.1, List(one, "", "a"))), Violates: model.Linearizable},
		{Name: "the last name comes again", Calls: three(Completed(1, 1.1, List(behind, "b", "a", "b"))), Violates: model.Linearizable},
		{Name: "more than asked for", Calls: three(Completed(1, 1.1, List(one, "b", "a", "b"))), Violates: model.Linearizable},
		{Name: "names out of order", Calls: three(Completed(1, 1.1, List(all, "", "b", "a", "c"))), Violates: model.Linearizable},
		{Name: "a deleted queue", Calls: three(Completed(1, 1.1, DeleteQueue("b").OK()), Completed(2, 2.1, List(all, "", "a", "b", "c"))),
			Violates: model.Linearizable, Searched: true},
		{Name: "another prefix", Calls: three(Completed(1, 1.1, List(wire.ListQueuesRequest{QueueNamePrefix: "b"}, "", "a", "b"))),
			Violates: model.Linearizable},

		{Name: "all", Calls: three(Completed(1, 1.1, List(all, "", "a", "b", "c")))},
		{Name: "page by page", Calls: three(Completed(1, 1.1, List(one, "a", "a")), Completed(2, 2.1, List(behind, "", "b", "c")))},
		{Name: "a queue that is being created",
			Calls: three(Completed(1, 3, Created("d")), Completed(1.1, 1.2, List(all, "", "a", "b", "c", "d")))},
		{Name: "a queue that may have been deleted", Calls: three(Lost(1, DeleteQueue("b")), Completed(2, 2.1, List(all, "", "a", "c")))},
	})
}

func TestSourcesOfDeadLetters(t *testing.T) {
	sources := func(names ...string) Exchange {
		return Exchange{Req: &wire.ListDeadLetterSourceQueuesRequest{QueueRef: Ref("d")}}.
			Result(&wire.ListDeadLetterSourceQueuesResponse{QueueURLs: names})
	}
	with := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("d")), Completed(0.2, 0.3, Created("q", Redrive("d", "2")...))}, more...)
	}
	runCases(t, []Case{
		{Name: "a source is missing", Calls: with(Completed(1, 1.1, sources())), Violates: model.Linearizable},
		{Name: "it is no source any more",
			Calls:    with(Completed(1, 1.1, SetAttributes("q", "RedrivePolicy", "").OK()), Completed(2, 2.1, sources("q"))),
			Violates: model.Linearizable},
		{Name: "the source was deleted", Calls: with(Completed(1, 1.1, DeleteQueue("q").OK()), Completed(2, 2.1, sources("q"))),
			Violates: model.Linearizable},

		{Name: "a source", Calls: with(Completed(1, 1.1, sources("q")))},
		{Name: "a change of the policy is under way",
			Calls: with(Completed(1, 3, SetAttributes("q", "RedrivePolicy", "").OK()), Completed(1.5, 1.6, sources()))},
		{Name: "the policy may have been changed", Calls: with(Lost(1, SetAttributes("q", "RedrivePolicy", "")), Completed(2, 2.1, sources()))},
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
		{Name: "the dead-letter queue was deleted", Calls: pair(Completed(1, 1.1, DeleteQueue("d").OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},
		{Name: "the dead-letter queue is of another type", Calls: pair(Completed(1, 1.1, to("d.fifo").OK())), Violates: model.Linearizable},
		{Name: "the dead-letter queue permits none", Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},
		{Name: "the dead-letter queue permits another one",
			Calls:    pair(Completed(1, 1.1, allow(only("p")).OK()), Completed(2, 2.1, to("d").OK())),
			Violates: model.Linearizable},

		{Name: "the dead-letter queue permits it", Calls: pair(Completed(1, 1.1, allow(only("q")).OK()), Completed(2, 2.1, to("d").OK()))},
		{Name: "the policy was refused",
			Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 2.1, to("d").Rejected(wire.InvalidParameterValue)))},
		{Name: "the permission is being changed", Calls: pair(Completed(1, 1.1, allow(deny).OK()), Completed(2, 4, allow(only("q")).OK()),
			Completed(2.1, 2.2, to("d").OK()))},
		{Name: "the permission may have been changed",
			Calls: pair(Completed(1, 1.1, allow(deny).OK()), Lost(2, allow("")), Completed(3, 3.1, to("d").OK()))},
		{Name: "a queue that was not seen before", Calls: pair(Completed(1, 1.1, to("x").OK()))},
	})
	never := Case{Calls: pair(Completed(1, 1.1, to("x").OK()))}
	h := never.History()
	h.Commits = []model.Commit{{At: model.Position{Index: 1}, Request: &model.Tick{}}}
	t.Run("the dead-letter queue was never created", func(t *testing.T) { WantViolation(t, invariants.Check(h), model.Linearizable) })
}

func TestAnswersToOtherCalls(t *testing.T) {
	runCases(t, []Case{
		{Name: "of a receive", Calls: Received(Completed(3, 3.1, GetAttributes("q").Result(&wire.ReceiveMessageResponse{}))),
			Violates: model.AtMostOnce},
		{Name: "of attributes", Calls: Received(Completed(3, 3.1, Receive("q").Result(&wire.GetQueueAttributesResponse{}))),
			Violates: model.AtMostOnce},
		{Name: "where there is nothing to say",
			Calls:    Received(Completed(3, 3.1, DeleteMessage("q", "m1#1").Result(&wire.SendMessageResponse{}))),
			Violates: model.AtMostOnce},
	})
}

// Of eleven messages that were received, one is deleted before there is a redrive policy: the others are as many as end a
// receive.
func TestReceiveThatMayHaveMovedAsMuchAsItMay(t *testing.T) {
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

// Ten messages come to q as dead letters and are dead letters there as well: nobody ever sees them in q.
func TestReceiveThatMayHaveMovedWhatNobodySaw(t *testing.T) {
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
		{Name: "of no queue", Calls: with(start), Violates: model.Linearizable},
		{Name: "of a queue whose policy was taken away", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()),
			Completed(2, 2.1, SetAttributes("q", "RedrivePolicy", "").OK()), start), Violates: model.Linearizable},

		{Name: "of a queue", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()), start)},
		{Name: "of a queue whose policy is being taken away", Calls: with(Completed(1, 1.1, SetAttributes("q", Redrive("d", "1")...).OK()),
			Completed(2, 4, SetAttributes("q", "RedrivePolicy", "").OK()), start)},
		{Name: "of a queue that may have a policy", Calls: with(Lost(1, SetAttributes("q", Redrive("d", "1")...)), start)},
	})
}
