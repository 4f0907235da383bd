package verdict

import (
	"errors"
	"fmt"
	"slices"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// The reasons for not serving are a stable interface. docs/deploy/haproxy.cfg matches "this node" to detect a node that still completes
// its requests in progress.
var (
	ErrStopping    = errors.New("this node is about to stop")
	errRemoved     = errors.New("this node was removed from the cluster")
	errNew         = errors.New("this node is new, and some shards lack a replica")
	errNoLeader    = errors.New("some shards have no leader")
	errOldFormat   = errors.New("some shards wait for the upgrade of their data format")
	errUnreachable = errors.New("too few of the other nodes can be reached")

	ErrForwardsOnly = fmt.Errorf("%w: this node can only forward requests", errNoLeader)
	errJustStarted  = fmt.Errorf("%w: this node has just started", errNoLeader)
	errPartitioned  = fmt.Errorf("%w: a peer reaches more than this node", errUnreachable)
)

// Node is the current state of the node that has the view.
type Node struct {
	Groups        []replica.Status // its replicas, including that of the control group
	WasReady      bool             // since its start
	Stopping      bool
	Left, Joining bool
	Informed      bool  // it has a peer's node registry, or needs none
	MayBeAhead    bool  // it runs a newer release than the majority of the nodes, as far as it knows
	Partitioned   bool  // IsOutreached has held for several surveys
	Tied          bool  // a new cluster waits for a majority of the settings, and so does the first upgrade of its shards
	Unconfirmed   error // why it lacks the cluster's settings or time
}

// Serve returns why clients should use another node, or nil. A last resort serves only because no peer does. Its peers must not count on
// it, so that all such nodes stay in the load balancer.
//
// A shard without a quorum is unavailable through every node, so it is no reason: if it were, a load balancer would drop all nodes, and
// with them the healthy shards.
func Serve(v *survey.View, n Node) (isLastResort bool, reason error) {
	shards, _ := host.SplitControl(n.Groups)
	members := 0
	led := false
	for _, s := range shards {
		if host.IsMember(s) {
			// A load balancer whose checks happen to hit two leadership transfers would otherwise abort the node's requests.
			members++
			led = led || s.Leader != 0 || s.AwaitsSuccessor
		}
	}

	majority := v.ReachesMajority()
	isElecting := func(s replica.Status) bool {
		return host.IsMember(s) && s.Leader == 0 && !v.IsLost(controller.ShardViewOf(s, 0, v.Self))
	}

	awaitsUpgrade := func(s replica.Status) bool { return s.AwaitsUpgrade && !n.Tied }

	reason = n.Unconfirmed
	switch {
	case n.Stopping:
		return false, ErrStopping
	case n.Left:
		return false, errRemoved
	case n.Joining:
		return false, errNew
	case !n.WasReady && slices.ContainsFunc(n.Groups, isElecting):
		reason = errJustStarted
	case !n.WasReady && slices.ContainsFunc(n.Groups, awaitsUpgrade): // later, only the new shard of a split can wait
		reason = errOldFormat
	case n.Partitioned:
		reason = errPartitioned
	case !n.Informed && !n.WasReady, members == 0 && !majority: // a node that has served alone stays ready when another joins
		reason = errUnreachable
	case members == 0 && n.MayBeAhead: // without a replica, it knows no shard's format
		reason = errOldFormat
	}

	canForward := members > 0 && members < len(shards)
	if !majority {
		canForward = ReachesLeader(v, shards)
	}

	forwardsOnly := !led && canForward
	switch {
	case forwardsOnly && reason == nil && NeedsLastResort(v):
		return true, nil
	case forwardsOnly:
		return false, ErrForwardsOnly
	case members > 0 && !led:
		return false, errNoLeader
	}
	return false, reason
}

// anyPeer reports whether the report of another node satisfies a condition.
func anyPeer(v *survey.View, is func(*survey.Report) bool) bool {
	return slices.ContainsFunc(v.Responders, func(id topology.NodeID) bool {
		return id != v.Self && v.Reports[id].Self != nil && is(v.Reports[id])
	})
}

func leads(r *survey.Report) bool { return len(r.Leads) > 0 }

// ReachesLeader reports whether the node is connected to the leader of any shard. A local replica that is not a member forgets its leader
// between requests, so the peers' reports count too.
func ReachesLeader(v *survey.View, shards []replica.Status) bool {
	return anyPeer(v, leads) || slices.ContainsFunc(shards, func(s replica.Status) bool { return slices.Contains(v.Reached, s.Leader) })
}

// NeedsLastResort reports whether a peer leads a shard although no peer is ready, for example because all its voters are new.
func NeedsLastResort(v *survey.View) bool {
	return anyPeer(v, leads) && !anyPeer(v, func(r *survey.Report) bool { return !r.Unready })
}

// IsOutreached reports whether the node lacks the leader of some shard, while a ready peer reaches every node that it reaches, and more.
// That tells a partition from a dead peer, and never holds for all nodes at once.
//
// Once a node is known to be partitioned, any node that only the peer reaches suffices. Otherwise the partition would seem to end
// whenever a restarted node connects to this node before it connects to the peer.
func IsOutreached(v *survey.View, isKnown bool) bool {
	lacksLeader := slices.ContainsFunc(v.Shards, func(g *survey.Group) bool { return g.Leader == 0 || g.Reporter != g.Leader })
	return lacksLeader && anyPeer(v, func(r *survey.Report) bool {
		together := len(survey.Union(r.Reaches, v.Reached))
		return !r.Unready && together > len(v.Reached) && (isKnown || together == len(r.Reaches))
	})
}
