package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

const (
	// maxPending is the number of unsettled transfers at which the shard's move tasks pause. Limits.MaxInFlight can lower it.
	maxPending = 10 * maxTransfers
	// maxStepBytes limits the body bytes that one step moves or expires. The last message may exceed it.
	maxStepBytes = 4 << 20
	// maxStepScan limits the messages that one step examines, from codec.FormatTaskCursor.
	maxStepScan = 2000
	// maxTaskLag is how late an entry may be and still run the steps that a task has missed, so that slow commits do not lower its rate.
	// After a longer pause the task continues at its rate, which protects the destination's consumers.
	maxTaskLag = second
)

// runTask runs the next step of the queue's move task if it is due, and returns its cost for the entry. A step moves the oldest
// receivable messages. When none remain, the task waits for its messages that are in transfer or in flight, and then completes. Format 1
// does not wait for in-flight messages. The following step is not before nextStep.
func (m *Machine) runTask(q *queue, nextStep wire.Time) (n int) {
	t := q.activeTask()
	if t == nil || t.due() > m.now {
		return 0
	}

	count, interval := t.rateLimit()
	t.step = max(m.now+interval, nextStep)
	t.changed = true

	from := t.end // where the next step resumes
	var (
		scanned int  // messages examined
		size    int  // body bytes moved
		more    bool // the step has stopped early, at the ordinal from
		isCut   bool // it has stopped because of maxStepScan
	)
	visit := func(s stored) bool {
		canBeMoved := m.canBeMoved(q, &s)
		scanned++
		if canBeMoved && n < count && size < maxStepBytes {
			size += m.moveForTask(q, t, &s)
			n++
			more = t.due() == never // the task is failing or waiting, so the message has not moved
		} else {
			isCut = !canBeMoved && scanned > maxStepScan && m.format >= codec.FormatTaskCursor
			more = canBeMoved || isCut
		}
		if more {
			from = s.ordinal
		}
		return !more
	}

	if q.ready > 0 || t.pending > 0 {
		m.eachOfTask(q, t, max(t.from, q.oldest.ordinal), visit)
	}
	if m.format >= codec.FormatTaskCursor {
		t.from = from
	}

	switch {
	case more || m.err != nil:
	case t.pending > 0:
		t.waits = true
	case m.format >= codec.FormatTaskAwaitsInFlight && q.hasInFlight(t):
		m.probe(ProbeTaskWaitsForFlight)
		t.inFlight = uint64(q.inFlight.len())
	default:
		m.endTask(q, t, taskCompleted)
	}

	if isCut && m.format >= codec.FormatTaskScanCost { // a late entry runs many steps, which would make the next one later still
		return n + maxStepScan
	}
	return n
}

// postponeTask delays a step that is due.
func (m *Machine) postponeTask(q *queue, until wire.Time) {
	if t := q.activeTask(); t != nil && t.due() <= m.now {
		t.step = until
		t.changed = true
	}
}

// hasInFlight reports whether any message that t must move is in flight.
func (q *queue) hasInFlight(t *task) bool {
	for ordinal := range q.inFlight.byOrdinal { // order: the result is the same for any match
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
		t.inFlight = 0
		t.step = max(t.step, m.now+1)
		t.changed = true
	}
}

// rewindTask moves the active task's cursor back to a message that has just become movable.
func (q *queue) rewindTask(ordinal uint64) {
	if t := q.activeTask(); t != nil && ordinal < t.from {
		t.from = ordinal
		t.changed = true
	}
}

// eachOfTask calls f with the task's messages at or after ordinal from, in send order, until f returns false. If the task has positions, it
// reads only those messages.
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

// canBeMoved reports whether a message is visible and, in a FIFO queue, at the head of its group. The task's own transfers do not block the
// message, because an outbox preserves their order.
func (m *Machine) canBeMoved(q *queue, s *stored) bool {
	if q.isFIFO {
		g := m.group(q, s.group)
		return g.isOpen() && g.visible.First().First == s.ordinal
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
	move := Transfer{Source: q.name, Target: to, Reason: Redrive, record: r}

	switch {
	case to == "":
		m.failTask(q, t, failedNoSource)
		return 0
	case r.sender == "" && !t.permits(to): // a message with a sender is no topic's copy, so its source has once accepted it
		m.failTask(q, t, failedNotPermitted)
		return 0
	case local && target == nil:
		m.failTask(q, t, failedNoDestination)
		return 0
	case local && t.pending > 0 && m.split != split{}:
		t.waits = true // the target may have migrated here, so a local move could overtake pending transfers
		return 0
	case !local && m.outboxes.pending() >= uint64(min(maxPending, m.limits.MaxInFlight))+m.replay.exemptMoves(m, &move):
		m.probe(ProbeTaskWaits)
		t.waits = true
		return 0
	}

	g := m.group(q, at.group)
	s := &state{ordinal: at.ordinal}
	if !m.pickFresh(q, at.ordinal) {
		s = m.visibleState(q, at)
		if s == nil {
			m.failInvariant("message %d of queue %s was selected by a move task, but is not visible", at.ordinal, q.name)
			return 0
		}
		g = m.detach(q, s)
	}

	if local {
		m.emit(q, s.ordinal, Event{Kind: Redriven, Target: to})
		q.Moved++
		m.erase(q, s, r.size())
		if m.format >= codec.FormatLargestMessage { // the target may be q itself, and countBytes needs its exact count
			q.countVisible(g)
		}
		m.sendAsNew(target, &r, m.movedMessageID(q, t, s.ordinal))
		t.moved++
	} else {
		m.startTransfer(q, g, s, outboxEntry{deliverFirst: s.deliverFirst, task: t.number, Transfer: move})
		t.pending++
	}

	m.updateGroup(q, g)
	return len(r.body)
}

func (m *Machine) failTask(q *queue, t *task, why taskFailure) {
	t.failure = why
	t.changed = true
	m.endSettled(q, t)
}

// endSettled ends a failing or cancelling task once its transfers are settled. Until then messages may return, and a new task could move
// later messages of their groups ahead of them. In format 1, a failing task ends immediately.
func (m *Machine) endSettled(q *queue, t *task) {
	fails := t.status == taskRunning && t.failure != noFailure
	switch {
	case t.pending > 0 && (!fails || m.format >= codec.FormatTaskGroupTransfers):
	case fails:
		m.probe(ProbeTaskFailed)
		m.endTask(q, t, taskFailed)
	case t.status == taskCancelling:
		m.endTask(q, t, taskCancelled)
	}
}

// sendAsNew sends the content of a message as a new message. In a FIFO queue the old message ID becomes the deduplication ID. That ID is
// neither looked up nor recorded, so the message is never a duplicate.
func (m *Machine) sendAsNew(q *queue, r *message, id messageID) {
	dedup := r.id
	if m.format < codec.FormatRedrivenDedupID {
		dedup = id
	}

	r.id = id
	r.sent = m.now
	r.firstSent = 0
	r.due = m.now
	r.source = ""
	if q.isFIFO {
		r.dedup = dedup.String()
	} else if r.dedup != "" && m.format >= codec.FormatRefusals { // a standard subscriber may have a FIFO dead-letter queue
		r.group, r.dedup = "", ""
	}
	m.insert(q, r, nil)
	m.markChanged(q)
}

// settleTask applies the outcome of a transfer to the move task that started it.
func (m *Machine) settleTask(q *queue, o *outboxEntry, outcome Outcome) {
	for _, t := range q.tasks {
		if o.task == 0 || t.number != o.task {
			continue
		}

		t.pending--
		t.changed = true
		if t.status == taskCancelling && outcome != Accepted {
			m.probe(ProbeRejectedCancelled)
		}

		failsWhileCancelling := t.status == taskCancelling && m.format >= codec.FormatTaskGroupTransfers
		switch {
		case outcome == Accepted:
			t.moved++
		case t.status == taskRunning || failsWhileCancelling:
			t.failure = failedNoDestination
		}
		m.endSettled(q, t)
	}
}

// resumeTasks resumes the tasks that wait for transfers to settle, at their normal rate.
func (m *Machine) resumeTasks() {
	for _, q := range m.busy {
		if t := q.activeTask(); t.waits {
			t.waits = false
			t.step = max(t.step, m.now+1)
			t.changed = true
			m.touch(q)
		}
	}
}
