package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// subject is the message or queue that a story follows.
type subject struct {
	queue, message string
	handles        map[string]bool // receipt handles of the message's deliveries
}

func newSubject(h *model.History, queue, message string) *subject {
	s := &subject{queue: queue, message: message, handles: map[string]bool{}}
	for i := range h.Commits {
		s.learn(h.Commits[i].Response)
	}
	for i := range h.Operations {
		s.learn(h.Operations[i].Response)
	}
	return s
}

// learn collects the message's receipt handles from a response.
func (s *subject) learn(resp wire.Response) {
	for _, m := range messagesIn(resp) {
		if s.message != "" && m.MessageID == s.message {
			s.handles[m.ReceiptHandle] = true
		}
	}
}

// isAbout reports whether a request or command concerns the subject.
func (s *subject) isAbout(req wire.Request, resp wire.Response) bool {
	if s.message == "" {
		return s.queue != "" && req.Resource().Key() == s.queue
	}

	switch r := req.(type) {
	case *wire.SendMessageRequest, *wire.SendMessageBatchRequest:
		return slices.ContainsFunc(model.Sent(resp), func(m wire.SendMessageResponse) bool { return m.MessageID == s.message })
	case *wire.ReceiveMessageRequest:
		return slices.ContainsFunc(messagesIn(resp), func(m wire.Message) bool { return m.MessageID == s.message })
	case *wire.DeleteMessageRequest:
		return s.handles[r.ReceiptHandle]
	case *wire.ChangeMessageVisibilityRequest:
		return s.handles[r.ReceiptHandle]
	case *wire.DeleteMessageBatchRequest:
		return slices.ContainsFunc(r.Entries, func(e wire.DeleteMessageBatchEntry) bool {
			return s.handles[e.ReceiptHandle]
		})
	case *wire.ChangeMessageVisibilityBatchRequest:
		return slices.ContainsFunc(r.Entries, func(e wire.ChangeMessageVisibilityBatchEntry) bool {
			return s.handles[e.ReceiptHandle]
		})
	case *wire.UndeleteRequest:
		return slices.ContainsFunc(r.Messages, func(m wire.MessageRef) bool { return m.ID == s.message })
	case *model.Release:
		return slices.ContainsFunc(r.Handles, func(handle string) bool { return s.handles[handle] })
	case *model.Accept:
		return slices.ContainsFunc(r.Transfers, func(m model.Transfer) bool { return m.MessageID == s.message })
	}
	return false
}

// state returns the subject's state at the given time, which may be ahead of the specification's.
func (s *subject) state(spec *Spec, at wire.Time) State {
	if s.message == "" {
		counts, ok := spec.countsAt(s.queue, at)
		return State{Known: ok, Queue: s.queue, Counts: counts}
	}

	m := spec.ids[s.message]
	if m == nil {
		return State{}
	}

	st := State{Known: true, Queue: m.queue.name, Fate: string(m.fate), Since: m.fateAt, Delivery: m.receives}
	if m.current != nil {
		st.Handle = m.current.handle
	}
	if m.fate != stored {
		return st
	}

	ends := m.sentAt + m.queue.seconds(wire.AttrMessageRetentionPeriod)
	switch hidden := m.hiddenUntil(); {
	case at >= ends:
		st.Fate = string(expired)
		st.Since = ends
	case at >= hidden:
		st.Fate = Visible
	case m.wasTaken():
		st.Fate = InFlight
		st.Until = hidden
	default:
		st.Fate = Delayed
		st.Until = hidden
	}
	return st
}
