package jepsen

import (
	"testing"

	"sqsd/wire"
)

// Each node is killed in turn while a standard and a FIFO topic deliver to queues on all shards.
func TestSubscribersGetEachMessageOnceAndInOrder(t *testing.T) {
	s := newScenario(t)
	load := s.loadOfAllShards(DefaultTimeout)
	load.Queues = append(load.Queues, "ordered.fifo")
	load.Producers, load.Consumers = len(load.Queues), len(load.Queues)
	load.Topics = []Topic{{"events", load.Queues[:len(load.Queues)-1]}, {"events.fifo", []string{"ordered.fifo", load.Queues[0]}}}
	s.begin(load)
	for _, node := range s.cluster.Nodes {
		s.disturb("kill -9 of a node", node.Kill, node.Start)
	}
	if err := s.running.End(); err != nil {
		t.Error(err)
	}
	c := s.newClient(0)
	for _, topic := range load.Topics { // its response follows all earlier deliveries
		last := wire.NewMessage{MessageBody: "the end of " + topic.Name}
		if wire.IsFIFO(topic.Name) {
			last.MessageGroupID, last.MessageDeduplicationID = "end", "end"
		}
		if _, err := c.Call(withWaitLimit(t), &wire.PublishRequest{
			TopicRef: topic.ref(), Entries: []wire.PublishEntry{{NewMessage: last}},
		}); err != nil {
			t.Fatal(err)
		}
	}
	published := 0
	for _, a := range s.history.Attempts() {
		if _, ok := a.Response.(*wire.PublishResponse); ok {
			published++
		}
	}
	if t.Logf("%d messages were published", published); published < 20 {
		t.Errorf("only %d messages were published", published)
	}
	s.check(s.drain(c))
}
