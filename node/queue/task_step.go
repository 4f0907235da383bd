package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

const (
	// maxPending is how many messages may be in transfer to other shards when a task sends more; it is less if
	// Limits.MaxInFlight is.
	maxPending = 10 * maxTransfers
	// maxStepBytes bounds the messages that a task moves in a step; the last one may go beyond.
	maxStepBytes = 4 << 20
	// maxStepLooks bounds the messages that a step looks at. Entries of the first format had no such limit.
	maxStepLooks = 2000
)

// runTask makes the next step of a task if it is due, and returns the number of messages that it has moved. A step moves the first
// messages in send order that can be received. If there are no more, the task is over, or waits for those that are in transfer or in
// flight. Entries of the first format left those in flight where they were.
func (m *Machine) runTask(q *queue) (n int) {
	t := q.activeTask()
	if t == nil || t.due() > m.now {
		return 0
	}
	count, interval := t.rateLimit()
	t.step, t.changed = m.now+interval, true
	from, looked, size, more := t.end, 0, 0, false
	visit := func(s stored) bool {
		canBeMoved := m.canBeMoved(q, &s)
		if looked++; canBeMoved && n < count && size < maxStepBytes {
			size += m.moveForTask(q, t, &s)
			n++
			more = t.due() == never // it fails or waits, and has not moved the message
		} else {
			more = canBeMoved || looked > maxStepLooks && m.format >= codec.FormatTaskCursor
		}
		if more {
			from = s.ordinal
		}
		return !more
	}
	if q.ready > 0 || t.pending > 0 {
		m.eachOfTask(q, t, max(t.from, q.oldest.first), visit)
	}
	if m.format >= codec.FormatTaskCursor {
		t.from = from
	}
	switch {
	case more || m.err != nil:
	case t.pending > 0:
		t.waits = true
	case m.format >= codec.FormatTaskAwaitsInFlight && q.hasInFlight(t):
		m.probe(probeTaskWaitsForFlight)
		t.inFlight = uint64(q.inFlight.len())
	default:
		m.endTask(q, t, taskCompleted)
	}
	return n
}

// hasInFlight says whether a message that a task is to move is in flight.
func (q *queue) hasInFlight(t *task) bool {
	for ordinal := range q.inFlight.byOrdinal { // order: any one will do
		if ordinal >= t.end {
			continue
		}
		if _, found := slices.BinarySearch(t.positions, ordinal); found || len(t.positions) == 0 {
			return true
		}
	}
	return false
}

// resumeTask continues a task that waits for messages in flight, if their number has changed.
func (m *Machine) resumeTask(q *queue) {
	if t := q.activeTask(); t != nil && t.inFlight != 0 && t.inFlight != uint64(q.inFlight.len()) {
		t.inFlight, t.step, t.changed = 0, max(t.step, m.now+1), true
	}
}

// foundForTask tells the active move task of a message that it may take now and could not take before.
func (q *queue) foundForTask(ordinal uint64) {
	if t := q.activeTask(); t != nil && ordinal < t.from {
		t.from, t.changed = ordinal, true
	}
}

// eachOfTask calls f with the messages to move from an ordinal on, in send order, until f returns false. If the task has
// positions, it reads only these.
func (m *Machine) eachOfTask(q *queue, t *task, from uint64, f func(stored) (more bool)) {
	if len(t.positions) == 0 {
		m.eachStored(q, from, t.end, f)
		return
	}
	i, _ := slices.BinarySearch(t.positions, from)
	for ; i < len(t.positions) && t.positions[i] < t.end && m.err == nil; i++ {
		if found := m.readStored(q, t.positions[i], t.positions[i]+1, 1); len(found) > 0 && !f(found[0]) {
			return
		}
	}
}

// canBeMoved says whether a message is visible, and in a FIFO queue, whether it is the next one of its group. Those before it may be on
// their way by this task: an outbox keeps their order.
func (m *Machine) canBeMoved(q *queue, s *stored) bool {
	if q.isFIFO {
		g := m.group(q, s.group)
		return g.isOpen() && g.visible.first().first == s.ordinal
	}
	return q.inFlight.find(s.ordinal) == nil && s.due <= m.now
}

// moveForTask moves a message and returns its size. If that is impossible, the task fails or waits.
func (m *Machine) moveForTask(q *queue, t *task, at *stored) (size int) {
	r := m.readMessage(q, at.ordinal)
	to := r.source
	if t.destination != "" {
		_, _, to, _ = wire.ParseARN(t.destination)
	}
	target, _ := m.names.Get(to)
	local := m.isLocal(to)
	switch {
	case to == "":
		m.failTask(q, t, failedNoSource)
		return 0
	case local && target == nil:
		m.failTask(q, t, failedNoDestination)
		return 0
	case local && t.pending > 0 && m.split != split{}:
		t.waits = true // earlier ones may be on their way to this queue: it may have come from another shard since
		return 0
	case !local && m.outboxes.pending() >= uint64(min(maxPending, m.limits.MaxInFlight)):
		m.probe(probeTaskWaits)
		t.waits = true
		return 0
	}
	g := m.group(q, at.group)
	s := &state{ordinal: at.ordinal}
	if !m.pickFresh(q, at.ordinal) {
		if s = m.visibleState(q, at); s == nil {
			m.breach("message %d of queue %s was selected by a move task, but is not visible", at.ordinal, q.name)
			return 0
		}
		g = m.takeOut(q, s)
	}
	if local {
		m.emit(q, s.ordinal, Event{Kind: Redriven, Target: to})
		q.Moved++
		m.erase(q, s)
		m.sendAsNew(target, &r)
		t.moved++
	} else {
		m.startTransfer(q, g, s, outboxEntry{stays: s.stays, task: t.number, Transfer: Transfer{Target: to, Reason: Redrive, record: r}})
		t.pending++
	}
	m.updateGroup(q, g)
	return len(r.body)
}

func (m *Machine) failTask(q *queue, t *task, why taskFailure) {
	t.failure, t.changed = why, true
	m.endSettled(q, t)
}

// endSettled ends a task that fails or is cancelled, unless messages of it are in transfer: they may come back, and the next task must not
// move others of their groups before them. Entries of the first format did not wait for that when a task failed.
func (m *Machine) endSettled(q *queue, t *task) {
	fails := t.status == taskRunning && t.failure != failedNot
	switch {
	case t.pending > 0 && (!fails || m.format >= codec.FormatTaskGroupTransfers):
	case fails:
		m.probe(probeTaskFailed)
		m.endTask(q, t, taskFailed)
	case t.status == taskCancelling:
		m.endTask(q, t, taskCancelled)
	}
}

// sendAsNew sends the content of a message as a new message. In a FIFO queue the new message ID is also the deduplication ID, so it is
// never a duplicate.
func (m *Machine) sendAsNew(q *queue, r *message) {
	r.id, r.sent, r.firstSent, r.due, r.source = m.newMessageID(), m.now, 0, m.now, ""
	if q.isFIFO {
		r.dedup = r.id.String()
	}
	m.insert(q, r, nil)
	m.touchAgain(q)
}

// settleTask counts the outcome of a move to another shard.
func (m *Machine) settleTask(q *queue, o *outboxEntry, outcome Outcome) {
	for _, t := range q.tasks {
		if o.task == 0 || t.number != o.task {
			continue
		}
		t.pending--
		t.changed = true
		if t.status == taskCancelling && outcome != Accepted {
			m.probe(probeRejectedCancelled)
		}
		switch {
		case outcome == Accepted:
			t.moved++
		case t.status == taskRunning || t.status == taskCancelling && m.format >= codec.FormatTaskGroupTransfers:
			t.failure = failedNoDestination
		}
		m.endSettled(q, t)
	}
}

// resumeTasks resumes the tasks that wait for transfers to settle, at their normal rate.
func (m *Machine) resumeTasks() {
	for _, q := range m.busy {
		if t := q.activeTask(); t.waits {
			t.waits, t.step, t.changed = false, max(t.step, m.now+1), true
			m.touch(q)
		}
	}
}
