package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// redrive is a queue's redrive policy; the zero value is a queue without one.
type redrive struct {
	target      string // name of the dead-letter queue
	maxReceives uint32 // how often a message is delivered before it moves
}

func parseRedrive(attributes wire.Pairs) (redrive, *wire.Error) {
	text, found := attributes.Get(wire.AttrRedrivePolicy)
	if !found {
		return redrive{}, nil
	}
	policy, err := wire.ParseRedrivePolicy(text)
	if err != nil {
		return redrive{}, err
	}
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	return redrive{name, uint32(policy.MaxReceiveCount)}, nil
}

// CheckRedriveTarget returns InvalidParameterValue if the queue sourceARN may not use the redrive policy (sqs-semantics 2.11). target
// holds all attributes of the dead-letter queue, or is nil if that queue does not exist. A queue may name itself.
//
// The dead-letter queue may be on another shard, so commands do not make this check and must cope with a policy that names any queue.
func CheckRedriveTarget(policy wire.RedrivePolicy, sourceARN string, target wire.Pairs) *wire.Error {
	refused := func(why string) *wire.Error {
		return wire.BadValue(wire.AttrRedrivePolicy, policy.String(), why)
	}
	region, account, source, _ := wire.ParseARN(sourceARN)
	targetRegion, targetAccount, name, _ := wire.ParseARN(policy.TargetARN)
	switch {
	case targetRegion != region || targetAccount != account:
		wanted := wire.QueueARN(region, account, name)
		return refused("The dead-letter queue must be in the same account and region: " + wanted + ".")
	case wire.IsFIFO(name) != wire.IsFIFO(source):
		return refused("The dead-letter queue must be of the same type as the queue.")
	case name == source:
		return nil
	case target == nil:
		return refused("The dead-letter queue does not exist.")
	}
	text, _ := target.Get(wire.AttrRedriveAllowPolicy)
	allow, err := wire.ParseRedriveAllowPolicy(text)
	if err != nil {
		return err
	}
	if !allow.Allows(sourceARN) {
		return refused("The redrive allow policy of the dead-letter queue does not permit this queue.")
	}
	return nil
}

// maxMovesPerReceive is how many messages a receive moves to the dead-letter queue before it ends with what it has
// taken, so that no receive takes long.
const maxMovesPerReceive = wire.MaxReceiveMessages

// moveToDeadLetters moves a message that was taken out to the dead-letter queue, if it was received too often. It returns
// false if the message is to be delivered: also if there is no such queue, or if that does not allow it any more, because a
// message is never dropped for that. A queue that names itself has no dead-letter queue. If the queue belongs to another shard,
// that shard may reject the message; then it comes back.
func (m *Machine) moveToDeadLetters(q *queue, g *group, s *state) bool {
	to := q.redrive
	if to.target == "" || to.target == q.name || s.receives < to.maxReceives || s.stays {
		return false
	}
	target, _ := m.names.Get(to.target)
	local := m.isLocal(to.target)
	switch {
	case local && target == nil || wire.IsFIFO(to.target) != q.isFIFO:
		m.probe(probeNoDeadLetterQueue)
		return false
	case local && !m.allows(target, q.name):
		m.probe(probeDeadLetterDenied)
		return false
	}
	r := m.readMessage(q, s.ordinal)
	if !local {
		m.startTransfer(q, g, s, outboxEntry{stays: true, Transfer: Transfer{Target: to.target, Reason: DeadLetter, record: r}})
		return true
	}
	m.emit(q, s.ordinal, Event{Kind: DeadLettered, Target: to.target})
	q.DeadLettered++
	m.erase(q, s)
	r.source = q.name
	m.takeIn(target, &r, s.first, s.receives)
	return true
}

// allows says whether the redrive allow policy of a dead-letter queue lets it take messages of a source. Entries of the first format did
// not ask it.
func (m *Machine) allows(q *queue, source string) bool {
	text, found := q.attributes.Get(wire.AttrRedriveAllowPolicy)
	if !found || m.format < codec.FormatRedriveAllowCheck {
		return true
	}
	policy, err := wire.ParseRedriveAllowPolicy(text)
	return err != nil || policy.Allows(m.arn(source))
}

// takeIn adds a message to its dead-letter queue. The message keeps its receive count. In a standard queue it also keeps the
// time at which it was sent, and may be too old for its new queue; the other shard's clock may be ahead, so the time is at
// most now. In a FIFO queue its retention starts again, and its deduplication id is its message id, so it is never a duplicate
// (sqs-semantics 5.2).
func (m *Machine) takeIn(q *queue, r *message, first wire.Time, receives uint32) {
	r.sent, r.due = min(r.sent, m.now), m.now
	if q.isFIFO {
		if r.sent < m.now && r.firstSent == 0 && m.format >= codec.FormatOriginalSentTime {
			r.firstSent = r.sent
		}
		r.sent, r.dedup = m.now, r.id.String()
	} else if r.sent <= m.now-q.retention {
		m.probe(probeDeadLetterExpired)
		m.emit(q, 0, Event{Kind: RetentionExpired})
		if m.format >= codec.FormatExpiredDeadLetters {
			q.Expired++
			m.touch(q)
		}
		return
	}
	m.probe(probeDeadLetter)
	m.insert(q, r, &state{first: first, receives: receives})
	m.touch(q)
}
