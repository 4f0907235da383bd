package replica

import (
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// The simulator excuses any failure of a send during a long copy, so it would not notice a timeout.
func TestThrottledSendIsRejectedBeforeItTimesOut(t *testing.T) {
	name := "q"
	for topology.NextShard(name, 1, 0) != 1 {
		name += "-"
	}
	w := newConfiguredWorld(t, 1, func(c *Config) { c.SnapshotChunkBytes = 200 })
	r := w.leader()
	w.run(r.cfg.CallTimeout) // wait for the format upgrade
	w.do(r, &wire.CreateQueueRequest{QueueName: name}, sendTo(name, strings.Repeat("x", 500)), sendTo(name, strings.Repeat("y", 500)))
	w.lose = func(packet) bool { return true } // there is no new shard
	w.do(r, &queue.SplitCommand{Shards: 2, Migrate: true})
	w.run(2 * r.cfg.Tick)

	progress := &r.service.splits.progress
	*progress = copyProgress{number: 1, firstAt: r.elapsed() - r.cfg.CallTimeout}
	send := submit(r, sendTo(name, "m"))
	for end := w.now + r.cfg.CallTimeout*3/4; w.now < end; w.run(r.cfg.Tick) {
		progress.lastAt = r.elapsed() // the copy advances, but other sends use its credit
	}
	if !send.ended || send.res.Err.Reason() != wire.ReasonSplitThrottle {
		t.Errorf("the send has ended: %t, with %v; want a rejection by the throttle", send.ended, send.res.Err)
	}
}
