package invariants_test

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/wire"
)

func publish(body string) Exchange {
	entry := wire.PublishEntry{NewMessage: wire.NewMessage{MessageBody: body}}
	req := &wire.PublishRequest{TopicRef: wire.TopicRef{Name: "t"}, Entries: []wire.PublishEntry{entry}}
	return Exchange{Req: req}.Result(&wire.PublishResponse{Messages: []wire.SendMessageResponse{{MessageID: "published-" + body}}})
}

// consumeCopy receives a new message from queue q and deletes it.
func consumeCopy(at float64, body string) []Timed {
	handle := fmt.Sprintf("copy%v#1", at)
	got := Receive("q").GotWith(handle, func(m *wire.Message) {
		m.Body, m.MD5OfBody, m.Attributes = body, wire.BodyMD5(body), m.Attributes.With("SentTimestamp", "3000")
	})
	return []Timed{Completed(at, at+0.1, got), Completed(at+0.2, at+0.3, DeleteMessage("q", handle).OK())}
}

// fanOutCase subscribes queue q to a topic with a filter policy, publishes "a" and then "b", and drains the queue. Each receive returns a
// new message with the next of the given bodies.
func fanOutCase(name, filter string, violates model.Guarantee, bodies ...string) Case {
	topic := wire.TopicRef{Name: "t"}
	subscribe := &wire.SubscribeRequest{TopicRef: topic, Endpoint: ARN("q")}
	subscribe.Attributes = wire.SetAttributes(nil, wire.Pair{Name: wire.AttrFilterPolicy, Value: filter})
	calls := []Timed{
		Completed(0, 0.1, Created("q")), Completed(0, 0.1, Exchange{Req: &wire.CreateTopicRequest{Name: topic.Name}}.OK()),
		Completed(1, 1.1, Exchange{Req: subscribe}.Result(&wire.SubscribeResponse{ID: "s"})),
		Completed(2, 2.1, publish("a")), Completed(3, 3.1, publish("b")),
	}
	for i, body := range bodies {
		calls = append(calls, consumeCopy(float64(10+i), body)...)
	}
	return Case{Name: name, Calls: calls, Drained: 200, Violates: violates}
}

func TestFanOut(t *testing.T) {
	const rejectsAll = `{"k":["v"]}`
	runCases(t, []Case{
		fanOutCase("each once and in order", "", "", "a", "b"),
		fanOutCase("lost", "", model.FanOut, "a"),
		fanOutCase("duplicated", "", model.FanOut, "a", "b", "b"),
		fanOutCase("reordered", "", model.FanOut, "b", "a"),
		fanOutCase("filtered", rejectsAll, ""),
		fanOutCase("delivered despite the filter", rejectsAll, model.FanOut, "a"),
	})
}

func TestSizeLimitExcusesALostCopyOnlyBeforeFormat10(t *testing.T) {
	for format, want := range map[byte]int{9: 0, 10: 1} {
		c := fanOutCase("", "", "", "a")
		h := c.History()
		h.Config.MaxQueueBytes = 1
		h.Commits = []model.Commit{{Format: format, Request: publish("b").Req}}
		if got := invariants.Check(h); len(got) != want {
			t.Errorf("format %d: got the violations %v, want %d", format, got, want)
		}
	}
}

func TestReorderedCopiesRequireLostReceive(t *testing.T) {
	// "b" overtakes "a" at second 10. "d" overtakes "c", which is published at the given time, at second 22.
	swapped := func(name string, violates model.Guarantee, published float64, lost ...Timed) Case {
		c := fanOutCase(name, "", violates, "b", "a")
		more := []Timed{Completed(published, published+0.1, publish("c")), Completed(21, 21.1, publish("d"))}
		c.Calls = slices.Concat(c.Calls, lost, more, consumeCopy(22, "d"), consumeCopy(23, "c"))
		return c
	}
	runCases(t, []Case{
		swapped("one receive for both", "", 4, Lost(5, Receive("q"))),
		swapped("one receive for each", "", 20, Lost(5, ReceiveMax("q", 1)), Lost(20.5, ReceiveMax("q", 1))),
		swapped("receive too small", model.FanOut, 4, Lost(5, ReceiveMax("q", 1))),
		swapped("receive too late", model.FanOut, 4, Lost(10.5, Receive("q"))),
		swapped("published after the receive took effect", model.FanOut, 20, Lost(5, Receive("q"))),
	})
}

func TestCopyIsOvertakenDuringRejectedMove(t *testing.T) {
	// "a" is published at second 2, and "b" overtakes it at second 10. A subscription to another topic makes q a dead-letter queue.
	moved := func(name string, violates model.Guarantee, started, deleted float64) Case {
		c := fanOutCase(name, "", violates, "b", "a")
		subscribe := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: "u"}, Endpoint: ARN("p")}
		subscribe.Attributes = Pairs(wire.AttrRedrivePolicy, `{"deadLetterTargetArn":"`+ARN("q")+`"}`)
		c.Calls = append(c.Calls, Completed(0, 0.1, Created("p")), Completed(0, 0.1, Exchange{Req: &wire.CreateTopicRequest{Name: "u"}}.OK()),
			Completed(1, 1.1, Exchange{Req: subscribe}.Result(&wire.SubscribeResponse{ID: "other"})),
			Completed(started, started+0.1, task("q", "p").Task("1")), Completed(deleted, deleted+0.1, DeleteQueue("p").OK()))
		return c
	}
	runCases(t, []Case{
		moved("destination deleted", "", 9, 9.5),
		moved("destination deleted too late", model.FanOut, 9, 12),
		moved("task started before the Publish", model.FanOut, 1.5, 9.5),
		moved("task started after the receive", model.FanOut, 10.5, 10.7),
	})
}

func TestRejectedCopyIsDeadLetteredAndRedriven(t *testing.T) {
	const allow = `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}]}`
	redrive := Completed(5, 5.1, Exchange{Req: &wire.StartMessageMoveTaskRequest{Source: "dead"}}.Task("1"))
	for _, c := range []struct {
		name, deadPolicy string // queue q has no policy
		calls            []Timed
		violates         model.Guarantee
	}{
		{"dropped", "", nil, ""},
		{"delivered despite the policy", "", consumeCopy(10, "a"), model.FanOut},
		{"not dead-lettered", allow, nil, model.FanOut},
		{"redriven", allow, slices.Concat([]Timed{redrive}, consumeCopy(10, "a"), consumeCopy(11, "b")), ""},
		{"lost in the redrive", allow, append(consumeCopy(10, "a"), redrive), model.FanOut},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := fanOutCase(c.name, "", c.violates)
			run.Calls[2].Req.(*wire.SubscribeRequest).Attributes = Pairs(wire.AttrRedrivePolicy, `{"deadLetterTargetArn":"`+ARN("dead")+`"}`)
			run.Calls = append(append(run.Calls, Completed(0, 0.1, Created("dead", wire.AttrPolicy, c.deadPolicy))), c.calls...)
			h := run.History()
			h.Config.EnforcesPolicies = true
			WantViolation(t, invariants.Check(h), c.violates)
		})
	}
}
