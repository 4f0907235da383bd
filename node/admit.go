package node

import (
	"cmp"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/quota"
	"sqsd/wire"
)

// The leader admits a send before it proposes it, so a rejected send has no effect and no command's result depends on a node's settings.
// Dead letters, moved messages and imports are not limited: they have been accepted before, and must not be lost. Dead letters count
// against the sends that produce them instead.

// admit returns the error that rejects a command, or nil.
func (s *service) admit(req wire.Request) *wire.Error {
	switch req := req.(type) {
	case *wire.PublishRequest:
		return s.admitPublish(req.Name)
	case wire.SendRequest:
		return s.admitSend(req.Resource().Name)
	case *wire.CreateQueueRequest, *wire.CreateTopicRequest:
		if _, exists := s.machine.SizeOf(req.Resource()); !exists {
			return s.cfg.Meter.AdmitCreation(req.Resource())
		}
	case *queue.AcceptCommand:
		if s.machine.SkipsImported(req) {
			return wire.ReasonImportGap.Err()
		}
		// Rejected deliveries stay in their outbox, where they block those for small queues. Their Publish is therefore rejected first.
		if id := s.nodeWithoutSpace(); id != 0 && req.HasDeliveries() && !s.topicsMayUseReserve() {
			return wire.ReasonLowDiskSpace.Err(id)
		}
	}
	return nil
}

func (s *service) admitSend(queueName string) *wire.Error {
	own, exists := s.localSize(queueName)
	if own.IsFull() {
		s.probe(ProbeQueueSizeLimit)
		return wire.ReasonQueueSizeLimit.Err(queueName, own.Bytes, own.Limit)
	}
	deadLetters := s.sizeOf(own.DeadLetterQueue)
	if deadLetters.IsFull() {
		return wire.ReasonDeadLetterLimit.Err(deadLetters.Key, deadLetters.Bytes, deadLetters.Limit, queueName)
	}
	if err := s.cfg.Meter.AdmitSend(wire.Queue(queueName), own.Bytes); err != nil && exists {
		return err
	}
	id := s.nodeWithoutSpace()
	switch {
	case id == 0 && (deadLetters.LowNode == 0 || s.isSmall(own)):
		return nil
	case id != 0 && s.isSmall(own) && s.mayUseReserve():
		s.probe(ProbeSmallQueueAdmitted)
		return nil
	}
	s.probe(ProbeSendRejectedLowDisk)
	return wire.ReasonLowDiskSpace.Err(cmp.Or(id, deadLetters.LowNode))
}

func (s *service) admitPublish(topic string) *wire.Error {
	if shard, full := s.machine.FullOutbox(topic, s.cfg.MaxPendingDeliveries); full {
		return wire.ReasonPendingDeliveries.Err(s.cfg.MaxPendingDeliveries, shard, topic)
	}
	_, exists := s.machine.SizeOf(wire.Topic(topic))
	if err := s.cfg.Meter.AdmitSend(wire.Topic(topic), 0); err != nil && exists {
		return err
	}
	id := s.nodeWithoutSpace()
	hasStalledOutbox := id != 0 && len(s.stalledTargets()) > 0 // it would grow, however small its queues are
	if id != 0 && (hasStalledOutbox || !s.topicsMayUseReserve()) {
		return wire.ReasonLowDiskSpace.Err(id)
	}
	if id == 0 && !(s.applied.Format >= codec.FormatQuotas && s.cfg.Meter.HasLowShard()) {
		return nil
	}
	for name := range s.machine.Targets(topic) {
		target := s.sizeOf(name)
		if low := cmp.Or(id, target.LowNode, s.sizeOf(target.DeadLetterQueue).LowNode); low != 0 && !s.isSmall(target) {
			return wire.ReasonLowDiskSpace.Err(low)
		}
	}
	return nil
}

// isSmall reports whether a queue and its dead letters are too small to have filled the disks.
func (s *service) isSmall(q quota.Size) bool {
	return q.Bytes+s.sizeOf(q.DeadLetterQueue).Bytes < s.cfg.SmallQueueBytes
}

// mayUseReserve reports whether small queues accept messages although the disks are low on space.
func (s *service) mayUseReserve() bool {
	return s.applied.Format >= codec.FormatFullDiskReports && !s.anyVoterIsFull()
}

func (s *service) topicsMayUseReserve() bool {
	return s.cfg.SmallQueueBytes > 0 && s.applied.Format >= codec.FormatQuotas && s.mayUseReserve()
}

// sizeOf returns the current size of a queue in this shard, and the measured size of any other.
func (s *service) sizeOf(queueName string) quota.Size {
	if queueName == "" || s.applied.Format < codec.FormatQuotas {
		return quota.Size{}
	}
	if size, isLocal := s.localSize(queueName); isLocal {
		return size
	}
	return s.cfg.Meter.SizeOf(queueName)
}

func (s *service) localSize(queueName string) (_ quota.Size, exists bool) {
	size, exists := s.machine.SizeOf(wire.Queue(queueName))
	if !exists {
		return quota.Size{}, false
	}
	return quota.Size{Entry: s.entryOf(size), Bytes: size.Bytes}, true
}

func (r *Replica) entryOf(size queue.Size) quota.Entry {
	limit, _ := wire.SizeLimit(size.Limit, r.cfg.MaxQueueBytes)
	return quota.Entry{Key: size.Key, DeadLetterQueue: size.DeadLetterQueue, Limit: limit}
}

// Sizes reports the shard's queues and topics to a [quota.Meter]. It may be called between Advances.
func (r *Replica) Sizes() quota.Report {
	_, queues := r.machine.Total()
	_, topics := r.machine.FanOut()
	report := quota.Report{LowNode: r.lowVoter(), Catalog: make([]quota.Entry, 0, queues+topics), Bytes: make([]uint64, 0, queues+topics)}
	for size := range r.machine.Sizes() {
		report.Catalog, report.Bytes = append(report.Catalog, r.entryOf(size)), append(report.Bytes, size.Bytes)
	}
	return report
}
