package invariants

import (
	"slices"
	"strconv"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

func (s *index) addSends(o *model.Operation) {
	switch r := o.Request.(type) {
	case *wire.SendMessageRequest:
		resp, _ := o.Response.(*wire.SendMessageResponse)
		s.addSend(o, r.Name, &r.NewMessage, resp)
	case *wire.SendMessageBatchRequest:
		results := map[string]*wire.SendMessageResponse{}
		if resp, ok := o.Response.(*wire.SendMessageBatchResponse); ok {
			for i := range resp.Successful {
				results[resp.Successful[i].ID] = &resp.Successful[i].SendMessageResponse
			}
		}
		for i := range r.Entries {
			s.addSend(o, r.Name, &r.Entries[i].NewMessage, results[r.Entries[i].ID])
		}
	}
}

func (s *index) addSend(o *model.Operation, queue string, out *wire.NewMessage, resp *wire.SendMessageResponse) {
	if !o.Unknown && resp == nil {
		return // rejected: nothing was sent
	}

	m := &seenMessage{queue: queue, send: o, content: out}
	if wire.IsFIFO(queue) {
		m = s.addDedup(m, resp)
		if m == nil {
			return
		}
	}
	if !o.Unknown {
		m.acked = true
		m.id = resp.MessageID
		s.addID(m)
	}

	s.messages = append(s.messages, m)
	q := s.queue(queue)
	q.sent++
	q.sentBytes += len(out.MessageBody)
	s.addContent(m, out)
}

// addDedup returns nil if a send is a duplicate of a known message.
func (s *index) addDedup(m *seenMessage, resp *wire.SendMessageResponse) *seenMessage {
	m.sends = []*model.Operation{m.send}
	name := m.dedupName()
	if resp != nil {
		m.sequence = resp.SequenceNumber
		if original := s.byID[idKey{m.queue, resp.MessageID}]; original != nil && original.dedupName() == name {
			original.sends = append(original.sends, m.send)
			s.addContent(original, m.content)
			return nil
		}
	}

	s.byDedup[name] = append(s.byDedup[name], m)
	return m
}

func (m *seenMessage) dedupName() dedupName {
	id, _ := wire.DeduplicationID(m.content, true)
	return dedupName{m.queue, id}
}

// widenSends extends the send of each FIFO message to span all sends that may have stored it.
func (s *index) widenSends() {
	for _, m := range s.messages {
		if m.sends == nil {
			continue
		}

		whole := *m.sends[0]
		m.onlySend = m.acked && len(m.sends) == 1
		for _, o := range m.sends {
			whole.Call = min(whole.Call, o.Call)
			whole.Return = min(whole.Return, o.End())
		}

		for _, other := range s.byDedup[m.dedupName()] {
			if other != m && !other.acked {
				whole.Call = min(whole.Call, other.sends[0].Call)
				m.onlySend = false
				s.addContent(m, other.content)
			}
		}

		m.send = &whole
	}
}

// learnSequence sets a message's sequence number from the first receipt that includes it.
func (m *seenMessage) learnSequence(queue string, got *wire.Message) {
	if number, _ := got.Attributes.Get("SequenceNumber"); m.sequence == "" && m.queue == queue {
		m.sequence = number
	}
}

// noteRetry records a delivery as a retry if an earlier one has the same handle and attempt ID, and reports whether it did.
func (s *index) noteRetry(again *receipt, handle string) bool {
	r := s.receipts[handle]
	if r == nil || again.attempt() == "" || r.attempt() != again.attempt() {
		return false
	}
	r.uses = append(r.uses, &handleUse{op: again.op, handle: handle, timeout: again.least, most: again.most, result: Succeeded,
		isRetry: true})
	return true
}

// addUnseenRetries records a receive of unknown outcome as a possible retry of earlier receives with its attempt ID.
func (s *index) addUnseenRetries(o *model.Operation) {
	req, ok := o.Request.(*wire.ReceiveMessageRequest)
	if !ok || !o.Unknown || req.ReceiveRequestAttemptID == "" {
		return
	}

	for _, r := range s.attempts[attemptName{req.Name, req.ReceiveRequestAttemptID}] {
		r.uses = append(r.uses, &handleUse{op: o, handle: r.message.ReceiptHandle, timeout: 0, most: model.Never, result: Unknown,
			isRetry: true})
	}
}

// receiptsIn returns the receipts in an operation's response.
func (s *index) receiptsIn(o *model.Operation) []*receipt {
	resp, ok := o.Response.(*wire.ReceiveMessageResponse)
	if !ok || o.Unknown {
		return nil
	}

	req := o.Request.(*wire.ReceiveMessageRequest)
	timeouts := s.byQueue[req.Name].visibility
	r := receipt{op: o, least: timeouts.least, most: timeouts.most, backoff: s.byQueue[req.Name].longestBackoff}
	if req.VisibilityTimeout.Set {
		r.least = int64(req.VisibilityTimeout.Value) * second
		r.most = r.least
	}
	if o.ResponseLost {
		r.least = 0 // the server may have released the delivery immediately
	}

	all := make([]*receipt, len(resp.Messages))
	for i := range resp.Messages {
		each := r
		each.message = &resp.Messages[i]
		count, _ := each.message.Attributes.Get("ApproximateReceiveCount")
		each.count, _ = strconv.Atoi(count)
		all[i] = &each
	}
	return all
}

// sortReceipts reorders the receipts of each message from call order to receive count order. The first receipt determines where the message
// came from, and call order is misleading because a long poll may start long before it gets a message.
func sortReceipts(all []*receipt) {
	places := map[string][]int{}
	for i, r := range all {
		places[r.message.MessageID] = append(places[r.message.MessageID], i)
	}

	for _, at := range places { // order: messages are sorted independently
		own := lists.Map(at, func(place int) *receipt { return all[place] })
		slices.SortStableFunc(own, compareCounts)
		for i, place := range at {
			all[place] = own[i]
		}
	}
}

func (s *index) addReceipt(r *receipt) {
	req := r.op.Request.(*wire.ReceiveMessageRequest)
	if s.noteRetry(r, r.message.ReceiptHandle) {
		return
	}

	r.of = s.seenMessageOf(req.Name, r.message, r.count)
	r.of.learnSequence(req.Name, r.message)
	r.of.receipts = append(r.of.receipts, r)
	s.receipts[r.message.ReceiptHandle] = r
	if id := req.ReceiveRequestAttemptID; id != "" {
		s.attempts[attemptName{req.Name, id}] = append(s.attempts[attemptName{req.Name, id}], r)
	}
}

// addID indexes a message by its ID.
func (s *index) addID(m *seenMessage) {
	key := idKey{m.queue, m.id}
	if s.byID[key] == nil {
		s.byID[key] = m
		s.withID[m.id] = append(s.withID[m.id], m)
	}
}

// seenMessageOf finds a received message by ID or, if the outcome of its send is unknown, by body.
func (s *index) seenMessageOf(queue string, got *wire.Message, count int) *seenMessage {
	if m := s.byID[idKey{queue, got.MessageID}]; m != nil {
		return m
	}
	if m := s.copyOf(queue, got); m != nil {
		return m
	}

	if len(s.withID[got.MessageID]) == 0 && s.redrivenFrom(queue, got) == nil {
		for _, sent := range s.sentTo(queue, got.Body) {
			if !sent.acked && sent.id == "" {
				sent.id = got.MessageID
				s.addID(sent)
				return sent
			}
		}
	}

	if m := s.movedTo(queue, got, count); m != nil {
		return m
	}
	if all := s.withID[got.MessageID]; len(all) > 0 {
		return all[0] // no route leads to this queue; checkOrigin reports that
	}

	m := &seenMessage{queue: queue, id: got.MessageID}
	s.messages = append(s.messages, m)
	s.addID(m)
	return m
}
