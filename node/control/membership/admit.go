package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// admitWithin limits the wait for a response to a join request. A retried request gets the same ID.
const admitWithin = 2 * time.Second

// HandleJoin handles an encoded [JoinRequest], and returns the encoded [JoinResponse].
func (r *Reconciler) HandleJoin(ctx context.Context, encoded []byte) []byte {
	out, err := json.Marshal(r.admit(ctx, encoded))
	if err != nil {
		r.cfg.Logger.Error("membership: cannot encode the response to a join request", "error", err)
	}
	return out
}

func (r *Reconciler) admit(ctx context.Context, encoded []byte) JoinResponse {
	if !r.cfg.Settings.View().Known { // its own account and region may be wrong
		return JoinResponse{Reason: "the node at this address has not learned the cluster's settings yet"}
	}

	var a JoinRequest
	err := json.Unmarshal(encoded, &a)
	if err == nil {
		err = r.checkJoinRequest(a)
	}
	if err != nil {
		return JoinResponse{Rejected: true, Reason: err.Error()}
	}
	if own := r.cfg.Cluster(); a.Cluster != (cluster.ID{}) && a.Cluster != own { // the address was reassigned to another cluster
		return JoinResponse{Reason: fmt.Sprintf("the node at this address now belongs to cluster %v, not %v", own, a.Cluster)}
	}

	ctx, cancel := r.rt.WithTimeout(ctx, admitWithin, nil)
	defer cancel()
	got, err := r.retry(ctx, request{Shard: home, Desired: admit, For: &a}, func(topology.ShardID, string) {})
	if err != nil {
		return JoinResponse{Rejected: got.State == rejected, Reason: err.Error()}
	}
	if got.Offer != 0 {
		return JoinResponse{Offer: got.Offer}
	}

	r.cfg.Logger.Info("assigned an ID to a joining node", "node", got.Node, "address", a.Address)
	admitted := JoinResponse{Node: got.Node, Cluster: r.cfg.Cluster(), Shards: r.cfg.Shards, Peers: r.reached()}
	known := r.cfg.Network.Known()
	for _, id := range known.IDs() {
		if known[id] == a.Address && id != got.Node {
			admitted.Predecessors = append(admitted.Predecessors, id)
		}
	}
	return admitted
}

// checkJoinRequest rejects a node whose release or settings do not match the cluster's.
func (r *Reconciler) checkJoinRequest(a JoinRequest) error {
	if a.Wanted == 0 { // only releases before 0.3.0 omit it, and they delete their old data as soon as they have rejoined
		return errors.New("this node's release is too old to join: upgrade sqsd on this node, and start it again with the same data directory")
	}

	agreed := r.cfg.Settings.View()
	for _, c := range []struct {
		setting   string
		want, got any
	}{{"--account", agreed.Account, a.Account}, {"--region", agreed.Region, a.Region}, {"--shards", r.cfg.Shards, a.Shards}} {
		if c.want != c.got && c.got != 0 {
			return fmt.Errorf("the cluster has %s %v, not %v", c.setting, c.want, c.got)
		}
	}
	if err := cluster.CheckAddress(a.Address); err != nil {
		return fmt.Errorf("--peer-address %q %w", a.Address, err)
	}
	return nil
}

// rejectJoin returns the response to a join request that cannot be granted, if there is a reason.
func (r *Reconciler) rejectJoin(q request) (a response, final bool) {
	if q.For == nil {
		return response{State: rejected, Text: "the join request names no node"}, true
	}

	reached := r.reached()
	for _, id := range reached.IDs() {
		if address := reached[id]; address == q.For.Address {
			return response{State: waits, Text: fmt.Sprintf("node %d is already at %s: if that is a different node, give this node its "+
				"own --peer-address", id, address)}, true
		}
	}
	return a, false
}
