package replica

import (
	"cmp"

	"sqsd/node/admission/quota"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// The leader admits a send before it proposes it, so a rejected send has no effect and no command's result depends on a node's settings.
// Dead letters, moved messages and imports are not limited: they have been accepted before, and must not be lost. Dead letters count
// against the sends that produce them instead.

// admit returns the error that rejects a command, or nil.
func (s *service) admit(req wire.Request) *wire.Error {
	if s.usesQueueQuota(req) {
		return s.r.cfg.Meter.AdmitCreation(req.Resource())
	}

	switch req := req.(type) {
	case *wire.PublishRequest:
		return s.admitPublish(req)
	case wire.SendRequest:
		return s.admitSend(req.Resource().Name)
	case *wire.UndeleteRequest:
		if id := s.r.nodeWithoutSpace(); id != 0 {
			return wire.ReasonLowDiskSpace.Err(id)
		}
	case *queue.AcceptCommand:
		if s.r.machine.SkipsImported(req) {
			return wire.ReasonImportGap.Err()
		}
		// Rejected copies stay in their outbox, where they block those for small queues. Their Publish is therefore rejected first.
		if id := s.r.nodeWithoutSpace(); id != 0 && req.HasCopies() && !s.topicsMayUseReserve() {
			return wire.ReasonLowDiskSpace.Err(id)
		}
	}
	return nil
}

// usesQueueQuota reports whether a request will add a queue or topic. One that will be denied must not use up another team's quota.
func (s *service) usesQueueQuota(req wire.Request) bool {
	switch req.(type) {
	case *wire.CreateQueueRequest, *wire.CreateTopicRequest:
		_, exists := s.r.machine.SizeOf(req.Resource())
		return !exists && !queue.IsImport(req) && s.authorize(&request{req: req}) == nil
	}
	return false
}

func (s *service) admitSend(queueName string) *wire.Error {
	own, exists := s.localSize(queueName)
	if own.IsFull() {
		s.r.probe(ProbeQueueSizeLimit)
		return wire.ReasonQueueSizeLimit.Err(queueName, own.Bytes, own.Limit)
	}
	if deadLetters := s.sizeOf(own.DeadLetterQueue); deadLetters.IsFull() && !s.r.cfg.Meter.AdmitsReplay(deadLetters.Key) {
		return wire.ReasonDeadLetterLimit.Err(deadLetters.Key, deadLetters.Bytes, deadLetters.Limit, queueName)
	}
	if err := s.r.cfg.Meter.AdmitSend(wire.Queue(queueName), own.Bytes); err != nil && exists {
		return err
	}

	low := s.r.nodeWithoutSpace()
	cause := s.lowNodeFilledBy(own, low)
	if low != 0 && !s.mayUseReserve() {
		cause = low
	}
	if cause != 0 {
		s.r.probe(ProbeSendRejectedLowDisk)
		return wire.ReasonLowDiskSpace.Err(cause)
	}

	if low != 0 {
		s.r.probe(ProbeSmallQueueAdmitted)
	}
	return nil
}

func (s *service) admitPublish(req *wire.PublishRequest) *wire.Error {
	topic := req.Name
	if shard, full := s.r.machine.FullOutbox(topic, s.r.cfg.MaxPendingCopies); full {
		return wire.ReasonPendingDeliveries.Err(s.r.cfg.MaxPendingCopies, shard, topic)
	}

	_, exists := s.r.machine.SizeOf(wire.Topic(topic))
	if err := s.r.cfg.Meter.AdmitSend(wire.Topic(topic), 0); err != nil && exists {
		return err
	}
	if err := s.admitCopies(req); err != nil {
		return err
	}

	low := s.r.nodeWithoutSpace()
	switch {
	case low == 0 && !(s.measuresSubscribers() && s.r.cfg.Meter.HasLowShard()):
		return nil
	case low != 0 && !s.topicsMayUseReserve():
		return wire.ReasonLowDiskSpace.Err(low)
	case low != 0 && len(s.stalledTargets()) > 0: // the outbox would grow, however small the queues are
		return wire.ReasonLowDiskSpace.Err(low)
	}

	for name := range s.r.machine.Targets(topic) {
		if id := s.lowNodeFilledBy(s.sizeOf(name), low); id != 0 {
			return wire.ReasonLowDiskSpace.Err(id)
		}
	}
	return nil
}

// admitCopies rejects a Publish if a queue that would store one of its copies has reached twice its size limit. A queue cannot enforce
// that bound itself: it would have to drop the copy, or leave it in an outbox that other topics share.
func (s *service) admitCopies(req *wire.PublishRequest) *wire.Error {
	if s.r.applied.Format < codec.FormatKeptOverflow {
		return nil
	}

	for queueName, deadLetterQueue := range s.r.machine.Subscribers(req) {
		own, deadLetters := s.sizeOf(queueName), s.sizeOf(deadLetterQueue)
		if !own.IsOverfull() && !deadLetters.IsOverfull() {
			continue // policies are expensive
		}
		if q := s.destination(req.Name, own, deadLetters); q.IsOverfull() {
			s.r.probe(ProbeSubscriberLimit)
			return wire.ReasonSubscriberLimit.Err(q.Key, q.Limit, req.Name)
		}
	}
	return nil
}

// destination returns which of a subscription's queues would store a copy. It is zero if neither would.
func (s *service) destination(topic string, own, deadLetters quota.Size) quota.Size {
	accepts := func(q quota.Size) bool {
		return q.Key != "" && (s.r.cfg.AuthorizeCopy == nil || s.r.cfg.AcceptDenied || s.r.cfg.AuthorizeCopy(topic, q.Key, q.Policy))
	}

	switch {
	case accepts(deadLetters) && (own.IsFull() || !accepts(own)):
		return deadLetters
	case accepts(own):
		return own
	}
	return quota.Size{}
}

// lowNodeFilledBy returns a node that is low on disk space, and that a queue or its dead letters are large enough to have filled, or 0.
// A queue within its quota has not filled it, so only its further growth counts. low is the result of nodeWithoutSpace.
func (s *service) lowNodeFilledBy(q quota.Size, low topology.NodeID) topology.NodeID {
	deadLetters := s.sizeOf(q.DeadLetterQueue)
	small := s.r.cfg.SmallQueueBytes
	if cmp.Or(low, q.LowNode, deadLetters.LowNode) == 0 {
		return 0
	}
	if s.r.cfg.Meter.IsWithinQuota(q.Key) {
		q.Bytes = s.r.cfg.Meter.GrowthOnLowSpace(q)
		deadLetters.Bytes = s.r.cfg.Meter.GrowthOnLowSpace(deadLetters)
	}

	if id := cmp.Or(low, q.LowNode); id != 0 && q.Bytes+deadLetters.Bytes >= small {
		return id
	}
	if small > 0 && deadLetters.Bytes >= small {
		return deadLetters.LowNode
	}
	return 0
}

// mayUseReserve reports whether small queues accept messages although the disks are low on space.
func (s *service) mayUseReserve() bool { return !s.r.anyVoterIsFull() }

func (s *service) measuresSubscribers() bool { return s.r.cfg.SmallQueueBytes > 0 }

func (s *service) topicsMayUseReserve() bool { return s.measuresSubscribers() && s.mayUseReserve() }

// sizeOf returns the current size of a queue in this shard, and the measured size of any other.
func (s *service) sizeOf(queueName string) quota.Size {
	if queueName == "" {
		return quota.Size{}
	}
	if size, isLocal := s.localSize(queueName); isLocal {
		return size
	}
	return s.r.cfg.Meter.SizeOf(queueName)
}

func (s *service) localSize(queueName string) (_ quota.Size, exists bool) {
	size, exists := s.r.machine.SizeOf(wire.Queue(queueName))
	if !exists {
		return quota.Size{}, false
	}
	return quota.Size{Entry: s.r.entryOf(size), Bytes: size.Bytes}, true
}

func (r *Replica) entryOf(size queue.Size) quota.Entry {
	limit, _ := wire.SizeLimit(size.Limit, r.cfg.MaxQueueBytes)
	return quota.Entry{Key: size.Key, DeadLetterQueue: size.DeadLetterQueue, Limit: limit, Policy: size.Policy}
}

// Sizes reports the shard's queues and topics to a [quota.Meter]. It may be called between Advances.
func (r *Replica) Sizes() quota.Report {
	_, queues := r.machine.Total()
	_, topics := r.machine.FanOut()
	report := quota.Report{
		Shard: r.cfg.Shard, LowNode: r.lowVoter(), Catalog: make([]quota.Entry, 0, queues+topics), Bytes: make([]uint64, 0, queues+topics),
	}

	for size := range r.machine.Sizes() {
		measured := quota.Size{Entry: r.entryOf(size), Bytes: size.Bytes}
		report.Catalog = append(report.Catalog, measured.Entry)
		report.Bytes = append(report.Bytes, measured.Bytes)
		if size.KeptBytes > 0 {
			report.Kept = append(report.Kept, quota.KeptQueue{Name: size.Key, Bytes: size.KeptBytes})
		}
		if measured.IsFull() {
			report.Full = append(report.Full, quota.FullQueue{Name: size.Key, Received: size.Received, InFlightBytes: size.InFlightBytes})
		}
	}

	// The meter forgets the creations that it admitted before this measurement, although they may not be applied yet.
	for _, req := range r.service.proposer.requests() {
		if r.service.usesQueueQuota(req) {
			report.Catalog = append(report.Catalog, quota.Entry{Key: req.Resource().Key()})
			report.Bytes = append(report.Bytes, 0)
		}
	}
	return report
}
