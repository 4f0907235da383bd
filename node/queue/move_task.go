package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// task is a message move task. A queue keeps its latest tasks, and only the newest can be active. A task has two records: its parameters,
// written when it starts and ends, and its progress, written after each step.
type task struct {
	number      uint64 // unique within the shard
	id          messageID
	sourceARN   string
	destination string // the destination's ARN; empty to return each message to its source queue
	rate        wire.OptInt
	started     wire.Time
	// end is the queue's next ordinal when the task started. The task moves only messages below it.
	end    uint64
	toMove uint64 // number of messages to move, as known at the start
	// positions restricts the task to these sorted ordinals. If it is empty, the task moves all messages. It is cleared when the task ends.
	positions []uint64
	permitted []string // see wire.StartMessageMoveTaskRequest; also cleared when the task ends
	taskProgress

	changed bool // whether taskProgress is dirty
}

// taskProgress is the mutable state of a move task.
type taskProgress struct {
	status  taskStatus
	failure taskFailure // if set on a running task, the task fails once its transfers are settled
	step    wire.Time   // time of the next step, unless the task is waiting or has ended
	waits   bool        // whether the task is waiting for transfers to settle
	moved   uint64      // messages that have reached their destination
	pending uint64      // messages in transfer to other shards
	// from is the ordinal at which the next step resumes. Invariant: no message below it is movable; see rewindTask. It is 0 before
	// codec.FormatTaskCursor.
	from uint64
	// inFlight is nonzero while the task is waiting only for in-flight messages. It is the queue's in-flight count when the wait began, and
	// the task resumes when that count changes.
	inFlight uint64
}

// taskStatus is the state of a move task. The values are stored and must never change.
type taskStatus byte

const (
	taskRunning taskStatus = iota + 1
	taskCompleted
	taskCancelling
	taskCancelled
	taskFailed
)

var taskStatusNames = [...]string{
	taskRunning: wire.MoveTaskRunning, taskCompleted: wire.MoveTaskCompleted,
	taskCancelling: wire.MoveTaskCancelling, taskCancelled: wire.MoveTaskCancelled, taskFailed: wire.MoveTaskFailed,
}

// taskFailure is the reason why a move task failed. The values are stored and must never change.
type taskFailure byte

const (
	noFailure taskFailure = iota
	failedNoSource
	failedNoDestination
	failedNotPermitted
)

var taskFailureNames = [...]string{
	failedNoSource:      "CouldNotDetermineMessageSource",
	failedNoDestination: "AWS.SimpleQueueService.NonExistentQueue",
	failedNotPermitted:  "AccessDenied",
}

// maxTasks is the number of tasks that a queue keeps, which is the most that ListMessageMoveTasks returns.
const maxTasks = wire.MaxMoveTaskResults

// due returns the time of the next step, or never.
func (t *task) due() wire.Time {
	if t.status != taskRunning || t.failure != noFailure || t.waits || t.inFlight != 0 {
		return never
	}
	return t.step
}

func (t *task) isActive() bool { return t.status == taskRunning || t.status == taskCancelling }

// rateLimit returns how many messages the task moves per step, and the interval between steps, so that it stays within its rate.
func (t *task) rateLimit() (count int, interval wire.Time) {
	rate := int(t.rate.Or(wire.MaxMoveRate))
	count = max(1, rate/10)
	return count, wire.Time((count*1000 + rate - 1) / rate)
}

// Code implements codec.Record. It omits taskProgress, which is a separate record.
func (t *task) Code(c *codec.Coder) {
	isRestricted := c.Extension(codec.FormatPermittedSources, len(t.permitted) > 0)
	c.Fixed(t.id[:])
	c.String(&t.sourceARN)
	c.String(&t.destination)
	c.OptInt(&t.rate)
	c.Time(&t.started)
	c.Uint(&t.end)
	c.Uint(&t.toMove)
	codec.List(c, &t.positions, 1, wire.MaxMovePositions, (*codec.Coder).Uint)
	if isRestricted {
		layoutPermitted(c, &t.permitted)
	}
}

func layoutPermitted(c *codec.Coder, queues *[]string) {
	codec.Strings(c, queues, math.MaxInt)
	if len(*queues) == 0 {
		c.Fail(codec.ErrNumber)
	}
}

func (t *task) permits(queueName string) bool {
	_, found := slices.BinarySearch(t.permitted, queueName)
	return found || len(t.permitted) == 0
}

// Code implements codec.Record.
func (p *taskProgress) Code(c *codec.Coder) {
	hasCursor := c.Extension(codec.FormatTaskCursor, p.from > 0)
	c.Byte((*byte)(&p.status))
	c.Byte((*byte)(&p.failure))
	c.Time(&p.step)
	c.Bool(&p.waits)
	c.Uint(&p.moved)
	c.Uint(&p.pending)

	if hasCursor {
		c.Uint(&p.from)
		if p.from == 0 {
			c.Fail(codec.ErrNumber)
		}
		c.Uint(&p.inFlight)
	}

	if c.Reading() && (p.status == 0 || int(p.status) >= len(taskStatusNames) || int(p.failure) >= len(taskFailureNames)) {
		c.Fail(codec.ErrNumber)
		p.status = taskFailed
		p.failure = noFailure
	}
}

// activeTask returns the running or cancelling task, or nil.
func (q *queue) activeTask() *task {
	if n := len(q.tasks); n > 0 && q.tasks[n-1].isActive() {
		return q.tasks[n-1]
	}
	return nil
}

// addTask adds a task to its queue, and deletes the oldest if there are too many.
func (m *Machine) addTask(q *queue, t *task) {
	t.number = m.newNumber()
	t.changed = true
	m.appendTask(q, t)
	if len(q.tasks) > maxTasks {
		m.removeTask(q, q.tasks[0])
		q.tasks = slices.Clone(q.tasks[1:])
	}
	m.put(keys.ForTask(m.key[:0], keys.Task, uint64(q.id), t.number), t)
	m.markBusy(q)
}

// saveTasks writes the progress of a queue's tasks.
func (m *Machine) saveTasks(q *queue) {
	for _, t := range q.tasks {
		if t.changed {
			t.changed = false
			m.put(keys.ForTask(m.key[:0], keys.Progress, uint64(q.id), t.number), &t.taskProgress)
		}
	}
}

func (m *Machine) endTask(q *queue, t *task, s taskStatus) {
	t.status = s
	t.positions = nil
	t.permitted = nil
	t.changed = true
	m.put(keys.ForTask(m.key[:0], keys.Task, uint64(q.id), t.number), t)
	m.markIdle(q)
}

// markBusy notes that a queue has an active task. The order affects the checksum, so it must not depend on when a replica loaded the queue.
func (m *Machine) markBusy(q *queue) {
	i, _ := slices.BinarySearchFunc(m.busy, q, func(a, b *queue) int { return cmp.Compare(a.id, b.id) })
	m.busy = slices.Insert(m.busy, i, q)
}

// markIdle removes a queue from m.busy.
func (m *Machine) markIdle(q *queue) {
	m.busy = slices.DeleteFunc(m.busy, func(other *queue) bool { return other == q })
}

// removeTasks deletes all move tasks of a queue.
func (m *Machine) removeTasks(q *queue) {
	for _, t := range q.tasks {
		m.removeTask(q, t)
	}
	m.markIdle(q)
}

func (m *Machine) removeTask(q *queue, t *task) {
	m.store.Delete(keys.ForTask(m.key[:0], keys.Task, uint64(q.id), t.number))
	m.store.Delete(keys.ForTask(m.key[:0], keys.Progress, uint64(q.id), t.number))
}

// NextUrgent returns the next time at which a move task, a split or a queue that is behind needs the clock to advance. Other timers can
// wait until their queue is used.
func (m *Machine) NextUrgent() (wire.Time, bool) {
	at := m.namesHeldUntil()
	if len(m.behind) > 0 || m.isSweepDue() {
		at = min(at, m.nextStep())
	}
	for _, q := range m.busy {
		if t := q.activeTask(); t != nil {
			at = min(at, t.due())
			if t.inFlight != 0 && !q.behind {
				at = min(at, q.nextVisible(&m.deferral))
			}
		}
	}
	return at, at != never
}

// startMoveTask starts a task. Its queues may be in other shards, so nothing checks here that the source is a dead-letter
// queue and that the destination exists.
func (m *Machine) startMoveTask(q *queue, req *wire.StartMessageMoveTaskRequest) Result {
	if q.activeTask() != nil {
		return rejected(wire.BadValue("SourceArn", req.SourceARN, "There is already a task running. Only one active task is "+
			"allowed for a source queue arn at a given time."))
	}

	t := &task{
		id: m.newMessageID(keyOfEntry(0)), sourceARN: req.SourceARN, destination: req.DestinationARN,
		rate: req.MaxNumberOfMessagesPerSecond, started: m.now, end: q.next,
		toMove: q.visible, positions: req.Positions, permitted: req.Permitted,
	}
	switch {
	case len(t.positions) > 0:
		t.toMove = uint64(len(t.positions))
	case m.format >= codec.FormatTaskAwaitsInFlight:
		t.toMove += uint64(q.inFlight.len())
	}

	_, interval := t.rateLimit()
	t.status = taskRunning
	t.step = m.now + interval

	m.addTask(q, t)
	return Result{Response: &wire.StartMessageMoveTaskResponse{TaskHandle: t.handle()}}
}

func (t *task) handle() string {
	return wire.TaskHandle{TaskID: t.id.String(), SourceARN: t.sourceARN}.Encode()
}

// cancelMoveTask cancels a running task. The task stays in CANCELLING until its transfers are settled.
func (m *Machine) cancelMoveTask(q *queue, req *wire.CancelMessageMoveTaskRequest) Result {
	for _, t := range q.tasks {
		if t.id.String() != req.Task.TaskID {
			continue
		}
		if t.status != taskRunning {
			return rejected(wire.Errorf(wire.UnsupportedOperation, "The task is not running; its status is %s.",
				taskStatusNames[t.status]))
		}

		if t.pending > 0 {
			m.probe(ProbeCancelling)
		}
		t.status = taskCancelling
		t.changed = true
		m.endSettled(q, t)
		return Result{Response: &wire.CancelMessageMoveTaskResponse{ApproximateNumberOfMessagesMoved: int64(t.moved)}}
	}
	return rejected(wire.Errorf(wire.ResourceNotFound, "Task does not exist."))
}

// listMoveTasks lists the latest tasks of a source queue, newest first.
func (m *Machine) listMoveTasks(q *queue, req *wire.ListMessageMoveTasksRequest) Result {
	resp := &wire.ListMessageMoveTasksResponse{}
	limit := int(req.MaxResults.Or(1))
	for i := len(q.tasks) - 1; i >= 0 && len(resp.Results) < limit; i-- {
		resp.Results = append(resp.Results, q.tasks[i].result())
	}
	return Result{Response: resp}
}

// MoveTasks returns the latest move tasks of all queues.
func (m *Machine) MoveTasks() (all []wire.MoveTaskResult) {
	m.indexes.withTasks.Scan(func(_ string, q *queue) bool {
		for _, t := range q.tasks {
			all = append(all, t.result())
		}
		return true
	})
	return all
}

func (t *task) result() wire.MoveTaskResult {
	failure := noFailure
	if t.status == taskFailed {
		failure = t.failure
	}

	result := wire.MoveTaskResult{
		Status: taskStatusNames[t.status], SourceARN: t.sourceARN, DestinationARN: t.destination,
		MaxNumberOfMessagesPerSecond: t.rate, ApproximateNumberOfMessagesMoved: int64(t.moved),
		ApproximateNumberOfMessagesToMove: int64(t.toMove), FailureReason: taskFailureNames[failure],
		StartedTimestamp: t.started,
	}
	if t.status == taskRunning {
		result.TaskHandle = t.handle()
	}
	return result
}
