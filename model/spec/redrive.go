package spec

import (
	"sqsd/model"
	"sqsd/wire"
)

// MaxDeadLetters is how many messages one receive may move to the dead-letter queue. The last such move ends the receive.
const MaxDeadLetters = wire.MaxReceiveMessages

// redrivePolicy is a queue's redrive policy; ok is false if it has none.
func (q *queueState) redrivePolicy() (policy wire.RedrivePolicy, ok bool) {
	text := q.attribute(wire.AttrRedrivePolicy)
	if text == "" {
		return wire.RedrivePolicy{}, false
	}
	policy, err := wire.ParseRedrivePolicy(text)
	return policy, err == nil
}

// deadLetters is the dead-letter queue of a queue; empty if there is none. Whether a queue in another shard exists is known only
// when it gets a message.
func (s *Spec) deadLetters(q *queueState) string {
	policy, ok := q.redrivePolicy()
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	if !ok || name == q.name || wire.IsFIFO(name) != wire.IsFIFO(q.name) || s.isLocal(name) && s.queue(name) == nil {
		return ""
	}
	return name
}

// isDead says that a receive moves a message to the dead-letter queue, because it was received too often.
func (s *Spec) isDead(m *message) bool {
	policy, ok := m.queue.redrivePolicy()
	if !ok || m.receives < policy.MaxReceiveCount || m.deliverFirst {
		return false
	}
	target := s.deadLetters(m.queue)
	return target != "" && (!s.isLocal(target) || s.takesLetters(target, m.queue))
}

// takesLetters says whether a queue of this shard exists and takes the dead letters of a source: its redrive allow policy may have changed
// since it became the dead-letter queue. In entries of the first format nobody asked that.
func (s *Spec) takesLetters(target string, source *queueState) bool {
	q := s.queue(target)
	if q == nil || s.format < formatRedriveAllowCheck {
		return q != nil
	}
	allow, err := wire.ParseRedriveAllowPolicy(q.attribute(wire.AttrRedriveAllowPolicy))
	return err != nil || allow.Allows(s.arn(source.name))
}

// moveDead moves a message to the end of the dead-letter queue, where it is visible at once. Its handles become invalid.
func (s *Spec) moveDead(m *message) {
	s.moves++
	target := s.deadLetters(m.queue)
	if !s.isLocal(target) {
		s.startTransfer(&outboxEntry{message: m, target: target, deliverFirst: true})
		return
	}
	s.remove(m, redriven)
	m.queue.countMoved(false)
	s.addMoved(s.queue(target), m)
}

// addMoved adds a message from another queue. It keeps id and receive count. In a standard queue it also keeps the time of its
// send, so that it may expire at once; in a FIFO queue its retention starts again.
func (s *Spec) addMoved(q *queueState, from *message) {
	m := &message{queue: q, id: from.id, content: from.content, sender: from.sender, sentAt: min(from.sentAt, s.now), visibleAt: s.now,
		receives: from.receives,
		firstAt:  from.firstAt, fate: stored, moved: true, source: s.arn(from.queue.name)}
	if q.fifo != nil {
		m.firstSent = from.firstSent                                                    // from an upgraded shard it also reaches older ones
		if s.format >= formatOriginalSentTime && m.firstSent == 0 && m.sentAt < s.now { // it may have come in this millisecond
			m.firstSent = m.sentAt
		}
		m.sentAt, m.sequenceFloor = s.now, q.fifo.last
	}
	s.append(m)
}

// listSources checks which queues have a queue as their dead-letter queue. That may live in another shard, so that it need not be
// known here.
func (s *Spec) listSources(req *wire.ListDeadLetterSourceQueuesRequest, a reply) *model.Violation {
	if s.queue(req.Name) == nil && a.err != nil && a.err.Code == wire.QueueDoesNotExist {
		return nil
	}
	var want []string
	for _, q := range s.queues {
		policy, ok := q.redrivePolicy()
		if _, _, name, _ := wire.ParseARN(policy.TargetARN); ok && name == req.Name && q.name > req.After {
			want = append(want, q.name)
		}
	}
	want, token := page(want, req.MaxResults)
	result, v := accepted[*wire.ListDeadLetterSourceQueuesResponse](a, model.Linearizable, req.Name, req.Action())
	if v != nil {
		return v
	}
	return checkPage(req.Action(), result.QueueURLs, result.NextToken, want, token)
}
