package check

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// commitIndex checks the commit indexes that the replicas of a group send each other. The receiver applies the entries, so they must be
// committed: a replica has applied them already, or a quorum has acknowledged them to the leader of one term.
type commitIndex struct {
	verified uint64         // the highest index that is known to be committed
	terms    []matchIndexes // in ascending order
}

// matchIndexes are the last entries that the nodes have acknowledged to the leader of a term.
type matchIndexes struct {
	term  uint64
	match []uint64 // by machine
}

func checkCommitIndex(env *env, log *Log, members *Members) {
	var groups [Groups]commitIndex
	env.on.RaftSent.Subscribe(func(m event.RaftMessage) {
		c := &groups[m.Shard]
		if m.Kind == raftpb.MsgAppResp && !m.Reject {
			match := &c.matchIn(m.Term, env.Machines)[m.Machine-1]
			*match = max(*match, m.Index)
		}
		if m.Commit <= max(c.verified, 1) { // a log starts after entry 1
			return
		}
		if m.Commit >= uint64(len(log.Terms[m.Shard])) {
			// A change takes effect when it is applied, so the previous voters may have committed the entries behind it in this same step.
			voters := env.Voters(m.Replica)
			if before := members.Of[m.Shard].Voters; len(before) == len(voters)-1 && len(before) > 0 {
				voters = before
			}
			if !c.hasQuorum(m.Commit, Quorum(len(voters))) {
				engine.Violate(model.Durable, "",
					"node %d told node %d that entry %d of %v is committed, but no node has applied it and no quorum of %v has acknowledged it",
					m.Machine, m.To, m.Commit, model.Shard(m.Shard), voters)
			}
		}
		c.verified = m.Commit
	})
}

func (c *commitIndex) matchIn(term uint64, nodes int) []uint64 {
	i, known := slices.BinarySearchFunc(c.terms, term, func(h matchIndexes, term uint64) int { return cmp.Compare(h.term, term) })
	if !known {
		c.terms = slices.Insert(c.terms, i, matchIndexes{term, make([]uint64, nodes)})
	}
	return c.terms[i].match
}

// hasQuorum reports whether a quorum has had an entry in one term. The leader sends no acknowledgement, so it always counts.
func (c *commitIndex) hasQuorum(index uint64, quorum int) bool {
	return quorum == 1 || slices.ContainsFunc(c.terms, func(h matchIndexes) bool {
		has := 1
		for _, last := range h.match {
			if last >= index {
				has++
			}
		}
		return has >= quorum
	})
}
