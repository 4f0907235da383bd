package node

import (
	"bytes"
	"cmp"

	"sqsd/node/codec"
	"sqsd/node/flow"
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

// rejectTooNew rejects what the shard's format does not support. A long delay gets the error of a queue without the tag, which no queue can
// have yet. The call stays open if it is a batch of sends, whose entries fail individually.
func (s *service) rejectTooNew(c *Call) {
	err := wire.ReasonNeedsUpgrade.Err()
	if knowsFormat := !s.isOutside() || s.formatHeard > c.arrived; knowsFormat {
		switch req := c.Request.(type) {
		case *wire.SendMessageRequest:
			err = wire.CheckDelay(&req.NewMessage, 0)
		case *wire.SendMessageBatchRequest:
			for i := range req.Entries {
				e := &req.Entries[i]
				e.Err = cmp.Or(e.Err, wire.CheckDelay(&e.NewMessage, 0))
			}
			c.prepared = prepared{}
			return
		}
	}
	c.respond(s, Result{Err: err})
}

// awaitsUpgrade reports whether a client's request should wait briefly for a newer format. A new cluster serves clients a few ticks before
// its last upgrade, and a node outside the shard first has to learn of it.
func (s *service) awaitsUpgrade(c *Call) bool {
	req := c.Request
	wouldFail := s.isTooNew(c) && (req.Resource().Kind == wire.TopicKind || queue.OlderMisapplies(req))
	wouldLoseSetting := wire.HasUnportableTag(req, byte(s.shardFormat())) // no upgrade activates a tag that is already stored
	if !wouldFail && !wouldLoseSetting {
		return false
	}
	return s.lead.leader == 0 || s.elapsed()-c.arrived < s.cfg.upgradeWait()
}

// awaitsFormat reports whether a call must wait for the leader's next message before it may lose its visibility mode. A node outside the
// shard hears from the leader only while it has open calls, so it may have missed an upgrade long ago.
func (s *service) awaitsFormat(c *Call) bool {
	change, ok := c.Request.(*wire.ChangeMessageVisibilityBatchRequest)
	return ok && change.Mode != "" && s.shardFormat() < codec.FormatVisibilityModes && s.isOutside() && s.formatHeard <= c.arrived
}

// prepared is the encoding of a send. The attempt is its only part that a shard's format may remove.
type prepared struct {
	raw     []byte
	attempt wire.Attempt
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
	c.prepared = prepared{queue.AppendCommand(raw, c.Request), c.Request.By().Attempt}
}

// encode encodes a request for the shard's leader. Older formats cannot carry every field, so the caller must know the leader, and with it
// the shard's format.
func (s *service) encode(c *Call) []byte {
	req := c.Request
	early := c.prepared
	c.prepared = prepared{} // a forwarded call must not hold its messages twice while it waits

	if s.shardFormat() < codec.FormatSendAttempts && s.upgradeTerm != s.lead.term {
		req.By().Attempt = wire.Attempt{}
	}

	if early.raw != nil && early.attempt == req.By().Attempt {
		return early.raw
	}
	queue.Downgrade(req, s.shardFormat())
	s.encodeBuf = queue.AppendCommand(s.encodeBuf[:0], req)
	return bytes.Clone(s.encodeBuf)
}
