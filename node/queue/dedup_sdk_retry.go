package queue

import (
	"encoding/binary"
	"errors"
	"time"

	"sqsd/node/codec"
	"sqsd/wire"
)

// An SDK retries a send that got no response, although the first attempt may have stored its messages. Each replica therefore remembers
// the recent sends to standard queues, and the leader acknowledges a retry without storing it. Distinct sends can share a
// wire.Attempt.Call, and dropping one would lose an acknowledged message, so a request that is not certainly a retry is stored. This
// memory is not replicated state: no command's result depends on it. FIFO queues use deduplication IDs instead.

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
const RetryWindow = time.Duration(generationSpan) * time.Millisecond

const (
	// generationSpan is how long a generation accepts new sends, in replicated time. A send is remembered for one to two spans, which is
	// longer than a node takes to respond to it. The client's backoff and the retry's own wait for admission also count.
	generationSpan = 20 * second
	// maxGenerationIDs ends a generation early once it holds this many messages. Each takes about 60 bytes.
	maxGenerationIDs = 1 << 17
)

// maxSharing is how many sends with the same Call a generation keeps for replays. Via has 32 bits, so comparing it with an unbounded
// number of them would eventually match by chance.
const maxSharing = 16

// recentSends holds two generations of sends. The older one is discarded as a whole.
type recentSends struct {
	newer, older sendGeneration
	pending      []messageID // those of the send that is being applied
}

type sendGeneration struct {
	began     wire.Time
	calls     map[uint64]recentSend   // the latest send of each Call
	displaced map[uint64][]recentSend // earlier sends with the same Call
	ids       []messageID
}

func (g *sendGeneration) expiry() wire.Time { return g.began + 2*generationSpan }

// recentSend is an applied send.
type recentSend struct {
	stored     sendRequest // the request that stored the messages
	latest     sendRequest // the highest attempt that was acknowledged with them
	first      uint32      // index of its first message ID
	sendLimits             // those of the queue at the time, which tell the batch entries that it rejected
	count      uint8       // of its message IDs
	isBatch    bool
	isPublish  bool
	shared     bool // another send with the same Call was stored, so a retry could belong to either
}

// sendRequest is a wire.Attempt without its Call.
type sendRequest struct {
	via    uint32
	number uint8
}

func (r sendRequest) attempt(call uint64) wire.Attempt {
	return wire.Attempt{Call: call, Number: r.number, Via: r.via}
}

func (s *recentSend) isReplayedBy(a wire.Attempt) bool {
	return a.Replays(s.stored.attempt(a.Call)) || a.Replays(s.latest.attempt(a.Call))
}

// remember records a send, with the message IDs that rememberID has collected.
func (m *Machine) remember(q *queue, req wire.Request) {
	a := req.By().Attempt
	if a.Number == 0 || q.isFIFO {
		return
	}
	ids := m.recent.pending
	m.recent.pending = ids[:0]

	s := &m.recent
	if s.newer.calls == nil || m.now-s.newer.began >= generationSpan || len(s.newer.ids) >= maxGenerationIDs {
		s.older = s.newer
		s.newer = sendGeneration{ // it will probably grow as large as the previous one
			began: m.now, calls: make(map[uint64]recentSend, len(s.older.calls)), ids: make([]messageID, 0, len(s.older.ids)),
			displaced: map[uint64][]recentSend{},
		}
	}

	previous, shared := s.newer.calls[a.Call]
	if shared {
		earlier := s.newer.displaced[a.Call]
		s.newer.displaced[a.Call] = append(earlier[max(0, len(earlier)+2-maxSharing):], previous)
	} else if m.now <= s.older.expiry() {
		_, shared = s.older.calls[a.Call]
	}

	_, isBatch := req.(*wire.SendMessageBatchRequest)
	request := sendRequest{a.Via, a.Number}
	first := uint32(len(s.newer.ids))
	s.newer.calls[a.Call] = recentSend{request, request, first, q.sendLimits(), uint8(len(ids)), isBatch, q.isTopic(), shared}
	s.newer.ids = append(s.newer.ids, ids...)
}

// rememberID adds a message ID to the send that is being applied.
func (m *Machine) rememberID(a wire.Attempt, id messageID) {
	if a.Number != 0 {
		m.recent.pending = append(m.recent.pending, id)
	}
}

// OriginalResponse returns the original response if req retries or replays a recent send, and nil otherwise. The response is valid until
// the returned time.
func (m *Machine) OriginalResponse(req wire.Request) (resp wire.Response, until wire.Time) {
	a := req.By().Attempt
	if a.Number == 0 {
		return nil, 0
	}

	shared := false
	for _, g := range [...]*sendGeneration{&m.recent.newer, &m.recent.older} {
		sent, ok := g.calls[a.Call]
		if !ok {
			continue
		}

		isRetry := !shared && !sent.shared && a.Follows(sent.latest.attempt(a.Call))
		if sent.isReplayedBy(a) || isRetry {
			return sent.response(req, g.ids[sent.first:][:sent.count]), g.expiry()
		}

		for _, sent := range g.displaced[a.Call] {
			if sent.isReplayedBy(a) {
				return sent.response(req, g.ids[sent.first:][:sent.count]), g.expiry()
			}
		}
		shared = true
	}
	return nil, 0
}

// AcknowledgeRetry records that the leader has responded to an attempt with [Machine.OriginalResponse]. An SDK uses each attempt number
// once, so another request with this number belongs to a different send.
func (m *Machine) AcknowledgeRetry(a wire.Attempt) {
	for _, g := range [...]*sendGeneration{&m.recent.newer, &m.recent.older} {
		if sent, ok := g.calls[a.Call]; ok && !sent.shared && a.Follows(sent.latest.attempt(a.Call)) {
			sent.latest = sendRequest{a.Via, a.Number}
			g.calls[a.Call] = sent
		}
	}
}

// response rebuilds the original response. It returns nil if req is a different action with the same body, or has another number of
// messages: a client can make different requests share a Call.
func (s *recentSend) response(req wire.Request, ids []messageID) wire.Response {
	batch, ok := req.(*wire.SendMessageBatchRequest)
	publish, isPublish := req.(*wire.PublishRequest)
	if ok != s.isBatch || isPublish != s.isPublish {
		return nil
	}
	if isPublish && len(publish.Entries) != len(ids) {
		return nil
	}

	if isPublish {
		resp := &wire.PublishResponse{}
		for _, id := range ids {
			resp.Messages = append(resp.Messages, wire.SendMessageResponse{MessageID: id.String()})
		}
		return resp
	}
	if !ok {
		return &wire.SendMessageResponse{MessageID: ids[0].String()}
	}

	resp := &wire.SendMessageBatchResponse{}
	for i := range batch.Entries {
		e := &batch.Entries[i]
		err := e.Err
		if err == nil {
			err = s.check(&e.NewMessage)
		}

		if err != nil {
			resp.Failed = append(resp.Failed, failed(e.ID, err))
			continue
		}
		if len(ids) == 0 {
			return nil
		}
		resp.Successful = append(resp.Successful, wire.SendMessageBatchResult{
			ID: e.ID, SendMessageResponse: wire.SendMessageResponse{MessageID: ids[0].String()},
		})
		ids = ids[1:]
	}
	if len(ids) > 0 {
		return nil
	}
	return resp
}
