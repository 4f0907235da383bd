package settings

import (
	"context"
	"errors"

	"sqsd/node/topology"
	"sqsd/wire"
)

// One peer confirms a node's record, because two nodes can be a shard's quorum. But both may have missed a revocation, if the other nodes
// are a majority. The keys of the credentials file therefore also wait until the record is current.

var errNotCurrent = errors.New("this node cannot tell whether the access key is still valid: " +
	"it has reached fewer than half of the nodes since it started; run sqsd doctor")

// hasMetEveryMajority reports whether the nodes that have not voted in this round are too few to have changed the record.
func (r *round) hasMetEveryMajority() bool {
	silent := 0
	for _, id := range r.nodes {
		if r.votes[id] == nil {
			silent++
		}
	}
	return len(r.nodes) > 0 && silent < topology.Quorum(len(r.nodes))
}

// AwaitsRevocations reports whether [View.CheckCurrent] rejects any key of a node that could otherwise serve.
func (v *View) AwaitsRevocations() bool {
	return v.Confirmed && !v.isCurrent && len(v.Own.Profiles) > 0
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
