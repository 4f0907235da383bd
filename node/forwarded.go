package node

import (
	"slices"
	"time"

	"sqsd/node/queue"
)

// sessionTable has the calls that other replicas have forwarded to this one in its latest leaderships. The network may repeat a frame.
// Thanks to the table a repeated call is not executed twice, and is not rejected as not executed if another copy of its frame was.
type sessionTable struct{ terms []termSessions } // the latest one last

// rememberedTerms allows for a node outside the shard, which learns of leadership transfers late.
const rememberedTerms = 4

type termSessions struct {
	term uint64
	seen map[session]*seenCalls
}

// session is the time from one start of another replica to the next.
type session struct {
	node NodeID
	boot uint64
}

type seenCalls struct {
	low   uint64               // the sender no longer waits for ids below this one
	calls map[uint64]operation // nil for those that have ended, or were canceled before they came
}

func (t *sessionTable) start(term uint64) {
	t.terms = append(t.terms[max(0, len(t.terms)+1-rememberedTerms):], termSessions{term, map[session]*seenCalls{}})
}

func (t *sessionTable) latest() *termSessions { return &t.terms[len(t.terms)-1] }

// in returns the sessions of a term, or nil if it is forgotten.
func (t *sessionTable) in(term uint64) *termSessions {
	if i := slices.IndexFunc(t.terms, func(s termSessions) bool { return s.term == term }); i >= 0 {
		return &t.terms[i]
	}
	return nil
}

func (t *termSessions) of(from NodeID, boot uint64) *seenCalls {
	key := session{from, boot}
	if t.seen[key] == nil {
		t.seen[key] = &seenCalls{calls: map[uint64]operation{}}
	}
	return t.seen[key]
}

// has says whether a call was seen before, or canceled before it came.
func (c *seenCalls) has(id uint64) bool {
	_, ok := c.calls[id]
	return ok || id < c.low
}

// forget drops the calls below an id, now and then.
func (c *seenCalls) forget(low uint64) {
	if low <= c.low+256 {
		return
	}
	for id := range c.calls { // order: the calls below low go, in whatever order
		if id < low {
			delete(c.calls, id)
		}
	}
	c.low = low
}

// end remembers of a call only that it was seen.
func (c *seenCalls) end(id uint64) {
	if id >= c.low {
		c.calls[id] = nil
	}
}

// forwardedCall is the requester of a call that another replica has forwarded.
type forwardedCall struct {
	node NodeID
	boot uint64
	id   uint64 // of the call there
	seen *seenCalls
}

// receiveForward takes a call that another replica forwarded to this one, as the leader of the term in the frame.
func (s *service) receiveForward(from NodeID, f forwardFrame) error {
	req, err := queue.DecodeCommand(f.raw)
	if err != nil {
		return err
	}
	req.By().Access = f.by
	sessions := s.sessions.in(f.term)
	if sessions == nil {
		// This replica no longer knows which calls it has seen in that term. It may have carried out another copy of this call,
		// so it must not say that it has not. It says nothing.
		s.probe(ProbeForwardStaleTerm)
		return nil
	}
	seen := sessions.of(from, f.boot)
	if seen.has(f.id) {
		s.probe(ProbeForwardDuplicated)
		return nil
	}
	q := newOperation(request{
		req: req, raw: f.raw, from: &forwardedCall{from, f.boot, f.id, seen},
		arrived: s.elapsed() - time.Duration(f.age)*time.Millisecond,
	})
	seen.calls[f.id] = q
	seen.forget(f.low)
	if !s.lead.leading || f.term != s.lead.term {
		s.probe(ProbeForwardToNonLeader)
		s.giveBack(q)
		return nil
	}
	s.accept(q)
	return nil
}

// receiveCancel says that the client of a forwarded call has disconnected. The network may bring the call later: then it is not
// carried out.
func (s *service) receiveCancel(from NodeID, f cancelFrame) {
	seen := s.sessions.latest().of(from, f.boot)
	if q := seen.calls[f.id]; q != nil {
		q.drop(s)
	} else {
		seen.end(f.id)
	}
}

// respond implements requester.
func (f *forwardedCall) respond(s *service, res Result) {
	s.send(f.node, newFrame(frameReply, &replyFrame{boot: f.boot, id: f.id, result: res}))
	f.seen.end(f.id)
}

// takeBack implements requester: the other replica is told that it will get no other answer.
func (f *forwardedCall) takeBack(s *service, emptyAt Position) {
	s.send(f.node, newFrame(frameReject, &rejectFrame{boot: f.boot, id: f.id, emptyAt: emptyAt}))
	f.seen.end(f.id)
}

// reached implements requester. Only the replica that a call was submitted to traces it.
func (f *forwardedCall) reached(*service, string) {}
