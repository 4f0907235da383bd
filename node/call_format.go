package node

import (
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// supports reports whether the shard's format supports a request. A node outside the shard cannot tell, so the leader checks again.
func (s *service) supports(req wire.Request) bool {
	return Format(queue.MinFormat(req)) <= s.shardFormat()
}

func (s *service) isTooNew(c *Call) bool {
	return !s.supports(c.Request) && (!s.isOutside() || queue.OlderMisapplies(c.Request))
}

// awaitsUpgrade reports whether a client's request should wait for a format upgrade instead of failing. A new cluster serves clients a few
// ticks before it is upgraded.
func (s *service) awaitsUpgrade(c *Call) bool {
	waits := c.Request.Resource().Kind == wire.TopicKind || queue.OlderMisapplies(c.Request)
	return waits && (s.lead.leader == 0 || s.elapsed()-c.arrived < s.cfg.upgradeWait())
}

// encode encodes a request for the shard's leader. Older formats cannot carry every field, so the caller must know the leader, and with it
// the shard's format. The result is scratch space, which the caller must copy.
func (s *service) encode(req wire.Request) []byte {
	if s.shardFormat() < codec.FormatSendAttempts && s.upgradeTerm != s.lead.term {
		req.By().Attempt = wire.Attempt{}
	}
	queue.Downgrade(req, s.shardFormat())
	s.encodeBuf = queue.AppendCommand(s.encodeBuf[:0], req)
	return s.encodeBuf
}
