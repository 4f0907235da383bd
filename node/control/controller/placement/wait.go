package placement

import (
	"slices"
	"time"

	"sqsd/node/topology"
)

// Wait says what the repair of a shard waits for.
type Wait struct {
	For  Obstacle
	Node topology.NodeID // the target of a Copy, or the node in its GracePeriod
	Left time.Duration   // of a GracePeriod
}

// Obstacle is what delays a repair.
type Obstacle uint8

// The obstacles. Zones are never one: a repair uses a zone twice if it has to.
const (
	Nothing     Obstacle = iota // the shard needs no repair
	Quorum                      // it has no leader, or too few live voters
	Copy                        // a learner is catching up
	Turn                        // [Cluster.Next] has a change for it, possibly after those of other shards
	SpareNode                   // no node can take another replica
	GracePeriod                 // a member has been unreachable for less than ReplaceAfter
)

// Waits returns what the repair of each shard waits for.
func (c Cluster) Waits() []Wait {
	v := newView(c)
	all := make([]Wait, len(c.Shards))
	for i, s := range v.Shards {
		all[i] = v.wait(s)
	}
	return all
}

func (v *view) wait(s Shard) Wait {
	if !v.canChange(s) {
		return Wait{For: Quorum}
	}
	if learners := slices.DeleteFunc(v.all(s.Learners), func(m *member) bool { return !m.live() }); len(learners) > 0 {
		return Wait{For: Copy, Node: slices.MinFunc(learners, func(a, b *member) int { return before(!a.LowDisk, !b.LowDisk) }).ID}
	}
	if _, found := v.repair(s); found {
		return Wait{For: Turn}
	}

	members := v.all(slices.Concat(s.Voters, s.Learners))
	if v.live(s.Voters) < min(v.Replicas, v.stay) && v.newcomer(members, s) == nil {
		return Wait{For: SpareNode}
	}
	for _, m := range slices.SortedFunc(slices.Values(members), v.worse(members, s)) {
		if !m.live() && v.holds(m) {
			return Wait{GracePeriod, m.ID, v.ReplaceAfter - m.Unreachable}
		}
	}
	return Wait{}
}
