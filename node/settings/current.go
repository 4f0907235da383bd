package settings

import (
	"context"
	"errors"

	"sqsd/node/topology"
	"sqsd/wire"
)

// One peer confirms a node's record, because two nodes can be a shard's quorum. But both may have missed a revocation, if the other nodes
// are a majority. The keys of the credentials file therefore also wait until the record is current, and so do the requests that only a
// lenient --access allows.

var errNotCurrent = errors.New("this node cannot tell whether the access key is still valid: " +
	"it has reached fewer than half of the nodes since it started; run sqsd doctor")

// ErrModeInDoubt is the reason for postponing a request or a topic's copy that only a lenient --access allows.
var ErrModeInDoubt = errors.New("this node cannot tell whether the cluster enforces policies, on which the request depends: " +
	"it has reached fewer than half of the nodes since it started; run sqsd doctor")

// hasMetEveryMajority reports whether the nodes that have not voted in this round are too few to have changed the record.
func (r *voteRound) hasMetEveryMajority() bool {
	silent := 0
	for _, id := range r.nodes {
		if r.votes[id] == nil {
			silent++
		}
	}
	return len(r.nodes) > 0 && silent < topology.Quorum(len(r.nodes))
}

// MayMissEnforcement reports whether the cluster may have begun to enforce policies while this node was down. A node without
// authentication assumes not: its clients have no keys, so the survivors of an outage would serve none of them (G10).
func (v *View) MayMissEnforcement() bool {
	return v.Confirmed && !v.isCurrent && v.Access < Enforced && max(v.Access, v.Own.Access) > Unsigned
}

// DoubtsAccess reports whether the node enforces policies on its clients only because of [View.MayMissEnforcement].
func (v *View) DoubtsAccess() bool { return v.MayMissEnforcement() && v.Own.Access < Enforced }

// AwaitsRevocations reports whether a node that could otherwise serve rejects some requests until its record is current.
func (v *View) AwaitsRevocations() bool {
	mayMissRevocation := v.Confirmed && !v.isCurrent && len(v.Own.Profiles) > 0
	return mayMissRevocation || v.MayMissEnforcement()
}

// CheckCurrent returns an error if an access key is from the node's credentials file, and may have been revoked while the node was down.
func (v *View) CheckCurrent(accessKey string) error {
	if v.isCurrent || !hasAccessKey(v.Own.Profiles, accessKey) {
		return nil
	}
	return errNotCurrent
}

// AwaitCurrent is like Await, but also waits until [View.CheckCurrent] accepts an access key.
func (a *Agreement) AwaitCurrent(ctx context.Context, accessKey string) *wire.Error {
	return a.AwaitWith(ctx, func() error { return a.View().CheckCurrent(accessKey) })
}
