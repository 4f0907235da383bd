package world

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

func TestReadsAndWritesTakeVirtualTime(t *testing.T) {
	plan := quietPlan(1, 1)
	plan.disk.busy = 9
	_, p := bootless(plan)
	s := p.disk.State.Open(p.storeOwner(0))
	m := p.members[0]
	for _, c := range []struct {
		what  string
		do    func()
		takes time.Duration
	}{
		{"three writes", func() {
			var b disk.Batch
			for i := range 3 {
				b.Set(key(i), nil)
			}
			_ = s.Apply(&b)
		}, simdisk.Work{Writes: 3}.Cost()},
		{"a read", func() { _, _ = s.Get(key(1)) }, simdisk.Work{Reads: 1}.Cost()},
		{"a scan of three records", func() {
			_ = s.Scan(key(0), key(9), func(_, _ []byte) bool { return true })
		}, simdisk.Work{Reads: 1, Records: 3}.Cost()},
		{"nothing", func() {}, 0},
	} {
		p.work(m, c.do)
		if got, want := m.busyUntil-p.world.Now(), 10*c.takes; got != want {
			t.Errorf("%s takes %v, want %v", c.what, got, want)
		}
	}
}

// One queue's work delays the other queues of its shard.
func TestCallWaitsForBusyShard(t *testing.T) {
	s := newTestCluster(t, 1, 1, 1<<20, 4096, "a", "b")
	for _, name := range s.plan.work.queues {
		s.call(t, &wire.CreateQueueRequest{QueueName: name})
	}
	send := &wire.SendMessageRequest{QueueRef: wire.QueueRef{QueueURL: "b", Name: "b"}}
	send.MessageBody = strings.Repeat("m", 10)
	takes := func() time.Duration { op := s.call(t, send); return time.Duration(op.Return - op.Call) }
	alone := takes()
	m := s.processes[0].members[0]
	m.busyUntil = s.Now() + time.Second
	if got := takes(); got < time.Second || got > time.Second+2*alone {
		t.Errorf("a send takes %v while its shard is busy for a second, and %v else", got, alone)
	}
}

func key(i int) []byte { return fmt.Appendf(nil, "%06d", i) }
