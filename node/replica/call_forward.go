package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/queue"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/replica/internal/sessions"
	"sqsd/node/topology"
	"sqsd/wire"
)

// forwardTable holds the calls that this replica has forwarded to the leader.
type forwardTable struct {
	id    uint64               // the most recently assigned id
	sent  map[uint64]*sentCall // calls awaiting a response, by id
	order []uint64             // every id in sent, ascending; may also hold ids that were since removed
}

// sentCall is a call that was forwarded to the leader of a term.
type sentCall struct {
	call *Call
	id   uint64          // its key in forwardTable.sent
	to   topology.NodeID // the leader
	term uint64          // the only term in which the call may execute
	at   time.Duration   // when it was sent
	// until is when to stop waiting for the response, or 0 if only the call's deadline applies. It is set when the leader changes or exits,
	// and when the call is abandoned. An abandoned call is retained so that the messages in a late response can be released.
	until time.Duration
}

func (f *sentCall) isOverdue(now time.Duration) bool { return f.until != 0 && f.until <= now }

// add assigns an id to an open call, and returns the low-water mark to send with it.
func (t *forwardTable) add(f *sentCall) (low uint64) {
	t.id++
	f.id = t.id
	t.sent[f.id] = f
	t.order = append(t.order, f.id)
	t.forget(f.at)
	return t.order[0]
}

// forget drops the oldest calls that have completed, or were abandoned so long ago that no response is expected. The lowest remaining id is
// a low-water mark, which each forwarded call carries: the leader may discard its records below it, and then ignores those ids.
func (t *forwardTable) forget(now time.Duration) {
	for len(t.order) > 0 {
		f, ok := t.sent[t.order[0]]
		if ok && (f.call.isOpen() || !f.isOverdue(now)) {
			return
		}
		delete(t.sent, t.order[0])
		t.order = t.order[1:]
	}
}

// take removes and returns the call with the given id, or nil if there is none.
func (t *forwardTable) take(id uint64) *sentCall {
	f := t.sent[id]
	delete(t.sent, id)
	return f
}

// seekLeader discovers the leader, and is called at every tick. A node outside the shard gets no heartbeats, so it pings the nodes that it
// knows while it has open calls or still holds a former member's data. A member without a leader occasionally does the same: while it was
// down, all members that it knows may have left the shard.
//
// A member may also have missed its own removal, as when its disk is full. A campaign would reveal that. A member that may not campaign
// therefore pings for its open calls too.
func (s *service) seekLeader() {
	seeks := false
	switch {
	case s.r.isOutside():
		seeks = !s.calls.isEmpty() || s.r.isRemoved()
	case s.r.lead.leader == 0:
		seeks = s.r.clock.ticks%ownPingTicks == 1 || (!s.calls.isEmpty() && s.r.conditions().Any(leadership.NoCampaign))
	}
	if !seeks {
		return
	}

	all := slices.Concat(s.r.cfg.Peers, s.r.members.Voters)
	if s.r.cfg.KnownNodes != nil {
		all = append(all, s.r.cfg.KnownNodes()...)
	}
	slices.Sort(all)

	for _, p := range slices.Compact(all) {
		if p != s.r.cfg.Node {
			s.r.ping(p)
		}
	}
}

// announceLeader sends a heartbeat in response to a ping from outside the shard, to identify the leader. Once a quorum knows that
// the node was removed, the heartbeat addresses the node's next member id, which makes it delete its replica and free the disk space.
func (s *service) announceLeader(to topology.MemberID) {
	if s.r.lead.leading && !s.r.members.Has(to) {
		m := &raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(s.r.member)), To: new(uint64(to)), Term: new(s.r.lead.term),
			Commit: new(uint64(0)),
		}
		if next := s.r.members.ID(to.Node()); to < next && s.r.isServed() && !s.r.changeInProgress() {
			m.To = new(uint64(next))
			s.r.attachHistory(m)
		}

		if s.r.failed == nil { // an incomplete history would contradict nothing
			s.r.probe(ProbeLeaderAnnounced)
			s.r.sendRaft(m)
		}
	}
}

// drop asks the leader to cancel the call. Its response may already be on its way, so the call is remembered for one more timeout.
func (f *sentCall) drop(s *service) {
	f.until = s.r.elapsed() + s.r.cfg.CallTimeout
	s.r.send(f.to, newFrame(frameCancel, &cancelFrame{s.r.boot, f.id}))
}

// recheckForwarded handles a leader change; before is the previous term. The old leader may have executed the writes that were forwarded to
// it, so they are not resent, and instead wait briefly for its response. Idempotent calls go to the new leader.
func (s *service) recheckForwarded(before uint64) {
	if before != s.r.lead.term {
		s.recallForwarded(s.r.electionTimeout()/2, func(f *sentCall) bool { return f.term != s.r.lead.term })
	}
}

// recallForwarded makes the matching forwarded writes time out after the given delay. Matching idempotent calls are parked for the next
// leader immediately.
func (s *service) recallForwarded(after time.Duration, match func(*sentCall) bool) {
	if len(s.forwards.sent) == 0 {
		return
	}

	until := s.r.elapsed() + after
	s.calls.each(func(c *Call) {
		f, ok := c.holder.(*sentCall)
		switch {
		case !ok || !match(f):
		case isIdempotent(c.Request):
			s.forwards.take(f.id)
			s.extend(c, delayRecall)
			s.park(c)
		default:
			f.until = until
			s.r.tracef(c, StepDecision, "has lost its leader, and gets %v for the response", after)
		}
	})
}

// isIdempotent reports whether two leaders may both execute a request. A transfer blocks its outbox for as long as it waits.
func isIdempotent(req wire.Request) bool {
	_, isTransfer := req.(*queue.AcceptCommand)
	return isTransfer || queue.IsRead(req)
}

// forwardedCall is the requester of a call that another replica has forwarded.
type forwardedCall struct {
	node    topology.NodeID
	boot    uint64
	id      uint64 // assigned by the forwarding replica
	session *sessions.Session[operation]
}

// receiveCancel cancels a forwarded call. If the cancellation has overtaken the call, it leaves a tombstone so that the call never
// executes.
func (s *service) receiveCancel(from topology.NodeID, f cancelFrame) {
	session := s.sessions.Latest(from, f.boot)
	if q := session.Call(f.id); q != nil {
		q.drop(s)
	} else {
		session.End(f.id)
	}
}

// messageFraming covers a received message's ID, handle and attribute names.
const messageFraming = 320
