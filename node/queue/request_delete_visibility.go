package queue

import (
	"strconv"

	"sqsd/node/codec"
	"sqsd/wire"
)

// This file has the commands that end or change a visibility timeout through a receipt handle: delete, change visibility and release.

func (m *Machine) deleteMessage(q *queue, req *wire.DeleteMessageRequest) Result {
	if err := m.delete(q, req.ReceiptHandle, req.By(), rejectRequest); err != nil {
		return rejected(err)
	}
	return done()
}

func (m *Machine) deleteMessageBatch(q *queue, req *wire.DeleteMessageBatchRequest) Result {
	resp := &wire.BatchResponse{}
	for i := range req.Entries {
		e := &req.Entries[i]
		err := e.Err
		if err == nil {
			err = m.delete(q, e.ReceiptHandle, req.By(), rejectEntry)
		}
		addResult(resp, e.ID, err)
	}
	return Result{Response: resp}
}

// addResult adds the result of one entry to the response of a batch.
func addResult(resp *wire.BatchResponse, id string, err *wire.Error) {
	if err != nil {
		resp.Failed = append(resp.Failed, failed(id, err))
		return
	}
	resp.Successful = append(resp.Successful, wire.BatchResultEntry{ID: id})
}

// delete deletes a message if the receipt handle is current. An outdated handle is a no-op, except that a FIFO queue rejects it while the
// message still exists.
func (m *Machine) delete(q *queue, text string, by *wire.Caller, reject rejecter) *wire.Error {
	s, w, err := m.resolve(q, text)
	if w == stale {
		m.emitStaleDelete(q, text)
	}

	switch {
	case w == current:
		m.emit(q, s.ordinal, Event{Kind: Deleted})
		q.Deleted++
		if q.keepsFor > 0 {
			m.keep(q, s, by)
		}
		g := m.detach(q, s)
		g.unblock(s.ordinal)
		h, _ := parseHandle(text)
		m.erase(q, s, uint64(h.size))
		m.updateGroup(q, g)
		m.shortenWaits(q, s)
	case w == stale && q.isFIFO:
		return reject(text, hasExpired)
	}
	return err
}

func (m *Machine) changeVisibility(q *queue, req *wire.ChangeMessageVisibilityRequest) Result {
	if err := m.setVisibility(q, req.ReceiptHandle, req.VisibilityTimeout.Value, "", rejectRequest); err != nil {
		return rejected(err)
	}
	return done()
}

func (m *Machine) changeVisibilityBatch(q *queue, req *wire.ChangeMessageVisibilityBatchRequest) Result {
	resp := &wire.BatchResponse{}
	for i := range req.Entries {
		e := &req.Entries[i]
		err := e.Err
		if err == nil {
			err = m.setVisibility(q, e.ReceiptHandle, e.VisibilityTimeout.Value, req.Mode, rejectEntry)
		}
		addResult(resp, e.ID, err)
	}
	return Result{Response: resp}
}

// setVisibility sets the visibility timeout of a message, whose handle must be current. Zero seconds end the delivery.
func (m *Machine) setVisibility(q *queue, text string, seconds int32, mode wire.VisibilityMode, reject rejecter) *wire.Error {
	s, w, err := m.resolve(q, text)
	switch {
	case w == foreign:
		return err
	case w == stale && q.isFIFO:
		return reject(text, hasExpired)
	case w != current: // the message was removed or received again
		return reject(text, isNotAvailable)
	case mode == wire.VisibilityRelease:
		m.undoReceive(q, s, 0, true)
		return nil
	case mode == wire.VisibilityFail:
		m.fail(q, s)
		return nil
	case mode == "" && q.changesAreRetries:
		mode = wire.VisibilityRetry
	}

	until := m.now + wire.Time(seconds)*second
	if until-s.last > wire.MaxVisibilityTimeout*second {
		return wire.BadValue("VisibilityTimeout", strconv.Itoa(int(seconds)),
			"Total VisibilityTimeout for the message is beyond the limit of 43200 seconds.")
	}
	if mode == wire.VisibilityDefer {
		m.undoReceive(q, s, until-m.now+m.scheduledBackoff(q, s), true)
		return nil
	}

	var backoff wire.Time
	if mode != wire.VisibilityExact {
		backoff = m.backoffAfter(q, s)
	}
	visibleAt := until + backoff
	if mode == wire.VisibilityRetry {
		until = m.now
	}

	if mode == wire.VisibilityExtend && visibleAt < s.visibleAt() {
		visibleAt = s.visibleAt()
	} else {
		m.emit(q, s.ordinal, Event{Kind: VisibilityChanged, Until: visibleAt, Backoff: visibleAt - until})
	}
	if mode == wire.VisibilityExtend && !s.isInBackoff() {
		until = max(until, s.until)
	}

	m.setDeadline(q, s, until, visibleAt-until)
	if q.inFlight.len() > m.limits.MaxInFlight {
		m.probe(ProbeInFlightExceeded)
	}
	return nil
}

// setDeadline changes the visibility deadline of a message. A message that is and remains visible keeps its position.
func (m *Machine) setDeadline(q *queue, s *state, until, backoff wire.Time) {
	if q.inFlight.find(s.ordinal) == nil {
		if until+backoff <= m.now {
			return
		}
		m.probe(ProbeHiddenAgain)
	}

	g := m.detach(q, s)
	m.setTimeout(s, until, backoff)
	s.changed = s.attempt != 0 && m.format >= codec.FormatStrictReceiveRetries
	if !s.changed {
		s.attempt = 0
	}
	m.hide(q, s)
	m.updateGroup(q, g)
}

// ReleaseCommand makes messages visible again after the response to their receive failed to reach the client. It
// ignores the handles of earlier receives. From format 5 it also undoes the receive, even after the visibility timeout has expired.
type ReleaseCommand struct {
	wire.Caller
	QueueName string
	Handles   []string
}

// Release returns the command that undoes a receive.
func Release(req *wire.ReceiveMessageRequest, got *wire.ReceiveMessageResponse) *ReleaseCommand {
	cmd := &ReleaseCommand{QueueName: req.Name}
	for i := range got.Messages {
		cmd.Handles = append(cmd.Handles, got.Messages[i].ReceiptHandle)
	}
	return cmd
}

// Action names the command in traces.
func (*ReleaseCommand) Action() string { return "Release" }

// Resource implements wire.Request.
func (c *ReleaseCommand) Resource() wire.Resource { return wire.Queue(c.QueueName) }

func (m *Machine) release(q *queue, cmd *ReleaseCommand) Result {
	for _, text := range cmd.Handles {
		if m.format >= codec.FormatUncountedRelease {
			m.undoReceive(q, m.latestReceive(q, text), 0, false)
		} else if s, w, _ := m.resolve(q, text); w == current && s.until > m.now {
			m.probe(ProbeReleased)
			s.attempt = 0 // a release is not a client's change, so a retry counts as a new receive
			m.emit(q, s.ordinal, Event{Kind: VisibilityChanged, Until: m.now})
			m.setDeadline(q, s, m.now, 0)
		}
	}
	return done()
}

// undoReceive takes back a message's latest receive, and makes it visible after a backoff, which may be 0. A message that is and remains
// visible keeps its position. The handles of earlier receives stay stale. byConsumer is only for the event: the consumer has asked for
// this, as opposed to a response that was lost.
func (m *Machine) undoReceive(q *queue, s *state, backoff wire.Time, byConsumer bool) {
	if s == nil || s.receives == 0 {
		return
	}

	m.probe(ProbeReleased)
	m.emit(q, s.ordinal, Event{Kind: Released, Backoff: backoff, ByConsumer: byConsumer})
	g := m.detach(q, s)
	m.forgetAttempt(q, s)

	s.receives--
	if s.receives == 0 {
		s.first = 0
	}
	s.token = m.newToken(s.ordinal) // makes a duplicate of the release stale
	s.attempt = 0
	s.changed = false

	if backoff > 0 {
		m.setTimeout(s, m.now, backoff)
	} else {
		m.setTimeout(s, min(s.until, m.now), 0)
	}
	m.hide(q, s)
	m.updateGroup(q, g)
}

// latestReceive returns the message whose latest receive issued a handle, or nil. Unlike resolve, it also finds visible FIFO messages.
func (m *Machine) latestReceive(q *queue, text string) *state {
	s, w, _ := m.resolve(q, text)
	if w != stale || !q.isFIFO {
		return s
	}

	h, _ := parseHandle(text)
	at, _ := m.storedFrom(q, h.ordinal)
	s = m.visibleState(q, &at)
	if s == nil || !h.isCurrentFor(s) {
		return nil
	}
	return s
}
