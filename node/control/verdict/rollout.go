package verdict

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// A rollout stops the next node as soon as this one is ready. The node therefore holds it while its own catch-up, or the replacement
// of a replica, could make [WhyNeeded] object. Other faults must not hold it: the same signal keeps the node out of its load balancer.

// spaceLimit is how long a lack of disk space may be a catch-up's own doing. Deleted data returns its space within about a minute.
const spaceLimit = 2 * time.Minute

// Start is the state of a node that has not been ready since its start.
type Start struct {
	Former   []topology.NodeID // the IDs that its address has had with other data
	Leaving  bool              // in order to rejoin with an empty data directory
	Space    replica.Space
	HadSpace bool // its disk has not always been full
}

// Hold is why a rollout must wait. The zero value lets it continue.
type Hold struct {
	Reason string
	// Active is false if nothing can progress until other nodes start.
	Active bool
	// Limit is how long a hold may last that might never end. It is 0 if the hold ends only with its cause.
	Limit time.Duration
}

// Rollout decides whether a rollout may stop the next node. The view must be detailed.
func Rollout(v *survey.View, s Start) Hold {
	if s.Leaving { // which may need an absent peer
		active := len(v.Absent(v.Expected())) == 0 || hasSilentPeer(v)
		return Hold{"it is leaving the cluster to rejoin with an empty data directory", active, 0}
	}

	h := holdForReplicas(v, s.Space)
	if s.Space == replica.SpaceFull { // it stores no entries, and the rollout may be what brings larger disks
		h.Limit = spaceLimit
		if !s.HadSpace {
			h = Hold{}
		}
	}

	if former := holdForFormerID(v, s.Former); former.Reason != "" && (h.Reason == "" || h.Limit > 0) {
		return former
	}
	return h
}

// holdForReplicas waits for this node's replicas, and then for those of its peers.
func holdForReplicas(v *survey.View, space replica.Space) Hold {
	if !v.IsVerified(v.Self) {
		return Hold{"its replicas have not responded", true, 0}
	}

	groups := awaiting(v, v.Self)
	if len(groups) == 0 {
		return holdForPeer(v)
	}

	shown := groups[max(0, slices.IndexFunc(groups, func(g *survey.Group) bool { return g.Progress(v.Self) != "" }))]
	h := Hold{Reason: shown.Shard.Name() + shown.Progress(v.Self)}
	if len(groups) > 1 {
		h.Reason += fmt.Sprintf(" and %d more", len(groups)-1)
	}

	h.Active = hasSilentPeer(v) || slices.ContainsFunc(groups, func(g *survey.Group) bool { return g.Leader != 0 })
	switch cold := isColdStart(v); {
	case cold && !hasSilentPeer(v):
		return Hold{}
	case cold && topology.HasQuorum(v.Expected(), v.Responds): // the silent peer may be serving, but no rollout restarts a majority
		h.Limit = survey.Timeout
	case space != replica.SpaceOK && !slices.ContainsFunc(groups, func(g *survey.Group) bool { return g.Members().IsMember(v.Self) }):
		h.Limit = spaceLimit // the copy may never begin
	}
	return h
}

// isColdStart reports whether every responder has just started and is behind in some group. If they all waited, a load balancer would have
// no node for the healthy shards.
func isColdStart(v *survey.View) bool {
	canServe := func(id topology.NodeID) bool { return !v.Reports[id].Starting || len(awaiting(v, id)) == 0 }
	return len(v.Responders) > 1 && !slices.ContainsFunc(v.Responders, canServe)
}

// holdForPeer waits while a peer replaces its replica, and another voter is not safe to stop. That voter must be ready, so that a load
// balancer keeps a node.
func holdForPeer(v *survey.View) (h Hold) {
	for _, g := range v.Groups {
		isNeeded := func(id topology.NodeID) bool {
			return id != v.Self && v.Responds(id) && !v.Reports[id].Starting && !v.Reports[id].Stopping && WhyNeeded(v, g, id) != ""
		}
		if !v.Responds(g.Leader) || !g.Members().IsVoter(v.Self) || !slices.ContainsFunc(g.Voters, isNeeded) {
			continue
		}

		for _, id := range v.Responders {
			if g.Members().IsVoter(id) || !isReplacing(v, g, id) || !v.Registry.Node(id).Replicated || !v.AreConnected(g.Leader, id) {
				continue
			}

			h = Hold{fmt.Sprintf("%s waits for the copy to node %d%s", g.Shard.Name(), id, g.Progress(id)), true, 0}
			// A starting peer limits its own wait for disk space.
			r := v.Reports[id]
			isCopying := g.Members().IsLearner(id) && !r.LowDisk && !r.Crowded
			if g.IsLed() && (r.Starting || isCopying) {
				return h
			}
			h.Limit = spaceLimit
		}
	}
	return h
}

// holdForFormerID waits while a former ID of this node votes. That ID enlarges the quorum, so the next disk replacement could lose the
// quorum permanently.
func holdForFormerID(v *survey.View, former []topology.NodeID) Hold {
	for _, g := range v.Groups {
		for _, id := range former {
			if g.Members().IsVoter(id) && v.Succeeds(v.Self, id) && !v.IsLost(g.ShardView) && !v.IsLost(v.Home().ShardView) {
				return Hold{fmt.Sprintf("%s waits for the removal of this node's former ID %d", g.Shard.Name(), id), true, 0}
			}
		}
	}
	return Hold{}
}

// awaiting returns the groups that cannot count on a responder yet, but will without an operator's help.
func awaiting(v *survey.View, id topology.NodeID) []*survey.Group {
	return slices.DeleteFunc(slices.Clone(v.Groups), func(g *survey.Group) bool { return !awaits(v, g, id) })
}

func awaits(v *survey.View, g *survey.Group, id topology.NodeID) bool {
	switch leader := g.Replicas[id].Leader; {
	case !g.Members().IsVoter(id):
		mayBeVoter := !g.IsLed() && hasSilentPeer(v)
		return mayBeVoter || isReplacing(v, g, id)
	case g.IsLed():
		return !g.IsCaughtUp(id)
	case leader == 0:
		return g.HasQuorum()
	default:
		return leader != id // a new leader has the whole log, even if its quorum is still catching up
	}
}

// hasSilentPeer reports whether a connected, active peer has not reported its replicas in time.
func hasSilentPeer(v *survey.View) bool {
	return slices.ContainsFunc(v.Reached, func(id topology.NodeID) bool { return v.Registry.Is(id, controller.Active) && !v.IsVerified(id) })
}

// IsOutage reports whether no shard has a quorum.
func IsOutage(v *survey.View) bool {
	return !slices.ContainsFunc(v.Shards, (*survey.Group).IsAvailable)
}

// isReplacing reports whether a group lacks a voter until a responder's replica is copied: the node is its learner, is new, or has dropped
// its replica to make space for a snapshot.
func isReplacing(v *survey.View, g *survey.Group, id topology.NodeID) bool {
	// A copy that lacks a quorum must not keep the node from serving other shards. In an outage there are none.
	lacksQuorumWhileOthersServe := (!g.IsAvailable() || !v.Home().IsAvailable()) && !IsOutage(v)
	if !v.Registry.Is(id, controller.Active) || lacksQuorumWhileOthersServe {
		return false
	}

	if g.Members().IsLearner(id) {
		return len(survey.Filter(g.Voters, v.Responds)) < g.Wanted()
	}

	isOther := func(member topology.NodeID) bool { return !v.Succeeds(id, member) }
	return (!v.Registry.Node(id).Replicated || g.Members().WasRemoved(id)) && len(survey.Filter(g.Voters, isOther)) < g.Wanted() &&
		!slices.ContainsFunc(v.Absent(g.Learners), isOther)
}
