package queue

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/recent"
	"sqsd/wire"
)

func (m *Machine) sendMessage(q *queue, req *wire.SendMessageRequest) Result {
	if err := q.validate(&req.NewMessage); err != nil {
		return rejected(err)
	}
	resp := m.send(q, &req.Caller, &req.NewMessage, keyOfEntry(0))
	m.remember(q, req) // lets the leader recognize an SDK's retry on a standard queue (dedup_sdk_retry.go)
	return Result{Response: &resp}
}

func (m *Machine) sendMessageBatch(q *queue, req *wire.SendMessageBatchRequest) Result {
	if err := m.validateBatch(q, req.Entries); err != nil {
		return rejected(wire.RejectBatch(err))
	}

	resp := &wire.SendMessageBatchResponse{}
	for i := range req.Entries {
		e := &req.Entries[i]
		if err := q.validateEntry(e); err != nil {
			resp.Failed = append(resp.Failed, failed(e.ID, err))
			continue
		}
		if sent := m.send(q, &req.Caller, &e.NewMessage, keyOfEntry(i)); m.want {
			resp.Successful = slices.Grow(resp.Successful, len(req.Entries)-i)
			resp.Successful = append(resp.Successful, wire.SendMessageBatchResult{ID: e.ID, SendMessageResponse: sent})
		}
	}

	m.remember(q, req)
	return Result{Response: resp}
}

// failed returns the result for a rejected batch entry.
func failed(id string, err *wire.Error) wire.BatchResultError {
	return wire.BatchResultError{ID: id, SenderFault: err.Code.SenderFault(), Code: err.Code.Query(), Message: err.Text}
}

// validateBatch rejects a whole batch if a FIFO queue cannot accept one of its messages (sqs-semantics 3.9). In format 1, only a missing
// deduplication ID rejects the whole batch.
func (m *Machine) validateBatch(q *queue, entries []wire.SendMessageBatchEntry) *wire.Error {
	for i := range entries {
		e := &entries[i]
		err := q.validateEntry(e)
		if err == nil || !q.isFIFO {
			continue
		}
		lacksDedupID := e.Err == nil && q.checkDedupID(&e.NewMessage) != nil
		if m.format >= codec.FormatAtomicFIFOBatches || lacksDedupID {
			return err
		}
	}
	return nil
}

func (q *queue) validateEntry(e *wire.SendMessageBatchEntry) *wire.Error {
	if e.Err != nil {
		return e.Err
	}
	return q.validate(&e.NewMessage)
}

// validate returns an error if the queue cannot accept the message.
func (q *queue) validate(o *wire.NewMessage) *wire.Error {
	if err := q.checkDedupID(o); err != nil {
		return err
	}
	return q.sendLimits().check(o)
}

// sendLimits are the settings by which a standard queue rejects messages. Each recent send records them.
type sendLimits recent.Limits

func (q *queue) sendLimits() sendLimits { return sendLimits{int32(q.maximumSize), q.maxDelay} }

func (l sendLimits) check(o *wire.NewMessage) *wire.Error {
	if err := wire.CheckDelay(o, l.MaxDelay); err != nil {
		return err
	}
	return wire.CheckMessageSize(o, int(l.MaximumSize))
}

// checkDedupID rejects a FIFO message without a deduplication ID, unless content-based deduplication is enabled.
func (q *queue) checkDedupID(o *wire.NewMessage) *wire.Error {
	if !q.isFIFO || o.MessageDeduplicationID != "" || q.contentBased {
		return nil
	}
	_, err := wire.DeduplicationID(o, false)
	return err
}

// senderOf returns the sender of a caller's messages. Only a send in codec.FormatUserIDs can have a user ID.
func senderOf(by *wire.Caller) string { return cmp.Or(by.UserID, by.Identity) }

// send stores a validated message. The response is complete only if m.want is set.
func (m *Machine) send(q *queue, by *wire.Caller, o *wire.NewMessage, key idKey) (resp wire.SendMessageResponse) {
	// Clone the strings that may be cached, because a substring would pin the whole log entry in memory.
	r := &message{
		header: header{group: strings.Clone(o.MessageGroupID), sent: m.now, due: m.now},
		sender: senderOf(by), attributes: o.MessageAttributes, system: o.MessageSystemAttributes, body: o.MessageBody,
	}
	q.Sent++
	q.SentBytes += uint64(wire.MessageSize(o))

	if q.isFIFO {
		resp.SequenceNumber = sequenceNumber(m.sendOnce(q, r, o, key))
	} else {
		r.id = m.newMessageID(key)
		m.rememberID(by.Attempt, r.id)
		r.due += wire.Time(o.DelaySeconds.Or(q.delay)) * second
		if o.HasLongDelay() {
			m.addScheduled(q, r)
		} else {
			m.insert(q, r, nil)
		}
	}

	if m.want {
		resp.MessageID = r.id.String()
	}
	return resp
}

// sendOnce stores a message in a FIFO queue unless it is a duplicate. For a duplicate, it sets r.id to the original's ID and returns the
// original's ordinal.
func (m *Machine) sendOnce(q *queue, r *message, o *wire.NewMessage, key idKey) (ordinal uint64) {
	id, _ := wire.DeduplicationID(o, true) // cannot fail with content-based deduplication allowed
	r.dedup = strings.Clone(id)
	before := m.priorSends(q, r)
	if first, ok := before.original(m.now); ok && !m.replay.isFalseDuplicate(m, q, first.ordinal, r.body) {
		m.probe(ProbeDuplicate)
		q.Duplicates++
		r.id = first.id
		return first.ordinal
	}

	r.id = m.newMessageID(key)
	ordinal = m.insert(q, r, nil)
	m.rememberSend(q, r, ordinal, &before)
	return ordinal
}

// sequenceBase gives sequence numbers 20 digits (sqs-semantics 9, row 20).
const sequenceBase = 10_000_000_000_000_000_000

func sequenceNumber(ordinal uint64) string { return strconv.FormatUint(sequenceBase+ordinal, 10) }

// IsDuplicate reports whether a FIFO send was discarded, given the sequence number in its response and the Next position of its queue or
// topic before the send. A duplicate gets the sequence number of its original.
func IsDuplicate(sequence string, next uint64) bool {
	n, err := strconv.ParseUint(sequence, 10, 64)
	return err == nil && n-sequenceBase < next
}

// insert appends a message to a queue. s is the state carried over from its source queue, or nil for a new message.
func (m *Machine) insert(q *queue, r *message, s *state) (ordinal uint64) {
	r.enqueued = m.now
	ordinal = q.next
	q.next++
	if q.entered() == 0 {
		q.setOldest(ordinal, &r.header)
	}

	m.emitStored(q, ordinal, r)
	m.storeMessage(q, ordinal, r, s)
	return ordinal
}

// storeMessage writes a message, which must have the queue's highest ordinal, and indexes it as fresh, visible, delayed or in flight
// according to r and s.
func (m *Machine) storeMessage(q *queue, ordinal uint64, r *message, s *state) {
	m.writeMessage(q, ordinal, r)
	q.recency.add(ordinal, len(m.value), m.now)

	if s == nil && !q.isFIFO && r.group == "" && r.due <= m.now && !q.isOutOfOrder(ordinal, &r.header) {
		m.addFresh(q, ordinal)
		return
	}

	if s == nil {
		s = &state{}
	}
	s.ordinal = ordinal
	s.group = r.group
	m.indexAge(q, r, s)

	mustQueue := q.isFIFO && q.behind && q.delayed.Len() > 0 // do not overtake delayed messages that await a step
	if w := q.asDelayed(&r.header, s); s.token == 0 && (q.endOfDelay(w) > m.now || mustQueue) {
		q.delayed.Add(m.sets(), q.keyspace, w)
	} else {
		m.hide(q, s)
	}
}

// indexAge adds a message to queue.ages unless it expires in ordinal order.
func (m *Machine) indexAge(q *queue, r *message, s *state) {
	if q.isOutOfOrder(s.ordinal, &r.header) {
		s.sent = r.sent
		q.ages.Add(m.sets(), q.keyspace, &age{r.sent, s.ordinal})
	}
}

// Deliverable predicts how many messages a send will make receivable at once, and in which queue. It is 0 for any other request, and when
// in doubt: a message in flight may block a FIFO group.
func (m *Machine) Deliverable(req wire.Request) (id ID, n int) {
	q, ok := m.find(req.Resource())
	if mayBeBlocked := ok && q.isFIFO && q.inFlight.len() > 0; !ok || mayBeBlocked {
		return 0, 0
	}

	count := func(o *wire.NewMessage) {
		if o.DelaySeconds.Or(q.delay) == 0 && q.validate(o) == nil {
			n++
		}
	}

	switch req := req.(type) {
	case *wire.SendMessageRequest:
		count(&req.NewMessage)
	case *wire.SendMessageBatchRequest:
		for i := range req.Entries {
			count(&req.Entries[i].NewMessage)
		}
	}
	return q.id, min(n, q.capacity(m.limits.MaxInFlight))
}
