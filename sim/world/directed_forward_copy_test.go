package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// The leader executes calls, but crashes before its responses arrive. The network then delivers duplicates of the calls to it. It must not
// report them as not executed.
func TestDuplicateForwardedCallIsNotReportedAsUnexecuted(t *testing.T) {
	const forwarded, reply = 2, 3 // frame kinds
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q0")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q0"})
	leader := s.seen.Leaders.Latest[0]
	var copies []func()
	deliver, silent := s.network.deliver, true
	s.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if silent && from == leader && frame[1] == reply {
			return
		}
		if to == leader && from != leader && frame[1] == forwarded {
			again := slices.Clone(frame)
			copies = append(copies, func() { deliver(to, from, boot, shard, again) })
		}
		deliver(to, from, boot, shard, frame)
	}
	for i := range 8 {
		s.ask(&wire.SendMessageRequest{QueueRef: refTo("q0"), NewMessage: wire.NewMessage{MessageBody: string(rune('a' + i))}})
	}
	s.Until(s.Now()+200*time.Millisecond, nil)
	if len(copies) == 0 {
		t.Fatal("no call was forwarded")
	}
	s.machine(leader).crash("test")
	s.machine(leader).start()
	silent = false
	for _, again := range copies {
		again()
	}
	if v := s.finish(); v != nil {
		t.Fatal(v)
	}
}
