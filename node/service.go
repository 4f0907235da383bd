package node

import (
	"sqsd/node/queue"
	"sqsd/wire"
)

// service carries out what is asked of a shard. It stands on the replica: it reads its state, and asks raft for two things, an entry in
// the log and the confirmation that this replica still leads.
//
// At every node it has the calls of clients (call.go). It passes them to the leader (forward.go), wherever that is. There a request of any
// origin becomes an operation (operation.go), and whatever the operation holds on its way belongs to where it is: its place in the next
// entry to the proposer, a wait for messages to a wait list, and so on.
type service struct {
	*Replica

	// Of clients' calls, at every node.
	calls      callTable
	forwards   forwardTable
	shardCalls shardCallTable
	encoding   []byte // memory in which calls are encoded

	// At the leader.
	early         []operation // that came before it was ready
	proposer      proposer
	confirmations confirmationTable
	polls         pollTable
	held          []heldResponse
	publishes     publishTable
	transfers     transferTable
	splits        splitTable
	sessions      sessionTable
}

func (s *service) init(r *Replica) {
	s.Replica = r
	s.calls.init()
	s.forwards.sent = map[uint64]*sentCall{}
	s.shardCalls.open = map[uint64]func(Result){}
	s.polls.lists = map[queue.ID]*waitList{}
	s.transfers = transferTable{}
	s.splits = splitTable{}
	s.sessions.start(0)
}

// startLeadership begins to take requests. They wait until the leader is ready.
func (s *service) startLeadership() { s.sessions.start(s.lead.term) }

// becomeReady begins to serve: the state has everything that earlier leaders acknowledged.
func (s *service) becomeReady() {
	// No receive has waited here for messages that became visible under earlier leaders.
	s.machine.Changed(func(queue.ID) {})
	early := s.early
	s.early = nil
	for _, q := range early {
		s.accept(q)
	}
}

// endLeadership gives back everything that was not proposed: it can go to the next leader. For what was proposed the log will show
// whether it is applied or lost.
func (s *service) endLeadership() {
	s.dropTransfers()
	s.sendHeldResponses()
	all := append(s.takeWaiting(), s.dropSplit()...)
	all = append(all, s.confirmations.takeAll()...)
	all = append(all, s.polls.takeAll()...)
	all = append(all, s.early...)
	s.early = nil
	for _, q := range all {
		s.giveBack(q)
	}
}

func unavailable(why string) Result {
	return Result{Err: wire.Errorf(wire.ServiceUnavailable, "The service is not available: %s.", why)}
}
