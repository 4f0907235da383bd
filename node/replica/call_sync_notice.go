package replica

import (
	"bytes"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/task/hook"
	"sqsd/wire"
)

// With at most three voters, the leader and any one follower are a quorum. Once the leader has synced an entry, it sends a notice to each
// follower that has forwarded a call in it. As soon as that follower has synced the entry too, it commits and applies it, and responds
// from its own state. That takes one round trip instead of two:
//
//	follower                    leader
//	forward          ──────►    propose
//	sync             ◄──────    append
//	                 ◄──────    notice, after its own sync
//	apply, RESPOND   ──────►    apply
//	ignore           ◄──────    response
//
// The notice is only a shortcut. The leader always responds too, which covers lost notices and every result that the follower leaves to
// it. docs/internals/replication.md has the argument for safety.

// maxAnnouncingVoters is the largest number of voters of which two are a quorum.
const maxAnnouncingVoters = 3

// syncNotice is the body of frameSyncNotice: the leader of a term has synced an entry of that term, which has calls of the receiver.
type syncNotice struct {
	term, index uint64
	leaderBoot  uint64        // as in the entry's header; see noticedCalls
	boot        uint64        // the receiver's boot that has forwarded the calls
	calls       []noticedCall // in the order of the entry's commands
}

type noticedCall struct {
	sub uint32 // the command's index in the entry
	id  uint64 // see forwardFrame
}

// Code implements codec.Record.
func (n *syncNotice) Code(c *codec.Coder) {
	c.Uints(&n.term, &n.index, &n.leaderBoot, &n.boot)
	codec.List(c, &n.calls, 2, codec.Unbounded, func(c *codec.Coder, call *noticedCall) {
		c.Uint32(&call.sub)
		c.Uint(&call.id)
	})
}

// The leader's part.

// announceSynced sends the notices for the entries that this replica has just synced, if it has proposed them.
func (s *service) announceSynced(entries []*raftpb.Entry) {
	if !s.r.lead.leading {
		return
	}

	for _, e := range entries {
		hasHeader := e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0
		if !hasHeader || e.GetTerm() != s.r.lead.term {
			continue
		}
		if own := s.proposer.markSynced(); s.mayAnnounce(own, e.GetIndex()) {
			s.announce(own, e.GetIndex())
		}
	}
}

// mayAnnounce reports whether a follower may commit a synced entry by itself.
func (s *service) mayAnnounce(e *ownEntry, index uint64) bool {
	switch {
	case len(s.r.members.Voters) > maxAnnouncingVoters:
		return false
	case s.r.changeInProgress(): // the voters may be others by the time the notice arrives
		return false
	case !e.mayBeFollowed(): // the leader must be the first to see a change of permissions or settings
		return false
	case s.r.nodeWithoutSpace() != 0: // sends are then admitted by the sizes of several queues
		return false
	}
	return index > s.r.raft.BasicStatus().GetCommit() // otherwise the responses are about to leave anyway
}

// announce sends one notice to each voter that has calls in an entry.
func (s *service) announce(e *ownEntry, index uint64) {
	for _, voter := range s.r.members.Voters {
		n := syncNotice{term: e.term, index: index, leaderBoot: s.r.boot}
		for sub, c := range e.commands {
			from, isForwarded := c.q.base().from.(*forwardedCall)
			if !isForwarded || from.node != voter || !s.followerMayRespond(c.q) {
				continue
			}
			if len(n.calls) == 0 || from.boot == n.boot { // the voter may have restarted between two calls
				n.boot = from.boot
				n.calls = append(n.calls, noticedCall{uint32(sub), from.id})
			}
		}

		// Reads wait for an announced entry, which a follower that lags could not help to commit.
		if len(n.calls) > 0 && s.r.caughtUp(voter) {
			s.r.lead.asLeader.announce(index)
			s.r.send(voter, s.r.coder.Append(startFrame(frameSyncNotice, 30+5*len(n.calls)), &n))
		}
	}
}

// followerMayRespond reports whether an operation may end before the leader has applied its command.
func (s *service) followerMayRespond(q operation) bool {
	if r, ok := q.(*receive); ok && !s.r.machine.Settled(r.deadLetters) { // an earlier command of a long poll has moved some
		return false
	}

	switch req := q.base().req; req.(type) {
	case *wire.SendMessageRequest, *wire.SendMessageBatchRequest, *wire.ReceiveMessageRequest, *wire.DeleteMessageRequest,
		*wire.DeleteMessageBatchRequest, *wire.ChangeMessageVisibilityRequest, *wire.ChangeMessageVisibilityBatchRequest:
		return !s.isNearLimit(req.Resource().Name)
	}
	return false
}

// isNearLimit reports whether a queue has reached its size limit or a quota, or could with the pending commands. The leader admits sends
// and copies by its applied state, which must then include every acknowledged send and delete.
//
// It cannot foresee the dead letters and moves of the entries in flight. If those fill a queue, its admissions may lag behind a follower's
// responses until the leader has applied these entries. That is tolerable: a limit is approximate by the commands in progress anyway.
func (s *service) isNearLimit(queueName string) bool {
	size, _ := s.localSize(queueName)
	size.Bytes += uint64(s.proposer.bytes)
	if !size.IsFull() && s.r.cfg.Meter.AdmitSend(wire.Queue(queueName), size.Bytes) == nil {
		return false
	}
	s.r.probe(ProbeNoticeWithheld)
	return true
}

// The follower's part.

// receiveSyncNotice keeps a notice until its entry is applied. The leader has committed all but its latest entries, and has responded to
// their calls, so older notices are of no use to a follower that lags.
func (s *service) receiveSyncNotice(n syncNotice) {
	if n.boot != s.r.boot { // the ids are those of an earlier process
		return
	}

	if len(s.notices) == pipeline.MaxDepth {
		s.notices = slices.Delete(s.notices, 0, 1)
	}
	s.notices = append(s.notices, n)
}

// noticeContext marks the heartbeat with which a follower advances its own commit index. Its response is not sent.
var noticeContext = []byte("notice")

func isNoticeResponse(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgHeartbeatResp && bytes.Equal(m.GetContext(), noticeContext)
}

// commitNoticed commits the entries that both the leader and this follower have synced in the current term.
func (s *service) commitNoticed() {
	if len(s.notices) == 0 {
		return
	}

	status := s.r.raft.BasicStatus()
	s.notices = slices.DeleteFunc(s.notices, func(n syncNotice) bool {
		return n.term != status.GetTerm() || n.index <= s.r.applied.Index || s.r.isOutside()
	})
	if status.Lead == raft.None || s.r.rejoining {
		return
	}
	if s.r.divergence.Diverged() {
		s.r.probe(ProbeNoticeIgnoredDiverged)
		return
	}

	commit := status.GetCommit()
	for _, n := range s.notices {
		if n.index > commit && s.hasSynced(n) {
			commit = n.index
		}
	}
	if commit > status.GetCommit() {
		s.r.step(&raftpb.Message{
			Type: raftpb.MsgHeartbeat.Enum(), From: &status.Lead, To: &status.ID, Term: status.Term, Commit: &commit, Context: noticeContext,
		})
	}
}

// lastNoticed returns the latest entry that this follower will commit as soon as it has synced it, or 0.
func (s *service) lastNoticed() (index uint64) {
	for _, n := range s.notices {
		index = max(index, n.index)
	}
	return index
}

// hasSynced reports whether the durable log has a notice's entry. Its length is no proof: it may end with entries of an earlier leader.
func (s *service) hasSynced(n syncNotice) bool {
	term, err := s.r.log.Term(n.index)
	return err == nil && term == n.term
}

// noticedCalls returns the calls that a notice has named in the entry that is being applied. A rolled-back disk can give a term two
// leaders (see agreement_fork.go), so the proposer's boot must match too. A client could otherwise get the result of another's command.
func (s *service) noticedCalls(proposerBoot uint64) []noticedCall {
	for _, n := range s.notices {
		if n.index == s.r.applied.Index && n.term == s.r.applied.Term && n.leaderBoot == proposerBoot {
			return n.calls
		}
	}
	return nil
}

// awaitingCall returns the open call that this follower may complete with the result of a command, or nil. An abandoned call waits for the
// leader's response, so that only one of the two replicas releases its messages.
func (s *service) awaitingCall(noticed []noticedCall, at Position) *sentCall {
	i, found := slices.BinarySearchFunc(noticed, at.Sub, func(c noticedCall, sub uint32) int { return int(c.sub) - int(sub) })
	if !found {
		return nil
	}

	f := s.forwards.sent[noticed[i].id]
	if f == nil || !f.call.isOpen() || s.r.divergence.Diverged() {
		return nil
	}
	return f
}

// respondAsFollower completes a forwarded call with this replica's own result, unless the leader has more to do for it.
func (s *service) respondAsFollower(f *sentCall, res queue.Result, at Position) {
	if !isFinal(res) {
		return
	}

	// Without memory the call must take the leader's response, whose credit makes the leader stop taking messages for this node.
	c := f.call
	if bytes := flow.ResponseBytes(res.Response); bytes > 0 && s.r.cfg.Flow != nil {
		c.Memory = s.tryPool(hook.WithholdCredit, s.r.cfg.Flow.ResponseMemory(), c.Request.Resource().Name, bytes)
		if c.Memory == nil {
			s.r.probe(ProbeNoticeIgnoredMemory)
			return
		}
	}

	s.r.probe(ProbeFollowerResponded)
	s.forwards.take(f.id)
	c.respond(s, Result{Response: res.Response, At: at})
}

// isFinal reports whether the leader would respond with a result at once, and as it is.
func isFinal(res queue.Result) bool {
	switch response := res.Response.(type) {
	case *queue.Redirect:
		return false
	case *wire.ReceiveMessageResponse:
		// An empty long poll keeps waiting. Other receives may wait for cold messages, or for their dead letters to arrive.
		return len(response.Messages) > 0 && len(res.Unread) == 0 && res.Transferred == queue.OutboxPosition{}
	}
	return res.Err == nil
}
