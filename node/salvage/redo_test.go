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

func TestRedoOfCopyRecreatesLostQueue(t *testing.T) {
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
func TestRedoDeleteDoesNotRemoveRenumberedMessage(t *testing.T) {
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

// The send draws a message ID only in the original run, because the replay lacks its queue.
func TestRedoIssuesOriginalIDsAndHandlesInNewQueue(t *testing.T) {
	receiveAfter := func(first string) [2]string {
		config := singleNodeConfig()
		m, err := queue.Open(store.NewState(newStore(), 0, 1), config.Machine(nil))
		if err != nil {
			t.Fatal(err)
		}
		m.Begin(queue.Stamp{Time: 1000, Limits: queue.DefaultLimits(), Format: byte(codec.FormatDerivedNonces)})
		m.Apply(&wire.CreateQueueRequest{QueueName: first}, false)
		m.Apply(sendTo("damaged", "m"), false)
		m.Apply(&wire.CreateQueueRequest{QueueName: "new"}, false)
		m.Apply(sendTo("new", "m"), false)
		res := m.Apply(&wire.ReceiveMessageRequest{QueueRef: refTo("new")}, true)
		got := res.Response.(*wire.ReceiveMessageResponse).Messages[0]
		return [2]string{got.MessageID, got.ReceiptHandle}
	}
	if original, replayed := receiveAfter("damaged"), receiveAfter("other"); replayed != original {
		t.Errorf("the replay issues the ID and handle %s, but logged discards and deletes have %s", replayed, original)
	}
}

// In a replay, a corrupt queue may be missing or have fewer messages.
func TestRedoPreservesRedrivenMessageIDsWhenAnotherQueueIsCorrupt(t *testing.T) {
	config := singleNodeConfig()
	arn := func(name string) string { return wire.QueueARN(config.Region, config.Account, name) }
	redrive := func(source, target string) wire.Request {
		return &wire.StartMessageMoveTaskRequest{Source: source, SourceARN: arn(source), DestinationARN: arn(target)}
	}
	create := func(name string) wire.Request { return &wire.CreateQueueRequest{QueueName: name} }
	accept := &queue.AcceptCommand{From: 1, Transfers: []queue.Transfer{
		{Source: "far", Target: "corrupt", Reason: queue.Redrive}, {Source: "far", Target: "target", Reason: queue.Redrive},
	}}
	for name, c := range map[string]struct{ before, lost, after []wire.Request }{
		"one command": {[]wire.Request{create("target")}, []wire.Request{create("corrupt")}, []wire.Request{accept}},
		"move tasks": {
			[]wire.Request{create("target"), create("other"), create("corrupt"), create("intact"), sendTo("intact", "m"), sendTo("corrupt", "m")},
			[]wire.Request{sendTo("corrupt", "lost")}, []wire.Request{redrive("corrupt", "other"), redrive("intact", "target")},
		},
	} {
		idAfter := func(emptyEntry byte, entries ...[]wire.Request) string {
			m, err := queue.Open(store.NewState(newStore(), 0, 1), config.Machine(nil))
			if err != nil {
				t.Fatal(err)
			}
			for i, commands := range append(entries, nil, nil) {
				seed := [16]byte{byte(i)}
				if i >= len(entries) { // the tasks run here, and a corrupt queue's timers can shift that to another entry
					seed[1] = emptyEntry
				}
				m.Begin(queue.Stamp{
					Time: wire.Time(i+1) * 1000, Seed: seed, Limits: queue.DefaultLimits(), Format: byte(codec.FormatDerivedIDs),
				})
				for _, cmd := range commands {
					m.Apply(cmd, false)
				}
				m.Flush()
			}
			res := m.Apply(&wire.ReceiveMessageRequest{QueueRef: refTo("target")}, true)
			return res.Response.(*wire.ReceiveMessageResponse).Messages[0].MessageID
		}
		if original, replayed := idAfter(1, c.before, c.lost, c.after), idAfter(2, c.before, nil, c.after); replayed != original {
			t.Errorf("%s: the replay issues the ID %s, but logged discards have %s", name, replayed, original)
		}
	}
}
