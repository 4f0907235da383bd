package queue

import (
	"strconv"

	"sqsd/node/codec"
	"sqsd/wire"
)

func (m *Machine) deleteMessage(q *queue, req *wire.DeleteMessageRequest) Result {
	if err := m.delete(q, req.ReceiptHandle, rejectRequest); err != nil {
		return rejected(err)
	}
	return done()
}

func (m *Machine) deleteMessageBatch(q *queue, req *wire.DeleteMessageBatchRequest) Result {
	answer := &wire.BatchResponse{}
	for i := range req.Entries {
		e := &req.Entries[i]
		err := e.Err
		if err == nil {
			err = m.delete(q, e.ReceiptHandle, rejectEntry)
		}
		addResult(answer, e.ID, err)
	}
	return Result{Response: answer}
}

// addResult adds the result of one entry to the response of a batch.
func addResult(answer *wire.BatchResponse, id string, err *wire.Error) {
	if err != nil {
		answer.Failed = append(answer.Failed, failed(id, err))
		return
	}
	answer.Successful = append(answer.Successful, wire.BatchResultEntry{ID: id})
}

// delete deletes the message of a current handle. Other handles delete nothing. That is an error only in a FIFO queue that
// still has the message.
func (m *Machine) delete(q *queue, text string, reject rejecter) *wire.Error {
	s, w, err := m.resolve(q, text)
	if w == stale {
		m.emitStaleDelete(q, text)
	}
	switch {
	case w == current:
		m.emit(q, s.ordinal, Event{Kind: Deleted})
		q.Deleted++
		g := m.takeOut(q, s)
		g.letGo(s.ordinal)
		m.erase(q, s)
		m.updateGroup(q, g)
	case w == stale && q.isFIFO:
		return reject(text, hasExpired)
	}
	return err
}

func (m *Machine) changeVisibility(q *queue, req *wire.ChangeMessageVisibilityRequest) Result {
	if err := m.setVisibility(q, req.ReceiptHandle, req.VisibilityTimeout.Value, rejectRequest); err != nil {
		return rejected(err)
	}
	return done()
}

func (m *Machine) changeVisibilityBatch(q *queue, req *wire.ChangeMessageVisibilityBatchRequest) Result {
	answer := &wire.BatchResponse{}
	for i := range req.Entries {
		e := &req.Entries[i]
		err := e.Err
		if err == nil {
			err = m.setVisibility(q, e.ReceiptHandle, e.VisibilityTimeout.Value, rejectEntry)
		}
		addResult(answer, e.ID, err)
	}
	return Result{Response: answer}
}

// setVisibility hides the message of a current handle for some seconds, or makes it visible if they are 0.
func (m *Machine) setVisibility(q *queue, text string, seconds int32, reject rejecter) *wire.Error {
	s, w, err := m.resolve(q, text)
	switch {
	case w == foreign:
		return err
	case w == stale && q.isFIFO:
		return reject(text, hasExpired)
	case w != current: // the message is gone, or somebody else has received it
		return reject(text, isNotAvailable)
	}
	until := m.now + wire.Time(seconds)*second
	if until-s.last > wire.MaxVisibilityTimeout*second {
		return wire.BadValue("VisibilityTimeout", strconv.Itoa(int(seconds)),
			"Total VisibilityTimeout for the message is beyond the limit of 43200 seconds.")
	}
	m.hideAgain(q, s, until)
	if q.inFlight.len() > m.limits.MaxInFlight {
		m.probe(probeInFlightExceeded)
	}
	return nil
}

// hideAgain changes the end of a visibility timeout. A message that is visible and stays so keeps its position.
func (m *Machine) hideAgain(q *queue, s *state, until wire.Time) {
	m.emit(q, s.ordinal, Event{Kind: VisibilityChanged, Until: until})
	if s.until <= m.now {
		if until <= m.now {
			return
		}
		m.probe(probeHiddenAgain)
	}
	g := m.takeOut(q, s)
	s.until = until
	if s.changed = s.attempt != 0 && m.format >= codec.FormatStrictReceiveRetries; !s.changed {
		s.attempt = 0
	}
	m.hide(q, s)
	m.updateGroup(q, g)
}

// ReleaseCommand makes messages visible again whose delivery never reached the client. It ignores stale receipt handles.
type ReleaseCommand struct {
	wire.Caller
	QueueName string
	Handles   []string
}

// Action names the command in traces.
func (*ReleaseCommand) Action() string { return "Release" }

// Resource implements wire.Request.
func (c *ReleaseCommand) Resource() wire.Resource { return wire.Queue(c.QueueName) }

func (m *Machine) release(q *queue, cmd *ReleaseCommand) Result {
	for _, text := range cmd.Handles {
		if s, w, _ := m.resolve(q, text); w == current && s.until > m.now {
			m.probe(probeReleased)
			s.attempt = 0 // nobody has changed it
			m.hideAgain(q, s, m.now)
		}
	}
	return done()
}
