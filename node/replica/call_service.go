package replica

import (
	"sqsd/node/queue"
	"sqsd/node/replica/internal/credit"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/replica/internal/polls"
	"sqsd/node/replica/internal/sessions"
	"sqsd/wire"
)

// service is the request layer on top of a replica's raft loop. It reads the applied state, and uses raft only to propose entries and to
// confirm leadership.
//
// On every replica, it tracks client calls and forwards them to the leader, where each local or forwarded request becomes an operation
// (call.go). The stage in which an operation waits owns the resources that it holds there: the proposer owns its slot in the next entry,
// a wait list owns its long poll, and so on.
type service struct {
	// r is the raft loop below this layer.
	r *Replica

	// State used on every replica.

	// calls has every call that was started and has not completed. Each leaves it exactly once, just before its Done is called.
	calls callTable
	// forwards has the calls that await the response of a leader on another node.
	forwards forwardTable
	// notices are the leader's sync notices for entries that this follower may commit by itself, in order of arrival. There are at most
	// pipeline.MaxDepth. commitNoticed removes those that are applied or from another term, and all once the node has left the shard.
	notices []syncNotice
	// credits tracks the forwarded responses that are still charged to a leader's response window, at both ends.
	credits credit.Ledger
	// shardCalls has the calls to other shards that await a response.
	shardCalls shardCallTable
	// encodeBuf is scratch space for a request or an entry. Nothing may keep a reference to it.
	encodeBuf []byte

	// The places where the leader's operations wait. An operation is in at most one of them. When the leadership ends, endLeadership
	// declines those that have had no effect, and sends the held responses. Proposed commands stay until their outcome is known.

	// awaitingReady has the operations that arrived before the leader was ready, in order of arrival.
	//
	// Invariant: it is empty if lead.ready.
	awaitingReady []operation
	// proposer has the commands that wait for a log entry, or for its commit.
	proposer proposer
	// confirmations has the operations that wait for a quorum to confirm the leadership.
	confirmations confirmationTable
	// polls has the long polls that wait for messages.
	polls polls.Table[*receive]
	// windowWaits has the operations that wait for capacity in a flow-control window, in order of arrival. A wait that has ended stays in the
	// list until the next tick.
	windowWaits []*windowWait
	// stalledLines has the queues and windows in which an operation had waited for a whole tick, as of the latest tick. Receives that
	// wait there reserve no messages.
	stalledLines map[line]bool
	// unread has the receives of the current entry whose messages must still be read from the disk. It is empty between entries.
	unread unreadBatch
	// reading counts the batches of earlier entries that have yet to respond.
	reading int
	// held has the responses to receives whose dead letters have yet to arrive in another shard.
	held []heldResponse
	// publishes has the responses to Publish calls whose copies have yet to arrive.
	publishes publishTable
	// splits has the progress of a shard split, and the operations that wait for it. It is reset when the leadership ends.
	splits splitTable

	// Other state of the leader.

	// transfers has the batch in flight of each outbox.
	//
	// Invariant: it is empty unless lead.ready.
	transfers transferTable
	// offsets estimates, for each outbox with copies, how far the target's queue time is ahead of this shard's; see queue.Timing.
	offsets map[uint32]wire.Time
	// dueWork sizes the steps of expiry and move tasks.
	dueWork dueWork
	// pacer decides when an entry may follow those in flight.
	pacer pipeline.Pacer
	// evictions paces the eviction of kept messages.
	evictions evictionTimes
	// sessions detects duplicates of forwarded calls. It outlasts the leadership, because a duplicate may arrive in a later term.
	sessions sessions.Table[operation]
}

func (s *service) init(r *Replica) {
	*s = service{
		r: r, forwards: forwardTable{sent: map[uint64]*sentCall{}}, shardCalls: shardCallTable{open: map[uint64]func(Result){}},
		stalledLines: map[line]bool{}, transfers: transferTable{}, offsets: map[uint32]wire.Time{},
	}
	s.calls.init()
	s.sessions.Start(0)
}

// startLeadership starts accepting forwarded calls for the new term. They are queued until becomeReady.
func (s *service) startLeadership() {
	s.sessions.Start(s.r.lead.term)
	s.measureRoundTrip()
}

// becomeReady serves the queued operations. The state must include every write that earlier leaders acknowledged.
func (s *service) becomeReady() {
	// Discard the change notifications from earlier terms: no receive is waiting on this replica yet.
	s.r.machine.Changed(func(queue.ID) {})

	queued := s.awaitingReady
	s.awaitingReady = nil
	for _, q := range queued {
		s.accept(q)
	}
	s.retryParked() // they may have waited for the format
}

// endLeadership declines all operations that were not proposed, so that they can be retried on the next leader. Proposed commands stay in
// flight until the log shows whether they were committed or overwritten.
func (s *service) endLeadership() {
	s.dropTransfers()
	s.sendHeldResponses()
	s.endWindowWaits()
	s.leaveWindows()

	all := append(s.takeWaiting(), s.dropSplit()...)
	all = append(all, s.confirmations.takeAll()...)
	for _, p := range s.polls.TakeAll() {
		all = append(all, p.Receive)
	}
	all = append(all, s.awaitingReady...)
	s.awaitingReady = nil

	for _, q := range all {
		s.decline(q)
	}
}
