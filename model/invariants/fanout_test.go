package invariants_test

import (
	"fmt"
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// fanOutCase subscribes queue q to a topic with a filter policy, publishes "a" and then "b", and drains the queue. Each receive returns a
// new message with the next of the given bodies.
func fanOutCase(name, filter string, violates model.Guarantee, bodies ...string) Case {
	topic := wire.TopicRef{Name: "t"}
	subscribe := &wire.SubscribeRequest{TopicRef: topic, Endpoint: ARN("q")}
	subscribe.Attributes = wire.SetAttributes(nil, wire.Pair{Name: wire.AttrFilterPolicy, Value: filter})
	publish := func(body string) Exchange {
		req := &wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: body}}}}
		return Exchange{Req: req}.Result(&wire.PublishResponse{Messages: []wire.SendMessageResponse{{MessageID: "published-" + body}}})
	}
	calls := []Timed{
		Completed(0, 0.1, Created("q")), Completed(0, 0.1, Exchange{Req: &wire.CreateTopicRequest{Name: topic.Name}}.OK()),
		Completed(1, 1.1, Exchange{Req: subscribe}.Result(&wire.SubscribeResponse{ID: "s"})),
		Completed(2, 2.1, publish("a")), Completed(3, 3.1, publish("b")),
	}
	for i, body := range bodies {
		at, handle := float64(10+i), fmt.Sprintf("copy%d#1", i)
		got := Receive("q").GotWith(handle, func(m *wire.Message) {
			m.Body, m.MD5OfBody, m.Attributes = body, wire.BodyMD5(body), m.Attributes.With("SentTimestamp", "3000")
		})
		calls = append(calls, Completed(at, at+0.1, got), Completed(at+0.2, at+0.3, DeleteMessage("q", handle).OK()))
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
