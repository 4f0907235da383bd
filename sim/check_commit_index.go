package sim

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// commitIndex is what replicas have told each other of the log of a shard. A node that is told that an entry is committed applies
// it. So it must be true: a replica has applied it already, or a majority has told the leader of one term that it has the entry.
type commitIndex struct {
	upTo  uint64 // the highest that was found true
	terms []matchIndexes
}

// matchIndexes are the last entries that the nodes have acknowledged to the leader of a term.
type matchIndexes struct {
	term  uint64
	match []uint64 // by number
}

// checkCommitIndex checks the commit index in a message.
func (n *network) checkCommitIndex(from node.NodeID, shard node.ShardID, m raftHeader) {
	c := &n.commitIndexes[shard]
	if m.kind == raftpb.MsgAppResp && !m.reject {
		has := c.matchIn(m.term, len(n.Links))
		has[from-1] = max(has[from-1], m.index)
	}
	said := m.commit
	if said <= max(c.upTo, 1) { // a shard begins behind entry 1
		return
	}
	if said >= uint64(len(n.world.observer.entries[shard])) {
		voters := n.world.processes[from-1].status(int(shard)).Members.Voters
		if !c.hasQuorum(said, len(voters)/2+1) {
			engine.Violate(model.Durable, "",
				"node %d told node %d that entry %d of %v is committed, but no node has applied it and no quorum of %v has acknowledged it",
				from, m.to, said, model.Shard(shard), voters)
		}
	}
	c.upTo = said
}

func (c *commitIndex) matchIn(term uint64, nodes int) []uint64 {
	i, known := slices.BinarySearchFunc(c.terms, term, func(h matchIndexes, term uint64) int { return cmp.Compare(h.term, term) })
	if !known {
		c.terms = slices.Insert(c.terms, i, matchIndexes{term, make([]uint64, nodes)})
	}
	return c.terms[i].match
}

// hasQuorum says whether a majority has had an entry in one term. The leader tells nobody that it has it, so it always counts.
func (c *commitIndex) hasQuorum(index uint64, majority int) bool {
	return majority == 1 || slices.ContainsFunc(c.terms, func(h matchIndexes) bool {
		has := 1
		for _, last := range h.match {
			if last >= index {
				has++
			}
		}
		return has >= majority
	})
}
