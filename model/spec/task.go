package spec

import (
	"cmp"
	"slices"

	"sqsd/wire"
)

const (
	// defaultRate is how many messages a task moves in a second at most if it was not given a rate.
	defaultRate = wire.MaxMoveRate
	// maxPending is how many messages may be on their way from a shard. It is less if a queue may have fewer in flight.
	maxPending = 1000
	// maxStepBytes bounds the bodies that a task moves in a step, in bytes; the last one may go beyond.
	maxStepBytes = 4 << 20
	// maxTasks is how many tasks a queue remembers.
	maxTasks = wire.MaxMoveTaskResults
)

// Why tasks fail.
const (
	noDestination = "AWS.SimpleQueueService.NonExistentQueue"
	noSource      = "CouldNotDetermineMessageSource"
	notPermitted  = "AccessDenied"
)

// moveTask moves messages out of a queue. They become new messages, whose ids are not known until they are received.
type moveTask struct {
	request *wire.StartMessageMoveTaskRequest
	handle  string // empty while it was never observed
	started wire.Time
	last    uint64 // position of the last message that it may move
	toMove  int    // messages that it is to move
	status  string
	failure string    // while it is active: why it fails when nothing of it is in transfer any more
	step    wire.Time // when it goes on
	waits   bool      // it waits until moves to other shards are settled
	held    int       // in flight in its queue when only such messages were left; it goes on when their number changes
	moved   int       // messages that have arrived
	pending int       // messages in transfer to other shards
}

func (t *moveTask) isActive() bool {
	return t.status == wire.MoveTaskRunning || t.status == wire.MoveTaskCancelling
}

// rateLimit returns how many messages the task moves per step, a tenth of its rate, and the interval between steps in ms.
func (t *moveTask) rateLimit() (count int, interval wire.Time) {
	rate := int(t.request.MaxNumberOfMessagesPerSecond.Or(defaultRate))
	count = max(1, rate/10)
	return count, wire.Time((count*1000 + rate - 1) / rate)
}

func (t *moveTask) later(now wire.Time) {
	_, interval := t.rateLimit()
	t.waits, t.step = false, now+interval
}

// active is the running task of a queue; nil if there is none.
func (q *queueState) active() *moveTask {
	if n := len(q.tasks); n > 0 && q.tasks[n-1].isActive() {
		return q.tasks[n-1]
	}
	return nil
}

func (t *moveTask) canStep() bool {
	return t.status == wire.MoveTaskRunning && t.failure == "" && !t.waits && t.held == 0
}

func (t *moveTask) due() wire.Time {
	if !t.canStep() {
		return never
	}
	return t.step
}

// stepTask moves the oldest messages, as many as the task moves in a step. A step that passes 2,000 others goes on in the next one, but
// no queue of a simulated run has so many.
func (s *Spec) stepTask(q *queueState, t *moveTask) {
	count, _ := t.rateLimit()
	t.later(s.now)
	for size := 0; ; count-- {
		m := s.taskNext(q, t)
		if m == nil || count == 0 || size >= maxStepBytes {
			return
		}
		size += len(m.content.MessageBody)
		s.redrive(m, t)
	}
}

// taskNext is the message that the task moves next. If there is none left, the task waits for moves to other shards or for messages in
// flight, or is complete. Entries of the first format left messages in flight where they were.
func (s *Spec) taskNext(q *queueState, t *moveTask) *message {
	if !t.canStep() {
		return nil
	}
	available := q.available(s.now)
	if q.fifo != nil {
		available = firstOf(q.open(s.now))
		slices.SortFunc(available, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	}
	if i := slices.IndexFunc(available, t.mayMove); i >= 0 {
		return available[i]
	}
	switch {
	case t.pending > 0:
		t.waits = true
	case s.format >= formatTaskAwaitsInFlight &&
		slices.ContainsFunc(q.messages, func(m *message) bool { return t.mayMove(m) && m.isInFlight(s.now) }):
		t.held = s.count(q).InFlight
	default:
		t.status = wire.MoveTaskCompleted
	}
	return nil
}

func (m *message) isInFlight(now wire.Time) bool { return m.current != nil && now < m.hiddenUntil() }

// resumeTask continues a task that waits for messages in flight, if there are more or fewer of them.
func (s *Spec) resumeTask(q *queueState) {
	if t := q.active(); t != nil && t.held > 0 && t.held != s.count(q).InFlight {
		t.held, t.step = 0, max(t.step, s.now+1)
	}
}

// mayMove says whether a message is one of those that the task moves.
func (t *moveTask) mayMove(m *message) bool {
	return m.position <= t.last && (len(t.request.Positions) == 0 || slices.Contains(t.request.Positions, m.position))
}

// targetOf is the queue that a task moves a message to: its destination, or where the message came from.
func (t *moveTask) targetOf(m *message) string {
	arn := m.source
	if t.request.DestinationARN != "" {
		arn = t.request.DestinationARN
	}
	_, _, name, _ := wire.ParseARN(arn)
	return name
}

// redrive moves a message for a task. If that is not possible, the task fails or waits.
func (s *Spec) redrive(m *message, t *moveTask) {
	target := t.targetOf(m)
	local := s.isLocal(target)
	switch {
	case target == "":
		s.failTask(t, noSource)
	case len(t.request.Permitted) > 0 && !slices.Contains(t.request.Permitted, target) && m.sender == s.config.Account: // not sent by a user
		m.moveDenied = true
		s.failTask(t, notPermitted)
	case local && s.queue(target) == nil:
		s.failTask(t, noDestination)
	case local && t.pending > 0 && s.split.told: // earlier ones may be on their way to this queue, by the shard that it has come from
		t.waits = true
	case local:
		waiting := m.queue.lastTurn
		s.remove(m, redriven)
		if target == m.queue.name { // a move is atomic, so the group is never empty and keeps its turn
			m.queue.lastTurn = waiting
		}
		m.queue.countMoved(true)
		s.addRedriven(s.queue(target), m)
		t.moved++
	case s.inTransit() >= min(maxPending, s.config.MaxInFlight):
		t.waits = true
	default:
		s.startTransfer(&outboxEntry{message: m, target: target, deliverFirst: m.deliverFirst, task: t})
		t.pending++
	}
}

// addRedriven adds a message to a queue as a new one. It is visible at once.
func (s *Spec) addRedriven(q *queueState, from *message) {
	m := &message{queue: q, id: s.unseenID(), content: from.content, sender: from.sender, sentAt: s.now, visibleAt: s.now, fate: stored,
		moved: true}
	if q.fifo != nil {
		m.sequenceFloor = q.fifo.last
	} else if s.format < formatCopyRedrive {
		m.dedupID = from.dedupID
	} else if from.dedupID != "" { // a standard subscriber of a FIFO topic gets no groups
		content := *from.content
		content.MessageGroupID, m.content = "", &content
	}
	s.append(m)
}

// settleTask is called when another shard has accepted or rejected a message of a task.
func (s *Spec) settleTask(p *outboxEntry, accepted bool) {
	t := p.task
	if t == nil {
		return
	}
	t.pending--
	switch {
	case accepted:
		t.moved++
	case t.status == wire.MoveTaskRunning || t.status == wire.MoveTaskCancelling && s.format >= formatTaskGroupTransfers:
		s.failTask(t, noDestination)
	}
	if t.pending > 0 {
		return
	}
	switch {
	case t.status == wire.MoveTaskCancelling:
		t.status = wire.MoveTaskCancelled
	case t.status == wire.MoveTaskRunning && t.failure != "":
		t.status = wire.MoveTaskFailed
	}
}

// failTask lets a task fail: at once in entries of the first format, and else when nothing of it is in transfer any more.
func (s *Spec) failTask(t *moveTask, why string) {
	t.failure = why
	if t.status == wire.MoveTaskRunning && (t.pending == 0 || s.format < formatTaskGroupTransfers) {
		t.status = wire.MoveTaskFailed
	}
}

// resumeTasks continues tasks that wait for moves, but not faster than their rate.
func (s *Spec) resumeTasks() {
	for _, q := range s.queues {
		if t := q.active(); t != nil && t.waits && t.status == wire.MoveTaskRunning {
			t.waits, t.step = false, max(t.step, s.now+1)
		}
	}
}

func (s *Spec) inTransit() (n int) {
	for _, h := range s.outboxes { // order: a sum
		n += len(h.entries) - h.settled
	}
	return n
}
