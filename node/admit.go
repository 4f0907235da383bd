package node

import (
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// The leader admits a send before it proposes it, so a rejected send has no effect and no command's result depends on a node's settings.
// Dead letters, moved messages and imports are not limited: they have been accepted before, and must not be lost.

// admit returns the error that rejects a command, or nil.
func (s *service) admit(req wire.Request) *wire.Error {
	switch req := req.(type) {
	case *wire.PublishRequest:
		return s.admitPublish(req.Name)
	case wire.SendRequest:
		return s.admitSend(req.Resource().Name)
	case *queue.AcceptCommand:
		if s.machine.SkipsImported(req) {
			return wire.ReasonImportGap.Err()
		}
		if id := s.nodeWithoutSpace(); id != 0 && req.HasDeliveries() { // rejected deliveries stay in their outbox
			return wire.ReasonLowDiskSpace.Err(id)
		}
	}
	return nil
}

// queueSize returns a queue's size and size limit, and reports whether it has reached the limit.
func (s *service) queueSize(queueName string) (bytes, limit uint64, isFull bool) {
	bytes, tag := s.machine.Size(queueName)
	limit, _ = wire.SizeLimit(tag, s.cfg.MaxQueueBytes)
	return bytes, limit, limit > 0 && bytes >= limit
}

func (s *service) admitSend(queueName string) *wire.Error {
	bytes, limit, isFull := s.queueSize(queueName)
	if isFull {
		s.probe(ProbeQueueSizeLimit)
		return wire.ReasonQueueSizeLimit.Err(queueName, bytes, limit)
	}
	id := s.nodeWithoutSpace()
	switch {
	case id == 0:
		return nil
	case bytes < s.cfg.SmallQueueBytes && s.applied.Format >= codec.FormatFullDiskReports && !s.anyVoterIsFull():
		s.probe(ProbeSmallQueueAdmitted)
		return nil
	}
	s.probe(ProbeSendRejectedLowDisk)
	return wire.ReasonLowDiskSpace.Err(id)
}
