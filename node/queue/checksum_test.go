package queue

import (
	"testing"

	"sqsd/node/codec"
	"sqsd/wire"
)

func TestChecksumRetainsDivergence(t *testing.T) {
	checksumAfter := func(body string) uint64 {
		m := openMachine(t)
		ref := wire.QueueRef{Name: "q"}
		send := &wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: body}}
		m.Begin(Stamp{Time: 1000, Limits: DefaultLimits(), Format: byte(codec.FormatChecksums)})
		for _, cmd := range []wire.Request{&wire.CreateQueueRequest{QueueName: "q"}, send, &wire.PurgeQueueRequest{QueueRef: ref}} {
			m.Apply(cmd, false)
		}
		return m.Checksum()
	}
	if first, same, other := checksumAfter("a"), checksumAfter("a"), checksumAfter("b"); first != same || first == other {
		t.Errorf("the checksums are %x and %x after the same log, and %x after another", first, same, other)
	}
}

func TestMoveTaskOrderSurvivesRestart(t *testing.T) {
	s := newTestShard(t, 0, createSource, sendOne, &wire.CreateQueueRequest{QueueName: "b"},
		&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "b"}, NewMessage: sendOne.NewMessage})
	for _, source := range []string{"b", "a"} {
		s.do(&wire.StartMessageMoveTaskRequest{Source: source, DestinationARN: wire.QueueARN("r", "0", "elsewhere")}) // do runs Check
	}
	if len(s.busy) != 2 {
		t.Errorf("%d queues have an active task, want 2", len(s.busy))
	}
}
