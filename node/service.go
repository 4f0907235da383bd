package node

import (
	"sqsd/node/queue"
	"sqsd/wire"
)

// service is the request layer on top of a replica's raft loop. It reads the applied state, and uses raft only to propose entries and to
// confirm leadership.
//
// On every replica, it tracks client calls and forwards them to the leader, where each local or forwarded request becomes an operation
// (call.go). The stage in which an operation waits owns the resources that it holds there: the proposer owns its slot in the next entry,
// a wait list owns its long poll, and so on.
type service struct {
	*Replica

	// State used on every replica.
	calls      callTable
	forwards   forwardTable
	notices    []syncNotice // from the leader, for entries that are not applied yet; in order of arrival
	credits    creditTable
	shardCalls shardCallTable
	encodeBuf  []byte // scratch space for a request or an entry

	// State used on the leader.
	awaitingReady []operation // operations that arrived before the leader was ready; empty once it is
	proposer      proposer
	confirmations confirmationTable
	polls         pollTable
	roomWaits     []*roomWait   // in order of arrival
	stalledLines  map[line]bool // as of the latest tick
	unread        unreadBatch
	held          []heldResponse
	publishes     publishTable
	transfers     transferTable
	offsets       map[uint32]wire.Time // by outbox; see queue.Timing
	splits        splitTable
	sessions      sessionTable
}

func (s *service) init(r *Replica) {
	s.Replica = r
	s.calls.init()
	s.forwards.sent = map[uint64]*sentCall{}
	s.credits.lent = map[creditID]*lease{}
	s.stalledLines = map[line]bool{}
	s.shardCalls.open = map[uint64]func(Result){}
	s.polls.lists = map[queue.ID]*waitList{}
	s.transfers = transferTable{}
	s.offsets = map[uint32]wire.Time{}
	s.splits = splitTable{}
	s.sessions.start(0)
}

// startLeadership starts accepting forwarded calls for the new term. They are queued until becomeReady.
func (s *service) startLeadership() { s.sessions.start(s.lead.term) }

// becomeReady serves the queued operations. The state must include every write that earlier leaders acknowledged.
func (s *service) becomeReady() {
	// Discard the change notifications from earlier terms: no receive is waiting on this replica yet.
	s.machine.Changed(func(queue.ID) {})

	queued := s.awaitingReady
	s.awaitingReady = nil
	for _, q := range queued {
		s.accept(q)
	}
}

// endLeadership declines all operations that were not proposed, so that they can be retried on the next leader. Proposed commands stay in
// flight until the log shows whether they were committed or overwritten.
func (s *service) endLeadership() {
	s.dropTransfers()
	s.sendHeldResponses()
	s.endRoomWaits()
	s.leaveReadWindow()

	all := append(s.takeWaiting(), s.dropSplit()...)
	all = append(all, s.confirmations.takeAll()...)
	all = append(all, s.polls.takeAll()...)
	all = append(all, s.awaitingReady...)
	s.awaitingReady = nil

	for _, q := range all {
		s.decline(q)
	}
}
