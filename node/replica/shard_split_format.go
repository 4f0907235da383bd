package replica

import (
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Shards upgrade independently, and a queue's records and attributes may need the format of the shard that wrote them. A parent therefore
// copies and freezes a queue only once the new shard has the parent's format. The queue stays available while it waits. A frozen queue
// does not change, so its cutover need not wait for a later upgrade.

// targetMayBeOlder reports whether the moving queue's new shard is not known to have this shard's format.
func (s *service) targetMayBeOlder() bool { return s.splits.targetFormat < s.r.applied.Format }

// checkTargetFormat asks this node's replica of the new shard whether that has this shard's format.
func (s *service) checkTargetFormat(to topology.ShardID) {
	t := &s.splits
	format := s.r.applied.Format
	t.next = s.r.elapsed() + s.r.cfg.CallTimeout
	s.callShard(&t.calls, to, &queue.RequireFormatCommand{Format: format}, func(res Result) {
		t.next = s.r.elapsed() + s.r.cfg.Tick
		if res.Err == nil {
			t.targetFormat = format
			t.minLagAt = s.r.elapsed()
			t.next = 0
			s.continueSplit()
		}
	})
}

// isFormatCheck reports whether a request has succeeded once the shard supports it. It is never forwarded, because the leader's release
// may not know it.
func isFormatCheck(req wire.Request) bool {
	_, is := req.(*queue.RequireFormatCommand)
	return is
}

// dropEarlyFreeze rejects a freeze that an upgrade or a leader change has overtaken. The split then checks the format again.
func (s *service) dropEarlyFreeze() {
	isEarly := func(c pending) bool {
		_, isFreeze := c.q.base().req.(*queue.FreezeCommand)
		return isFreeze && s.targetMayBeOlder()
	}
	s.dropWaiting(isEarly, func(q operation) { s.finish(q.base(), Result{Err: wire.ReasonNeedsUpgrade.Err()}) })
}
