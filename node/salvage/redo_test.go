package salvage

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

func TestRedoDeliveryRecreatesLostQueue(t *testing.T) {
	config := singleNodeConfig()
	m, err := queue.Open(store.NewState(newStore(), 0, 1), config.Machine(nil))
	if err != nil {
		t.Fatal(err)
	}
	var r redo
	r.Corrupt = []queue.Corruption{{Lost: queue.Unknown}}
	apply := func(cmd wire.Request) {
		at := queue.Stamp{Time: 1000, Limits: queue.DefaultLimits(), Format: byte(codec.NextFormat - 1)}
		m.Begin(at)
		r.apply(m, at, cmd)
		m.Flush()
	}
	topic := wire.TopicRef{Name: "news"}
	apply(&wire.CreateTopicRequest{Name: topic.Name})
	apply(&wire.SubscribeRequest{TopicRef: topic, Endpoint: wire.QueueARN(config.Region, config.Account, "lost")})
	apply(&wire.PublishRequest{TopicRef: topic, Entries: []wire.PublishEntry{{NewMessage: wire.NewMessage{MessageBody: "m"}}}})
	apply(m.NextTransfers(m.TransferTargets()[0], 1<<20))
	if sum, queues := m.Total(); queues != 1 || sum.Visible != 1 {
		t.Errorf("%d queues have %d messages, want one of each", queues, sum.Visible)
	}
}
