package world

import (
	"slices"
	"time"

	"sqsd/model/spec"
	"sqsd/wire"
)

const (
	// beforeIdle is how long before an idle period clients favor sends, so that many messages expire in it.
	beforeIdle = 2 * time.Second
	// afterIdle is how long after an idle period clients look for expired messages.
	afterIdle = 2 * time.Second
)

func (w *World) isBeforeIdle() bool {
	idle := w.plan.idle
	return idle.until > 0 && w.Now() < idle.from && w.Now() >= idle.from-beforeIdle
}

// deletesTargets reports whether clients should delete dead-letter queues because an idle period begins within the given time.
func (w *World) deletesTargets(within time.Duration) bool {
	return w.plan.Profile == Moves && w.isBeforeIdle() && w.Now() >= w.plan.idle.from-within
}

func (w *World) isAfterIdle() bool {
	idle := w.plan.idle
	return idle.until > 0 && w.Now() >= idle.until && w.Now() < idle.until+afterIdle
}

// isExpiring reports whether messages are currently expiring in sequence. Clients then receive them one at a time, so that some receives
// arrive in the exact millisecond of an expiry.
func (w *World) isExpiring() bool { return w.plan.idle.expiring && w.isAfterIdle() }

// isPiling reports whether messages are accumulating, to be expired later by a shorter retention period.
func (w *World) isPiling() bool { return w.plan.idle.piling && w.Now() < w.plan.idle.until }

// isFaultFree reports whether faults are suppressed, because they would block most clients while messages expire.
func (w *World) isFaultFree() bool {
	return w.plan.idle.expiring && w.Now() < w.plan.idle.until+afterIdle
}

func (c *client) drawAction() action {
	switch {
	case c.readsCounters:
		return actAttributes
	case c.coldNode() != nil:
		return actSend
	case c.world.plan.idle.expiring && c.world.isBeforeIdle() && c.random.Chance(80):
		return oneOf(c.random, actSend, actSendBatch)
	case c.world.isExpiring() && c.random.Chance(80):
		return actReceive
	case c.world.isPiling() && c.world.isBeforeIdle() && c.random.Chance(90):
		return actSendBatch
	case c.world.isBeforeIdle() && c.random.Chance(60):
		return oneOf(c.random, actSend, actSend, actSend, actSend, actSendBatch, actReceive, actSetAttributes, actSetAttributes)
	case c.world.isAfterIdle() && c.random.Chance(60):
		return oneOf(c.random, actSend, actReceive)
	}
	return action(c.random.Pick(c.weights))
}

// afterCall continues after the latest call, sometimes with a follow-up call.
func (c *client) afterCall() {
	op := c.latest
	if start, ok := op.Request.(*wire.StartMessageMoveTaskRequest); ok && !op.Unknown && op.Err == nil && start.Destination != "" {
		const deleteDestinationPercent = 60
		if !c.world.isSolo() && !c.world.clients.stopped && c.random.Chance(deleteDestinationPercent) {
			c.cancelAfterDelete(op.ID, start)
			return
		}
	}

	if next, ok := c.nextAttempt(op); ok {
		c.sendAgain(next)
		return
	}
	if c.retryReceive(op) || c.raceLeader(op) {
		return
	}

	if req := c.keptFollowUp(op); req != nil {
		c.call(req, c.afterCall)
		return
	}
	if then := c.followUp(op); then != nil && !c.world.disturbsSolo(then) {
		c.call(then, c.pause)
		return
	}
	c.pause()
}

// cancelAfterDelete deletes the destination of a new move task. It usually cancels the task just as the first messages are sent there and
// rejected.
func (c *client) cancelAfterDelete(task int, r *wire.StartMessageMoveTaskRequest) {
	const noCancelPercent = 20
	first := c.world.Now() + time.Second/time.Duration(min(r.MaxNumberOfMessagesPerSecond.Or(10), 10))
	c.call(&wire.DeleteQueueRequest{QueueRef: refTo(r.Destination)}, func() {
		if c.random.Chance(noCancelPercent) {
			c.pause()
			return
		}
		c.wait(max(0, first-c.world.Now()), func() {
			if c.world.clients.stopped {
				return
			}
			c.call(&wire.CancelMessageMoveTaskRequest{TaskHandle: taskReference(task)}, c.pause)
		})
	})
}

// followUp returns a request to send immediately after a response, while messages are still in transit between queues. It usually returns
// nil.
func (c *client) followUp(op *operation) wire.Request {
	if r, ok := op.Request.(*wire.PeekRequest); c.world.clients.stopped || (ok && r.Deleted) {
		return nil
	}

	if seen, ok := op.Response.(*wire.PeekResponse); ok && len(seen.Messages) > 0 && c.unusually(40) {
		return c.discard(op)
	}
	if next := c.limitsFollowUp(op); next != nil {
		return next
	}
	if next := nextPage(op); next != nil && c.unusually(60) {
		return next
	}

	switch r := op.Request.(type) {
	case *wire.ReceiveMessageRequest:
		if op.Unknown && wire.IsFIFO(r.Name) && r.ReceiveRequestAttemptID != "" && c.random.Chance(50) {
			again := *r // a retried attempt must get the same response
			return &again
		}
		return c.afterReceive(r)
	case *wire.CreateQueueRequest:
		if policy := c.withRedrive(r.QueueName, nil); len(policy) > 0 {
			return &wire.SetQueueAttributesRequest{QueueRef: refTo(r.QueueName), Attributes: policy}
		}
	case *wire.SetQueueAttributesRequest:
		return c.afterPolicy(r)
	case *wire.PeekRequest:
		return c.afterPeek(op)
	}
	return c.afterTopicRequest(op)
}

// afterPeek starts a move task for some messages of a dead-letter queue.
func (c *client) afterPeek(op *operation) wire.Request {
	name := op.Request.Resource().Key()
	seen, ok := op.Response.(*wire.PeekResponse)
	if !ok || !slices.Contains(c.world.clients.deadLetterQueues, name) {
		return nil
	}

	if c.world.plan.work.topics.refuses && c.random.Chance(70) {
		return c.returnDeadLetters(name, seen)
	}

	r := c.taskFrom(name)
	for i := range seen.Messages {
		if c.random.Chance(50) {
			r.Positions = append(r.Positions, seen.Messages[i].Position)
		}
	}

	if r.Positions == nil {
		return nil
	}
	return r
}

// afterPolicy deletes a dead-letter queue before an idle period. Messages that move there afterwards are rejected and returned, possibly
// after their retention period.
func (c *client) afterPolicy(r *wire.SetQueueAttributesRequest) wire.Request {
	name := spec.DeadLetterQueue(r.Attributes)
	if name == "" || !c.world.deletesTargets(beforeIdle/4) || !c.random.Chance(50) {
		return nil
	}
	return &wire.DeleteQueueRequest{QueueRef: refTo(name)}
}

// afterReceive purges or deletes the queue. After an idle period it sets a retention period that most messages have exceeded.
func (c *client) afterReceive(r *wire.ReceiveMessageRequest) wire.Request {
	const shortenPercent, letExpirePercent = 60, 70
	ref := refTo(r.Name)
	moving := c.world.plan.work.redriven > 0 && c.world.plan.cluster.shards > 1
	switch {
	case c.world.isAfterIdle() && c.random.Chance(shortenPercent) && !(c.world.isExpiring() && c.random.Chance(letExpirePercent)):
		return setAttribute(r.Name, wire.AttrMessageRetentionPeriod, "60")
	case moving && c.random.PerMille(30):
		return &wire.PurgeQueueRequest{QueueRef: ref}
	case moving && c.random.PerMille(6):
		return &wire.DeleteQueueRequest{QueueRef: ref}
	}
	return nil
}
