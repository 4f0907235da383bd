package check

import (
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// hardState is the term and the vote that a member has disclosed in its responses. Raft responds only once both are on stable storage,
// so a crash must not change them.
type hardState struct {
	member topology.MemberID
	term   uint64
	vote   topology.MemberID // 0 if it has not voted in that term
}

func checkHardState(env *env) {
	states := byReplica[hardState]{}
	env.on.Wiped.Subscribe(states.resetMachine)
	env.on.ReplicaOpened.Subscribe(func(e event.Progress) {
		if s := states.of(e.Replica).as(e.Status.Member); e.Status.Term < s.term && !env.HasLostData(e.Machine) {
			engine.Violate(model.Durable, "",
				"node %d started in term %d of %v, but had already responded in term %d: the term was not on stable storage", e.Machine,
				e.Status.Term, model.Shard(e.Shard), s.term)
		}
	})
	env.on.RaftSent.Subscribe(func(m event.RaftMessage) {
		if !env.HasLostData(m.Machine) {
			states.of(m.Replica).as(m.From).check(m)
		}
	})
}

// as resets the state if the node has returned to the group as a later member.
func (s *hardState) as(id topology.MemberID) *hardState {
	if id > s.member {
		*s = hardState{member: id}
	}
	return s
}

func (s *hardState) check(m event.RaftMessage) {
	switch {
	case m.Kind != raftpb.MsgVoteResp && m.Kind != raftpb.MsgAppResp:
		return
	case m.Term < s.term:
		engine.Violate(model.Durable, "",
			"node %d responded in term %d of %v, but had already responded in term %d: the term was not on stable storage", m.Machine,
			m.Term, model.Shard(m.Shard), s.term)
	case m.Term > s.term:
		s.term = m.Term
		s.vote = 0
	}

	if m.Kind == raftpb.MsgAppResp || m.Reject {
		return
	}
	if s.vote != 0 && s.vote != m.To {
		engine.Violate(model.Durable, "",
			"node %d voted for node %d in term %d of %v, but had already voted for node %d: the vote was not on stable storage", m.Machine,
			m.To.Node(), s.term, model.Shard(m.Shard), s.vote.Node())
	}
	s.vote = m.To
}
