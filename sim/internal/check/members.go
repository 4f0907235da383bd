package check

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Members follows the membership of each group, and checks what joins have acknowledged.
type Members struct {
	Applied [Groups]uint64       // the latest entry that an intact replica has applied
	Of      [Groups]node.Members // the members at that entry
	Removed []node.NodeID        // the node IDs whose removal the operator has seen complete

	env    *env
	claims []node.Claim // the claims under which learners were added
}

func checkMembers(env *env) *Members {
	m := &Members{env: env}

	env.on.Advanced.Subscribe(m.follow)
	env.on.Advanced.Subscribe(m.checkClaims)
	env.on.NodeRemoved.Subscribe(func(id node.NodeID) { m.Removed = append(m.Removed, id) })
	env.on.ChangeFinished.Subscribe(func(e event.Change) {
		if e.Kind == node.AddMember && e.Err == nil && e.By != "" {
			m.claims = append(m.claims, node.Claim{Node: e.Member.Node(), By: e.By})
		}
	})

	env.on.RolledBack.Subscribe(func(e event.Rollback) {
		m.Applied[e.Shard] = min(m.Applied[e.Shard], e.Kept)
		m.Of[e.Shard] = node.Members{}
		if e.Shard == 0 {
			m.claims = nil
		}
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

// checkClaims checks that shard 0 knows for whom it added a learner. Otherwise a new node that retries would get another ID.
func (m *Members) checkClaims(e event.Progress) {
	if e.Shard != 0 || e.Status.Failed != nil {
		return
	}
	for _, c := range m.claims {
		if known := &e.Status.Members; known.IsLearner(c.Node) && known.ID(c.Node).IsFirst() && !slices.Contains(known.Claims, c) {
			engine.Violate(model.NoSilentCorruption, "", "node %d lost the claim under which node %d was added to %v", e.Machine, c.Node,
				model.Shard(e.Shard))
		}
	}
}
