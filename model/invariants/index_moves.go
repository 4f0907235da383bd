package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// route is a redrive policy or a move task, by which messages may have left a queue.
type route struct {
	from, to string // to is empty if it is not known: the message may have come to any queue
	since    int64  // when it was opened at the earliest
	receives int    // how many receipts a redrive policy asks for; 0 for a task
}

func (s *index) addRoutes(o *model.Operation) {
	if outcomeOf(o) == Rejected {
		return
	}
	switch r := o.Request.(type) {
	case *wire.CreateQueueRequest:
		s.addPolicy(o, r.QueueName, r.Attributes)
	case *wire.SetQueueAttributesRequest:
		s.addPolicy(o, r.Name, r.Attributes)
	case *wire.StartMessageMoveTaskRequest:
		s.routes = append(s.routes, route{from: r.Source, to: r.Destination, since: o.Call})
	}
}

func (s *index) addPolicy(o *model.Operation, queue string, attributes wire.Pairs) {
	text, _ := attributes.Get(wire.AttrRedrivePolicy)
	policy, err := wire.ParseRedrivePolicy(text)
	_, _, to, ok := wire.ParseARN(policy.TargetARN)
	if err == nil && ok && to != queue {
		s.routes = append(s.routes, route{queue, to, o.Call, policy.MaxReceiveCount})
	}
}

// mayMove says that messages of a queue may have come to another one, with the same id or, if tasks is true, with any. A task
// without a destination returns messages to the queues whose dead letters they are.
func (s *index) mayMove(from, to string, tasks bool) bool {
	seen := []string{from}
	for i := 0; i < len(seen); i++ {
		for _, r := range s.routes {
			if r.from != seen[i] || r.receives == 0 && !tasks {
				continue
			}
			for _, next := range s.ends(r) {
				if next == to {
					return true
				}
				if !slices.Contains(seen, next) {
					seen = append(seen, next)
				}
			}
		}
	}
	return false
}

// mayChange says that messages of a queue may have come to another one with a change of their id.
func (s *index) mayChange(from, to string) bool {
	for _, r := range s.routes {
		if r.receives > 0 || r.from != from && !s.mayMove(from, r.from, true) {
			continue
		}
		for _, end := range s.ends(r) {
			if end == to || s.mayMove(end, to, true) {
				return true
			}
		}
	}
	return false
}

// ends are the queues that a route may lead to.
func (s *index) ends(r route) []string {
	if r.to != "" {
		return []string{r.to}
	}
	var all []string
	for _, back := range s.routes {
		if back.to == r.from && back.receives > 0 {
			all = append(all, back.from)
		}
	}
	for _, b := range s.subscribers {
		if b.mayDeadLetter(r.from) {
			all = append(all, b.queue)
		}
	}
	return all
}

// isTarget says that messages may have come to a queue from others.
func (s *index) isTarget(queue string) bool {
	return slices.ContainsFunc(s.routes, func(r route) bool { return slices.Contains(s.ends(r), queue) })
}

// mayHaveMoved reports whether a message may have been in another queue before. A copy from a topic may have moved before any
// client saw it.
func (s *index) mayHaveMoved(m *seenMessage) bool {
	return m.movedFrom != nil || m.copyOf != nil && s.isTarget(m.queue)
}

// mayReturn says that redrive policies may have moved a message in a circle.
func (s *index) mayReturn(m *seenMessage) bool {
	return s.movableFrom(m) < model.Never && s.mayMove(m.queue, m.queue, false)
}

// limit is the least number of receipts after which a message may have moved to a queue; 0 if there is no policy.
func (s *index) limit(to string) int {
	least := 0
	for _, r := range s.routes {
		if r.to == to && r.receives > 0 && (least == 0 || r.receives < least) {
			least = r.receives
		}
	}
	return least
}

// movableFrom is the earliest time at which a message may have left its queue for another one; Never if it cannot.
func (s *index) movableFrom(m *seenMessage) int64 {
	from := int64(model.Never)
	for _, r := range s.routes {
		switch {
		case r.from != m.queue || m.send == nil:
		case r.receives == 0 || s.mayHaveMoved(m):
			from = min(from, max(r.since, m.send.Call))
		default:
			from = min(from, max(r.since, s.receivedBy(m, r.receives)))
		}
	}
	return from
}

// receivedBy is the earliest time at which a message may have been received a number of times; Never if it was not.
func (s *index) receivedBy(m *seenMessage, times int) int64 {
	calls := make([]int64, 0, len(m.receipts))
	for _, r := range m.receipts {
		calls = append(calls, r.op.Call)
	}
	slices.Sort(calls)
	unseen := s.byQueue[m.queue].unknownReceives
	at := int64(model.Never)
	for range times {
		switch {
		case len(calls) > 0 && (len(unseen) == 0 || calls[0] <= unseen[0].Call):
			at, calls = calls[0], calls[1:]
		case len(unseen) > 0:
			at, unseen = unseen[0].Call, unseen[1:]
		default:
			return model.Never
		}
	}
	return at
}

// possibleMoves says when messages of a queue may have moved to others, and by when they certainly were gone.
type possibleMoves struct{ from, by []int64 }

func (s *index) possibleMoves(queue string) (t possibleMoves) {
	if !slices.ContainsFunc(s.routes, func(r route) bool { return r.from == queue && r.receives > 0 }) {
		return t
	}
	through := map[string]bool{}
	for _, q := range s.queues {
		through[q.name] = q.name == queue || s.mayMove(q.name, queue, false)
	}
	for _, m := range s.messages {
		if !through[m.queue] || m.send == nil {
			continue
		}
		if from, by := s.movableFrom(m), min(s.removedBy(m), s.leftBy(m)); from < model.Never && from <= by {
			t.from, t.by = append(t.from, from), append(t.by, by)
		}
	}
	slices.Sort(t.from)
	slices.Sort(t.by)
	return t
}

// between is how many moves an operation may have made in a period.
func (t possibleMoves) between(from, to int64) int { return before(t.from, to+1) - before(t.by, from) }

// leftBy is a time by which a message had certainly left its queue, because it was received from another one.
func (s *index) leftBy(m *seenMessage) int64 {
	by := int64(model.Never)
	for _, other := range s.withID[m.id] {
		if other.movedFrom == m && !s.mayMove(other.queue, m.queue, false) {
			by = min(by, other.send.Return)
		}
	}
	return by
}

// movedTo is the message as one that came from another queue; nil if it cannot have come from any.
func (s *index) movedTo(queue string, got *wire.Message) *seenMessage {
	for _, m := range s.withID[got.MessageID] {
		if m.root().send != nil && s.mayMove(m.queue, queue, false) {
			return s.arrive(&seenMessage{queue: queue, id: m.id, movedFrom: m, content: m.content, contents: m.contents})
		}
	}
	for _, m := range s.withBody[got.Body] {
		// A send to this queue is no evidence of a move, even if redrive policies form a cycle.
		if !m.acked && m.id == "" && m.queue != queue && s.mayMove(m.queue, queue, false) {
			m.id = got.MessageID
			s.addID(m)
			return s.arrive(&seenMessage{queue: queue, id: m.id, movedFrom: m, content: m.content, contents: m.contents})
		}
	}
	past := s.redrivenFrom(queue, got)
	if past == nil { // perhaps it was never seen before the task
		past = s.unseenRedrivenFrom(queue, got)
	}
	if past == nil {
		return nil
	}
	return s.arrive(&seenMessage{queue: queue, id: got.MessageID, redrivenFrom: past, content: past.content, contents: past.contents})
}

// redrivenFrom is a message that a task may have moved to a queue under the id of a received one; nil if there is none.
func (s *index) redrivenFrom(queue string, got *wire.Message) *seenMessage {
	for _, m := range s.withBody[got.Body] {
		if m.id != "" && m.id != got.MessageID && s.mayChange(m.queue, queue) {
			return m
		}
	}
	return nil
}

// unseenRedrivenFrom is a message of a send of unknown outcome that a task may have moved.
func (s *index) unseenRedrivenFrom(queue string, got *wire.Message) *seenMessage {
	for _, m := range s.withBody[got.Body] {
		if m.id == "" && s.mayChange(m.queue, queue) {
			return m
		}
	}
	return nil
}

func (s *index) arrive(m *seenMessage) *seenMessage {
	m.send = &model.Operation{ID: m.root().send.ID, Return: model.Never}
	s.messages = append(s.messages, m)
	s.addID(m)
	return m
}

// closeArrivals bounds when messages came from other queues: after they may have left them, and before the first receipt.
func (s *index) closeArrivals() {
	s.sameBody = map[string][]*seenMessage{}
	for _, m := range s.messages {
		if m.content != nil {
			s.sameBody[m.content.MessageBody] = append(s.sameBody[m.content.MessageBody], m)
		}
		if m.movedFrom == nil && m.redrivenFrom == nil && m.copyOf == nil {
			continue
		}
		for _, r := range m.receipts {
			m.send.Return = min(m.send.Return, r.op.Return)
		}
		if m.copyOf != nil {
			continue
		}
		from := s.movableFrom(m.root())
		for _, other := range s.withBody[m.content.MessageBody] { // it may be that one too
			if from = min(from, s.movableFrom(other)); other.queue == m.queue && !other.acked {
				from = min(from, other.send.Call)
			}
		}
		m.tooEarly = from > m.send.Return
		m.send.Call = min(from, m.send.Return)
	}
}

// root is the seenMessage of the message as it was sent first.
func (m *seenMessage) root() *seenMessage {
	for m.movedFrom != nil || m.redrivenFrom != nil {
		if m.movedFrom != nil {
			m = m.movedFrom
		} else {
			m = m.redrivenFrom
		}
	}
	return m
}

// sentFrom is from when on the retention of a message counts. A redrive policy does not change that in a standard queue.
func (m *seenMessage) sentFrom() int64 {
	if m.movedFrom != nil && !wire.IsFIFO(m.queue) {
		return m.movedFrom.send.Call
	}
	return m.send.Call
}
