package node

import (
	"fmt"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// The leader admits a send before it proposes it, so a rejected send has no effect and no command's result depends on a node's settings.
// Dead letters, moved messages and imports are not limited: they have been accepted before, and must not be lost.

// admit returns the reason for rejecting a command, or "".
func (s *service) admit(req wire.Request) string {
	switch req := req.(type) {
	case *wire.PublishRequest:
		return s.admitPublish(req.Name)
	case wire.SendRequest:
		return s.admitSend(req.Resource().Name)
	case *queue.AcceptCommand:
		if s.machine.SkipsImported(req) {
			return "the shard lacks an earlier part of this import: run the import again"
		}
		if id := s.nodeWithoutSpace(); id != 0 && req.HasDeliveries() { // rejected deliveries stay in their outbox
			return fmt.Sprintf(noSpaceText, id)
		}
	}
	return ""
}

// queueSize returns a queue's size and size limit, and reports whether it has reached the limit.
func (s *service) queueSize(queueName string) (bytes, limit uint64, isFull bool) {
	bytes, tag := s.machine.Size(queueName)
	limit, _ = wire.SizeLimit(tag, s.cfg.MaxQueueBytes)
	return bytes, limit, limit > 0 && bytes >= limit
}

func (s *service) admitSend(queueName string) string {
	bytes, limit, isFull := s.queueSize(queueName)
	if isFull {
		s.probe(ProbeQueueSizeLimit)
		return fmt.Sprintf("queue %s holds about %d bytes and has reached its limit of %d, so sends are rejected until messages are deleted; "+
			"the tag %s changes the limit", queueName, bytes, limit, wire.SizeLimitTag)
	}
	id := s.nodeWithoutSpace()
	switch {
	case id == 0:
		return ""
	case bytes < s.cfg.SmallQueueBytes && s.applied.Format >= codec.FormatFullDiskReports && !s.anyVoterIsFull():
		s.probe(ProbeSmallQueueAdmitted)
		return ""
	}
	s.probe(ProbeSendRejectedLowDisk)
	return fmt.Sprintf(noSpaceText, id)
}
