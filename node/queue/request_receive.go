package queue

import (
	"cmp"
	"slices"
	"strconv"

	"sqsd/node/codec"
	"sqsd/wire"
)

func (m *Machine) receiveMessage(q *queue, req *wire.ReceiveMessageRequest) Result {
	until := m.now + wire.Time(req.VisibilityTimeout.Or(q.visibility))*second
	m.stepForReceive(q, req)

	var before *attempt
	if q.isFIFO {
		before = m.priorAttempt(q, req.ReceiveRequestAttemptID)
		switch m.classifyRetry(q, before, req, m.format >= codec.FormatStrictReceiveRetries) {
		case sameReceive:
			return m.receiveResult(q, m.retryReceive(q, before, until))
		case notRetryable:
			m.probe(ProbeNotRetryable)
			return rejected(wire.BadValue("ReceiveRequestAttemptId", req.ReceiveRequestAttemptID,
				"The receiveRequestAttemptId is not valid anymore since the receive call is not retryable."))
		case otherParameters:
			return rejected(wire.BadValue("ReceiveRequestAttemptId", req.ReceiveRequestAttemptID,
				"A retry must have the MaxNumberOfMessages and the VisibilityTimeout of the first attempt."))
		}
	}

	q.bucket.refill(q.rate, m.now)
	limit := min(int(req.MaxNumberOfMessages.Or(1)), q.capacity(m.limits.MaxInFlight))
	if limit <= 0 || q.ready == 0 {
		return m.receiveNothing(q, req)
	}

	taken := m.take(q, limit, until)
	if q.isFIFO && req.ReceiveRequestAttemptID != "" && len(taken) > 0 && m.err == nil {
		m.rememberAttempt(q, req, before, taken)
	}
	if !m.holdsAtOnce(q, until) {
		for _, s := range taken {
			m.hide(q, s)
		}
	}

	q.bucket.spend(q.rate, len(taken))
	q.Received += uint64(len(taken))
	q.throttledPoll = false
	return m.receiveResult(q, taken)
}

// holdsAtOnce reports whether take hides each message itself, so that it counts towards its tenant's wait within the batch.
func (m *Machine) holdsAtOnce(q *queue, until wire.Time) bool {
	return m.hasTenantWaits(q) && until > m.now
}

// take receives up to limit messages from the ready groups in turn. A turn yields one message in a standard queue, and all of the group's
// receivable messages in a FIFO queue (sqs-semantics 9, rows 24 and 26). Messages at the maximum receive count are dead-lettered instead.
//
// Unless holdsAtOnce, the result is detached, and the caller must hide it. A receive therefore never returns a message twice, even
// with a visibility timeout of 0.
func (m *Machine) take(q *queue, limit int, until wire.Time) (taken []*state) {
	moves := 0
	hasBudget := func() bool { return len(taken) < limit && moves < maxMovesPerReceive && m.err == nil }

	for q.ready > 0 && hasBudget() {
		g := m.nextGroup(q)
		begin := len(taken)
		for more := true; more; more = q.isFIFO && g.receivable() > 0 && hasBudget() && m.mayJoin(q, g, taken[begin:]) {
			s := m.takeFirst(q, g)
			if s == nil {
				return taken
			}
			if m.moveToDeadLetters(q, g, s) {
				moves++
				continue
			}

			token := m.newToken(s.ordinal)
			m.replay.noteReceive(m, s, token)
			s.recordReceive(m.now, token)
			s.hasSizedHandle = m.format >= codec.FormatExactSizes
			m.setTimeout(s, until, m.backoffAfter(q, s))
			taken = append(taken, s)
			if m.holdsAtOnce(q, until) {
				m.hide(q, s)
			}
		}

		if q.isFIFO {
			for _, s := range taken[begin:] {
				g.block(s.ordinal)
			}
		}
		m.updateGroup(q, g)
	}

	q.latestMoves = moves
	q.latestMovesAt = m.now
	if moves == maxMovesPerReceive && q.ready > 0 {
		m.probe(ProbeMovesEndReceive)
	}
	return taken
}

// mayJoin reports whether the next message of a FIFO group may join those that a receive has just taken from it.
func (m *Machine) mayJoin(q *queue, g *group, taken []*state) bool {
	if !q.redeliversAlone || len(taken) == 0 {
		return true
	}
	g.visible.Fill(m.sets(), q.keyspace, 1)
	return m.err == nil && taken[0].receives == 1 && g.visible.At(0).receives == 0
}

// takeFirst detaches and returns the first visible message of a group, or nil on a storage error. The caller must call updateGroup.
func (m *Machine) takeFirst(q *queue, g *group) *state {
	isFresh := g == &q.ungrouped && q.freshCount > 0
	if isFresh && q.nextFresh() < g.visible.First().First {
		s := &state{ordinal: q.nextFresh()}
		m.takeFresh(q, 1)
		return s
	}

	if isFresh {
		m.probe(ProbeOvertakes)
	}
	g.visible.Fill(m.sets(), q.keyspace, 1)
	if m.err != nil {
		return nil
	}

	s := *g.visible.At(0)
	g.visible.Remove(m.sets(), q.keyspace, &s)
	return &s
}

// recordReceive updates the state for a new receive. The new token invalidates all earlier receipt handles.
func (s *state) recordReceive(now wire.Time, token uint64) {
	if s.receives == 0 {
		s.first = now
	}
	s.receives++
	s.last = now
	s.token = token
	s.attempt = 0
	s.changed = false
	s.deliverFirst = false
}

// receiveNothing returns the result of a receive that finds no message: an empty response, or OverLimit for a short poll of a standard
// queue that only the quota of in-flight messages stops.
func (m *Machine) receiveNothing(q *queue, req *wire.ReceiveMessageRequest) Result {
	isShort := req.WaitTimeSeconds.Or(q.wait) == 0
	q.throttledPoll = isShort && q.ready > 0 && q.isThrottled()
	if q.isPaused() {
		m.probe(ProbePausedReceive)
	} else if q.allowance() == 0 {
		m.probe(ProbeLimitedReceive)
	} else if q.inFlight.len() >= m.limits.MaxInFlight {
		m.probe(ProbeInFlightLimit)
		if !q.isFIFO && isShort {
			return rejected(wire.Errorf(wire.OverLimit,
				"The queue has %d messages in flight, which is the limit. Delete messages or wait for their visibility timeouts.",
				q.inFlight.len()))
		}
	}
	return Result{Response: &wire.ReceiveMessageResponse{}}
}

// receiveResult returns the messages, if a caller is waiting for them.
func (m *Machine) receiveResult(q *queue, taken []*state) Result {
	m.emitReceived(q, taken)

	resp := &wire.ReceiveMessageResponse{}
	result := Result{Response: resp}
	if !m.want || len(taken) == 0 {
		return result
	}

	resp.Messages = make([]wire.Message, len(taken))
	origin := m.originOf(q)
	for i, s := range taken {
		if m.leavesUnread(q, s.ordinal) {
			result.Unread = append(slices.Grow(result.Unread, len(taken)-i), Unread{q.name, q.keyspace, origin, *s, resp, i})
			continue
		}
		r := m.decodeMessage(m.readAhead.read(m, q, s.ordinal))
		resp.Messages[i] = r.describe(origin, s)
	}
	return result
}

// origin is what the client's view of a message needs from its queue and shard.
type origin struct {
	namespace Namespace
	nonce     uint64
	format    codec.Format
	restarted wire.Time // see ExpiryDeferral.RestartedAt
}

func (m *Machine) originOf(q *queue) origin {
	return origin{m.currentNamespace(), q.nonce, m.format, m.deferral.RestartedAt}
}

// describe builds the client's view of a message.
func (r *message) describe(o origin, s *state) wire.Message {
	return wire.Message{
		MessageID:         r.id.String(),
		ReceiptHandle:     handleOf(o.nonce, s, r).String(),
		Body:              r.body,
		MessageAttributes: r.attributes,
		Attributes:        r.systemAttributes(o, s),
	}
}

// systemAttributes returns a message's system attributes, sorted by name.
func (r *message) systemAttributes(o origin, s *state) wire.Pairs {
	pairs := make(wire.Pairs, 0, 9)
	add := func(name, value string) {
		if value != "" {
			pairs = append(pairs, wire.Pair{Name: name, Value: value})
		}
	}

	for i := range r.system {
		add(r.system[i].Name, r.system[i].StringValue)
	}
	add("ApproximateFirstReceiveTimestamp", strconv.FormatInt(int64(s.first), 10))
	add("ApproximateReceiveCount", strconv.FormatUint(uint64(s.receives), 10))
	if r.source != "" {
		add("DeadLetterQueueSourceArn", o.namespace.ARN(r.source))
	}
	add("MessageDeduplicationId", r.dedup)
	add("MessageGroupId", r.group)
	add("SenderId", cmp.Or(r.sender, o.namespace.Account))
	add("SentTimestamp", strconv.FormatInt(int64(cmp.Or(r.firstSent, r.sent)), 10))
	if r.dedup != "" {
		add("SequenceNumber", sequenceNumber(s.ordinal))
	}

	hasRestarted := r.firstSent != 0 || r.sent < o.restarted
	if hasRestarted && !wire.IsScheduled(s.ordinal) && o.format >= codec.FormatRetentionStart {
		add(wire.AttrRetentionStart, strconv.FormatInt(int64(max(r.sent, o.restarted)), 10))
	}
	return pairs
}
