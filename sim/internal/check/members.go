package check

import (
	"slices"

	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// Members follows the membership of each group.
type Members struct {
	Applied [Groups]uint64           // the latest entry that an intact replica has applied
	Of      [Groups]topology.Members // the members at that entry
	Removed []topology.NodeID        // the node IDs whose removal the operator has seen complete

	env *env
}

func checkMembers(env *env) *Members {
	m := &Members{env: env}

	env.on.Advanced.Subscribe(m.follow)
	env.on.NodeRemoved.Subscribe(func(id topology.NodeID) { m.Removed = append(m.Removed, id) })

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		m.Applied[e.Shard] = min(m.Applied[e.Shard], e.Kept)
		m.Of[e.Shard] = topology.Members{}
	})
	return m
}

func (m *Members) follow(e event.Progress) {
	s := e.Status
	if s.Applied <= m.Applied[e.Shard] || s.Failed != nil || m.env.HasLostData(e.Machine) || m.env.HasForked(e.Replica) {
		return
	}

	before := m.Of[e.Shard]
	m.Applied[e.Shard] = s.Applied
	m.Of[e.Shard] = s.Members
	if !slices.Equal(before.Voters, s.Members.Voters) || !slices.Equal(before.Learners, s.Members.Learners) {
		m.env.on.MembersChanged.Publish(event.Members{Shard: e.Shard, Before: before, After: s.Members})
	}
	m.env.on.GroupAdvanced.Publish(e)
}
