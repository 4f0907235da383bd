package replica

import (
	"strings"
	"testing"

	"sqsd/wire"
)

// keepFour returns a world whose queue keeps four deleted messages, each large enough to be evicted by itself.
func keepFour(t *testing.T) *world {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q", Tags: wire.Pairs{{Name: wire.KeepDeletedTag, Value: "1h"}}})
	for range 4 {
		w.do(w.leader(), sendTo("q", strings.Repeat("m", 64<<10)))
		receive := submit(w.leader(), &wire.ReceiveMessageRequest{QueueRef: refTo("q")})
		w.settle()
		handle := receive.res.Response.(*wire.ReceiveMessageResponse).Messages[0].ReceiptHandle
		w.do(w.leader(), &wire.DeleteMessageRequest{QueueRef: refTo("q"), ReceiptHandle: handle})
	}
	return w
}

func TestKeptMessagesGiveWayGraduallyAsADiskFills(t *testing.T) {
	for name, c := range map[string]struct {
		free, small uint64
		follower    Space
		want        uint64
	}{
		"enough space":             {1_500_000, 0, SpaceOK, 4},
		"the leader's disk fills":  {1_499_999, 0, SpaceOK, 3},
		"a follower's disk is low": {1_500_000, 0, SpaceLow, 3},
		"too small to be to blame": {1_000_000, 1 << 20, SpaceLow, 4},
	} {
		w := keepFour(t)
		r := w.leader()
		r.cfg.SmallQueueBytes = c.small
		r.cfg.DiskSpace = func() (free, reserve uint64) { return c.free, 1_000_000 }
		w.replicas[2].SetSpace(c.follower)
		w.run(spaceEvictionInterval / 2)
		if total, _ := r.machine.Total(); total.Kept != c.want {
			t.Errorf("%s: the queue keeps %d messages, want %d", name, total.Kept, c.want)
		}
	}
}
