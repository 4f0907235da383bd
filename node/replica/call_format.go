package replica

import (
	"bytes"
	"net/netip"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

func neededFormat(req wire.Request) codec.Format { return codec.Format(queue.MinFormat(req)) }

// supports reports whether the shard is known to have the format that a request needs.
func (s *service) supports(needed codec.Format) bool { return needed <= s.r.shardFormat() }

// awaitsFormat reports whether a call must wait for the shard's first upgrade, or for news of a later one. A node outside the shard hears
// from the leader only while it has open calls, so it may have missed an upgrade long ago.
func (s *service) awaitsFormat(c *Call) bool {
	if !s.r.isServed() {
		return !s.r.isUpgradeOverdue() || s.r.elapsed()-c.arrived < s.r.cfg.briefWait() // the missing node may just have arrived
	}
	return s.r.isOutside() && s.r.formatHeard <= c.arrived && !s.supports(c.format)
}

// fitToFormat removes the fields for which the shard would reject a request: the user ID and address of a send or delete, and the
// principal of a Subscribe. Only the latter waits for news of an upgrade, because that would delay every send.
func (s *service) fitToFormat(c *Call) {
	if by := c.Request.By(); (by.UserID != "" || by.Address.IsValid()) && s.r.isServed() && s.r.shardFormat() < codec.FormatUserIDs {
		by.UserID = ""
		by.Address = netip.Addr{}
		c.prepared = nil
		c.format = neededFormat(c.Request)
	}

	subscribe, ok := c.Request.(*wire.SubscribeRequest)
	if ok && !s.awaitsFormat(c) && s.r.shardFormat() < codec.FormatSubscriptionPrincipal {
		plain := *subscribe
		plain.Principal = ""
		c.Request = &plain
		c.format = neededFormat(c.Request)
	}
}

// Prepare encodes a send on the caller's thread, because the replica's thread limits a queue's throughput. It is optional, and must
// directly precede Submit.
func (c *Call) Prepare() {
	const perMessage = 160 // usually enough for its IDs and lengths
	messages := 1
	switch req := c.Request.(type) {
	case *wire.SendMessageRequest:
	case *wire.SendMessageBatchRequest:
		messages = len(req.Entries)
	default:
		return
	}

	raw := make([]byte, 0, flow.SendBytes(c.Request)+messages*perMessage)
	c.prepared = queue.AppendCommand(raw, c.Request)
}

// encode encodes a request for the shard's leader.
func (s *service) encode(c *Call) []byte {
	if early := c.prepared; early != nil {
		c.prepared = nil // a forwarded call must not hold its messages twice while it waits
		return early
	}

	s.encodeBuf = queue.AppendCommand(s.encodeBuf[:0], c.Request)
	return bytes.Clone(s.encodeBuf)
}
