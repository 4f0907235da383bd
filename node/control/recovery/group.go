package recovery

import (
	"cmp"
	"slices"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// group is the survivors' replicas of one shard or of the control group, in order of preference. It is never empty.
type group []candidate

func (g group) id() topology.ShardID { return g[0].Shard }

// best returns the replica with the most up-to-date log, or the first of several. A diverged replica is the last resort.
func (g group) best() candidate {
	candidates := slices.DeleteFunc(slices.Clone(g), func(r candidate) bool { return r.Diverged || r.End == replica.LogEnd{} })
	if len(candidates) == 0 {
		candidates = g
	}
	return slices.MaxFunc(candidates, func(a, b candidate) int { return a.End.Compare(b.End) })
}

// isEmpty reports whether no replica with data has survived.
func (g group) isEmpty() bool { return g.best().End == replica.LogEnd{} }

// isLost reports whether the survivors have no leader and cannot elect one. Replicas may know different memberships, so each is asked
// whether it could win. Their logs are comparable only without a leader, because the nodes report at different times.
func (g group) isLost() bool {
	return !slices.ContainsFunc(g, func(r candidate) bool { return r.Leading || g.canWin(r) })
}

// canWin reports whether a replica is a voter, and a majority of the voters that it knows have survived and would vote for it.
func (g group) canWin(candidate candidate) bool {
	m := candidate.Members
	votes := 0
	for _, r := range g {
		mayVote := !r.Members.IsEmpty() && !r.Forked
		if mayVote && m.IsVoter(r.node()) && m.Has(r.Member) && r.End.Compare(candidate.End) <= 0 {
			votes++
		}
	}
	return !candidate.Removed && !candidate.Diverged && m.IsVoter(candidate.node()) && votes >= topology.Quorum(len(m.Voters))
}

// latestMembers returns the latest member ID of every node that any replica knows, in order.
func (g group) latestMembers() []topology.MemberID {
	var all []topology.MemberID
	for _, r := range g {
		all = append(append(all, r.Member), r.Members.Removed...)
		for _, id := range slices.Concat(r.Members.Voters, r.Members.Learners) {
			all = append(all, r.Members.ID(id))
		}
	}

	slices.Sort(all)
	all = slices.Compact(all)
	return slices.DeleteFunc(slices.Clone(all), func(id topology.MemberID) bool {
		return slices.ContainsFunc(all, func(later topology.MemberID) bool { return later > id && later.Node() == id.Node() })
	})
}

// nextTerm returns a term for a recovery. The lost nodes may have reached terms that no survivor has seen, so the term jumps with each
// fenced node.
func (g group) nextTerm(fenced int) uint64 {
	latest := slices.MaxFunc(g, func(a, b candidate) int { return cmp.Compare(a.Term, b.Term) }).Term
	return max(latest+1, uint64(fenced)*termsPerEpoch)
}

// FencedBefore returns how many nodes had been fenced at the latest recovery before a shard's term, or 0 if there was none.
func FencedBefore(term uint64) int { return int(term / termsPerEpoch) }

const termsPerEpoch = 1_000_000_000
