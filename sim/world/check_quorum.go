package world

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// quorumCheck checks on the simulated disks that a quorum has synced each entry of a group before the first replica applies it.
//
// Blind spots: the check takes the voters from the replica that applies an entry, and cannot tell in which term a disk received the entry.
type quorumCheck struct {
	applied uint64           // the latest entry that any replica has applied
	members topology.Members // as of its predecessor

	// A change takes effect when the leader applies it, so the former voters may commit the entries that exist until then.
	former     topology.Members
	lastFormer uint64 // the last of those entries; 0 while a leader has not applied the change

	// A recovery commits one replica's log without a quorum, and then two entries under the lost members. checkRecovery judges that.
	survivor      topology.NodeID
	lastRecovered uint64
}

func checkQuorums(w *World) {
	var groups [groupIDs]quorumCheck
	w.on.Applying.Subscribe(func(e event.Entry) { groups[e.Shard].check(w, e) })
	w.on.Advanced.Subscribe(func(e event.Progress) { groups[e.Shard].followLeader(w, e) })
	w.on.Recovering.Subscribe(func(e event.Replica) {
		groups[e.Shard].survivor = e.Machine
		groups[e.Shard].lastRecovered = w.machine(e.Machine).durableLog(e.Shard).Last() + 2
	})
	w.on.RolledBack.Subscribe(func(e event.Rollback) { groups[e.Shard].applied = min(groups[e.Shard].applied, e.Kept) })
}

func (c *quorumCheck) check(w *World, e event.Entry) {
	replica := w.machine(e.Machine).member(int(e.Shard)).replica // nil in tests that publish events by hand
	if e.Index <= c.applied || replica == nil {
		return
	}

	members := replica.BasicStatus().Members
	if !slices.Equal(members.Voters, c.members.Voters) {
		c.former = c.members
		c.lastFormer = 0
	}
	c.applied = e.Index
	c.members = members

	if e.Machine == c.survivor && e.Index <= c.lastRecovered {
		return
	}

	formerMayCommit := c.lastFormer == 0 || e.Index <= c.lastFormer
	if !w.quorumHasSynced(members, e) && !(formerMayCommit && w.quorumHasSynced(c.former, e)) {
		engine.Violate(model.Durable, "", "node %d applies entry %d of %v, but no quorum of %v has synced it", e.Machine, e.Index,
			model.Shard(e.Shard), members.Voters)
	}
}

func (c *quorumCheck) followLeader(w *World, e event.Progress) {
	switch s := e.Status; {
	case s.Leader != s.Member.Node():
	case !slices.Equal(s.Members.Voters, c.members.Voters): // such as a successor that was elected before it had applied the change
		c.lastFormer = 0
	case c.lastFormer == 0:
		c.lastFormer = w.lastEntry(int(e.Shard))
	}
}

// lastEntry returns the highest index in the logs of a group's running replicas.
func (w *World) lastEntry(group int) uint64 {
	return lists.Max(w.processes, func(p *process) uint64 { return p.status(group).Last })
}

// quorumHasSynced counts a voter whose log has been truncated behind the entry, lost or damaged as if it had the entry.
func (w *World) quorumHasSynced(members topology.Members, e event.Entry) bool {
	missing := check.Quorum(len(members.Voters))
	for _, id := range members.Voters {
		if missing > 0 && !w.lacksEntry(e.Shard, members.ID(id), e.Index, e.Term) {
			missing--
		}
	}
	return missing == 0
}
