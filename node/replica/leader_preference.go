package replica

import (
	"cmp"
	"slices"

	"sqsd/node/topology"
)

// Each shard prefers one voter as its leader. The choice depends only on what all nodes agree on: the shard's voters, the node
// registry and the cluster's settings.

// PreferredLeader returns the voter that should lead a shard; voters must be sorted, or come from [VotersInZone]. Consecutive shards prefer
// different voters, which spreads leaders across the nodes.
func PreferredLeader(shard topology.ShardID, voters []topology.NodeID) topology.NodeID {
	return voters[int(shard)%len(voters)]
}

func (r *Replica) preferred() topology.NodeID { return PreferredLeader(r.cfg.Shard, r.votersInZone()) }

// VotersInZone returns the voters that are in a leader zone, or all voters if there is none. The caller must not modify the result.
//
// The order spreads the leaders even if shards have different voters. It is by zone, because an order by ID could give one zone every turn.
// The order shifts after each cycle (a, b, b, a, a, b), because consecutive shards also alternate between the nodes of a zone.
func VotersInZone(shard topology.ShardID, voters []topology.NodeID, leaderZoneOf func(topology.NodeID) string) []topology.NodeID {
	var inZone []topology.NodeID
	for _, id := range voters {
		if leaderZoneOf(id) != "" {
			inZone = append(inZone, id)
		}
	}
	if len(inZone) == 0 {
		return voters
	}

	slices.SortStableFunc(inZone, func(a, b topology.NodeID) int { return cmp.Compare(leaderZoneOf(a), leaderZoneOf(b)) })
	cycle := shard / topology.ShardID(len(inZone))
	return rotated(cycle, inZone)
}

func (r *Replica) votersInZone() []topology.NodeID {
	if r.cfg.LeaderZoneOf == nil {
		return r.members.Voters
	}
	return VotersInZone(r.cfg.Shard, r.members.Voters, r.cfg.LeaderZoneOf)
}

// electionTurn returns how many voters campaign before a node, not counting the exited one. The preferred leader is first, and the voters
// outside the leader zones are last.
func (r *Replica) electionTurn(of, exited topology.NodeID) int {
	inZone := r.votersInZone()
	others := slices.DeleteFunc(slices.Clone(r.members.Voters), func(id topology.NodeID) bool { return slices.Contains(inZone, id) })
	order := slices.Concat(rotated(r.cfg.Shard, inZone), rotated(r.cfg.Shard, others))
	return slices.Index(slices.DeleteFunc(order, func(id topology.NodeID) bool { return id == exited }), of)
}

// rotated returns some voters in a shard's order of preference.
func rotated(shard topology.ShardID, voters []topology.NodeID) []topology.NodeID {
	first := int(shard) % max(1, len(voters))
	return slices.Concat(voters[first:], voters[:first])
}
