package queue

import (
	"encoding/binary"
	"errors"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/recent"
	"sqsd/wire"
)

// An SDK retries a send that got no response, although the first attempt may have stored its messages. Each replica therefore remembers
// the recent sends to standard queues, and the leader acknowledges a retry without storing it. Package recent
// is that memory. It is not replicated state: no command's result depends on it. FIFO queues use deduplication IDs instead.

// attemptCode prefixes a command that carries an SDK's attempt. The fields of wire.Attempt follow, then the command itself. The prefix
// needs format 2.
const (
	attemptCode  = 32
	attemptBytes = 1 + 1 + 8 + 4
)

func appendAttempt(dst []byte, a wire.Attempt) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(append(dst, attemptCode, a.Number), a.Call), a.Via)
}

// decodeAttempt reads what appendAttempt wrote, and returns the command that follows it.
func decodeAttempt(data []byte) (a wire.Attempt, command []byte, err error) {
	if len(data) <= attemptBytes {
		return a, nil, codec.ErrShort
	}
	a = wire.Attempt{Number: data[1], Call: binary.BigEndian.Uint64(data[2:]), Via: binary.BigEndian.Uint32(data[10:])}
	if a.Number == 0 {
		return a, nil, errors.New("send attempt has number 0")
	}
	return a, data[attemptBytes:], nil
}

// RetryWindow is how long after a send its shard recognizes a retry.
const RetryWindow = recent.Window

// remember records a send, with the message IDs that rememberID has collected.
func (m *Machine) remember(q *queue, req wire.Request) {
	a := req.By().Attempt
	if a.Number == 0 || q.isFIFO {
		return
	}
	_, isBatch := req.(*wire.SendMessageBatchRequest)
	m.recent.Add(m.now, a, recent.Shape{Limits: recent.Limits(q.sendLimits()), IsBatch: isBatch, IsPublish: q.isTopic()})
}

// rememberID adds a message ID to the send that is being applied.
func (m *Machine) rememberID(a wire.Attempt, id messageID) {
	if a.Number != 0 {
		m.recent.AddID(recent.ID(id))
	}
}

// OriginalResponse returns the original response if req retries or replays a recent send, and nil otherwise. The response is valid until
// the returned time.
func (m *Machine) OriginalResponse(req wire.Request) (resp wire.Response, until wire.Time) {
	a := req.By().Attempt
	if a.Number == 0 {
		return nil, 0
	}
	original, ok := m.recent.Find(a)
	if !ok {
		return nil, 0
	}
	return rebuildResponse(req, original.Shape, original.IDs), original.Until
}

// AcknowledgeRetry records that the leader has responded to an attempt with [Machine.OriginalResponse].
func (m *Machine) AcknowledgeRetry(a wire.Attempt) { m.recent.Acknowledge(a) }

// rebuildResponse returns the original response. It returns nil if req is a different action with the same body, or has another number of
// messages: a client can make different requests share a Call.
func rebuildResponse(req wire.Request, s recent.Shape, ids []recent.ID) wire.Response {
	batch, ok := req.(*wire.SendMessageBatchRequest)
	publish, isPublish := req.(*wire.PublishRequest)
	if ok != s.IsBatch || isPublish != s.IsPublish {
		return nil
	}
	if isPublish && len(publish.Entries) != len(ids) {
		return nil
	}

	if isPublish {
		resp := &wire.PublishResponse{}
		for _, id := range ids {
			resp.Messages = append(resp.Messages, wire.SendMessageResponse{MessageID: messageID(id).String()})
		}
		return resp
	}
	if !ok {
		return &wire.SendMessageResponse{MessageID: messageID(ids[0]).String()}
	}

	resp := &wire.SendMessageBatchResponse{}
	for i := range batch.Entries {
		e := &batch.Entries[i]
		err := e.Err
		if err == nil {
			err = sendLimits(s.Limits).check(&e.NewMessage)
		}

		if err != nil {
			resp.Failed = append(resp.Failed, failed(e.ID, err))
			continue
		}
		if len(ids) == 0 {
			return nil
		}
		resp.Successful = append(resp.Successful, wire.SendMessageBatchResult{
			ID: e.ID, SendMessageResponse: wire.SendMessageResponse{MessageID: messageID(ids[0]).String()},
		})
		ids = ids[1:]
	}
	if len(ids) > 0 {
		return nil
	}
	return resp
}

// SavedSends carries a replica's recent sends across a graceful restart. After a crash, replaying the log restores those that the state
// store had lost.
type SavedSends struct {
	Applied uint64 // the index of the state to which they belong
	recent  recent.Sends
}

// SaveSends returns the recent sends, or nil if there are none. The result is valid until the machine is used again.
func (m *Machine) SaveSends(applied uint64) *SavedSends {
	if m.recent.IsEmpty(m.now) {
		return nil
	}
	return &SavedSends{applied, m.recent}
}

// RestoreSends replaces the recent sends of a machine that was just opened.
func (m *Machine) RestoreSends(s *SavedSends) { m.recent = s.recent }

// Code implements codec.Record.
func (s *SavedSends) Code(c *codec.Coder) {
	layout := s.recent.Layout()
	c.FormatUpTo((*byte)(&layout), byte(codec.FormatLongDelays))
	c.Uint(&s.Applied)
	s.recent.CodeIn(c, layout)
}
