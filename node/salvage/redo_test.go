package salvage

import (
	"slices"
	"strings"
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

// The recreated queue accepts a send that was originally rejected, so "kept" gets the ordinal and the token of "deleted".
func TestRedoDeleteSparesRenumberedMessage(t *testing.T) {
	const name = "new"
	w := repairAfter(t, func(w *workload) {
		w.create("unreadable")
	}, func(_, value string) bool { return strings.Contains(value, "unreadable") }, func(w *workload) {
		do(t, w.r, &wire.CreateQueueRequest{QueueName: name, Attributes: wire.Pairs{{Name: wire.AttrMaximumMessageSize, Value: "1024"}}})
		if w.try(sendTo(name, strings.Repeat("m", 2000))) == nil {
			t.Fatal("the large message was not rejected")
		}
		do(t, w.r, sendTo(name, "kept"))
		do(t, w.r, sendTo(name, "deleted"))
		call := submit(w.r, &wire.ReceiveMessageRequest{QueueRef: refTo(name), MaxNumberOfMessages: wire.Int(2)})
		w.r.Advance()
		second := call.res.Response.(*wire.ReceiveMessageResponse).Messages[1]
		do(t, w.r, &wire.DeleteMessageRequest{QueueRef: refTo(name), ReceiptHandle: second.ReceiptHandle})
	})
	if got := w.receive(name, true); !slices.Contains(got, "kept") {
		t.Errorf("received %.10q, want the undeleted message among them", got)
	}
}
