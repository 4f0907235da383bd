package node

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/queue"
)

// forwardTable holds the calls that this replica has forwarded to the leader.
type forwardTable struct {
	id    uint64               // of the last one
	sent  map[uint64]*sentCall // by id
	order []uint64             // the ids in sent, in rising order; some may have left it
}

// sentCall is a call that was forwarded to the leader of a term.
type sentCall struct {
	call *Call
	id   uint64
	to   NodeID
	term uint64
	// until is how long the answer is waited for, if that is not the call's deadline: the leader may lead no more, or the client may
	// have gone. Then a late answer can have messages, which are released.
	until time.Duration
}

func (f *sentCall) isOverdue(now time.Duration) bool { return f.until != 0 && f.until <= now }

// forget drops the oldest calls if they were answered, or abandoned so long ago that a late answer is not expected any more. The
// next forwarded call tells the leader the lowest id that is left. A late copy of a dropped call has a lower id, and so the
// leader ignores it.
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

// take removes and returns a call that an answer of the leader is for. It is nil if nobody waits for that.
func (t *forwardTable) take(id uint64) *sentCall {
	f := t.sent[id]
	delete(t.sent, id)
	return f
}

// forward sends a call to the leader.
func (s *service) forward(c *Call) {
	s.wake()
	t := &s.forwards
	t.id++
	c.reached(s, "is at the leader")
	f := &sentCall{call: c, id: t.id, to: s.lead.leader, term: s.lead.term}
	c.holder, t.sent[t.id] = f, f
	t.order = append(t.order, t.id)
	t.forget(s.elapsed())
	s.send(f.to, newFrameWith(frameForward, &forwardFrame{
		term: f.term, boot: s.boot, id: t.id, low: t.order[0],
		age: uint64((s.elapsed() - c.arrived) / time.Millisecond), by: c.Request.By().Access,
	}, s.encode(c.Request)))
}

// seekLeader is called at every tick. A node outside the shard gets no heartbeats, so it pings the nodes that it knows while it has open
// calls or still holds a former member's data. A member without a leader occasionally does the same: while it was down, all members that it
// knows may have left the shard.
func (s *service) seekLeader() {
	seeks := s.lead.leader == 0 && s.clock.ticks%ownPingTicks == 1
	if s.isOutside() {
		seeks = !s.calls.isEmpty() || s.mayForget()
	}
	if !seeks {
		return
	}
	all := slices.Concat(s.cfg.Peers, s.members.Voters)
	if s.cfg.KnownNodes != nil {
		all = append(all, s.cfg.KnownNodes()...)
	}
	slices.Sort(all)
	for _, p := range slices.Compact(all) {
		if p != s.cfg.Node {
			s.ping(p)
		}
	}
}

// showLeader is called for every ping. The leader identifies itself to a node outside the shard with a heartbeat. Once a quorum knows that
// the node was removed, the heartbeat addresses the node's next member id, which makes it delete its replica and free the disk space.
func (s *service) showLeader(to MemberID) {
	if s.lead.leading && !s.members.Has(to) {
		if next := s.members.ID(to.Node()); to < next && s.applied.Format >= codec.FormatReplicaCleanup && !s.changeInProgress() {
			to = next
		}
		s.probe(ProbeLeaderAnnounced)
		s.sendRaft(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(s.member)), To: new(uint64(to)), Term: &s.lead.term, Commit: new(uint64(0)),
		})
	}
}

// drop implements holder.
func (f *sentCall) drop(s *service) {
	f.until = s.elapsed() + s.cfg.CallTimeout
	s.send(f.to, newFrame(frameCancel, &cancelFrame{s.boot, f.id}))
}

// recheckForwarded is called after a change of leader. The old leader may have carried out the calls forwarded to it. So these
// calls are not sent to the new leader: they wait a little longer for the old one's answer. Reads are sent to the new leader.
func (s *service) recheckForwarded(before uint64) {
	if before != s.lead.term {
		s.recallForwarded(s.electionTimeout()/2, func(f *sentCall) bool { return f.term != s.lead.term })
	}
}

// recallForwarded gives up some of the forwarded calls after a while. Reads among them go to the next leader at once.
func (s *service) recallForwarded(after time.Duration, which func(*sentCall) bool) {
	if len(s.forwards.sent) == 0 {
		return
	}
	until := s.elapsed() + after
	s.calls.each(func(c *Call) {
		f, ok := c.holder.(*sentCall)
		switch {
		case !ok || !which(f):
		case queue.IsRead(c.Request):
			s.forwards.take(f.id)
			s.park(c)
		default:
			f.until = until
		}
	})
}

// receiveReply takes the leader's answer to a forwarded call.
func (s *service) receiveReply(a replyFrame) {
	if a.boot != s.boot {
		return
	}
	f := s.forwards.take(a.id)
	switch {
	case f == nil:
	case f.call.isOpen():
		f.call.respond(s, a.result)
	default:
		s.release(f.call.Request, a.result)
	}
}

// receiveReject takes back a forwarded call: the other node has not carried it out and will not.
func (s *service) receiveReject(a rejectFrame) {
	if a.boot != s.boot {
		return
	}
	if f := s.forwards.take(a.id); f != nil {
		f.call.takeBack(s, a.emptyAt)
	}
}
