package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Changes maps the operations on a node to their names in the audit log.
var Changes = map[string]string{
	string(remove): "RemoveNode", string(drain): "DrainNode", string(empty): "EmptyNode", string(undrain): "UndrainNode",
}

// Progress is one line of the streamed response to a membership change. The last line has End set.
type Progress struct {
	Text  string `json:"text,omitempty"`
	End   bool   `json:"end,omitempty"`
	Error string `json:"error,omitempty"` // why the change is not complete; with End only
}

// Change applies one of the [Changes] to a node. It can take long, and calls report with its progress.
func (r *Reconciler) Change(ctx context.Context, change string, id topology.NodeID, report func(text string)) error {
	return r.change(ctx, desired(change), id, report)
}

func (r *Reconciler) change(ctx context.Context, change desired, id topology.NodeID, report func(text string)) error {
	switch {
	case r.cfg.Cluster() == (cluster.ID{}):
		return errors.New("this node is a single-node server, not part of a cluster")
	case change == remove:
		return r.removeKnown(ctx, id, report)
	}

	progress := func(_ topology.ShardID, text string) { report(text) }
	if change == undrain { // only the registry's home knows whether the node is leaving
		if _, err := r.retry(ctx, request{Shard: home, Desired: stay, Node: id}, progress); err != nil {
			return err
		}
	}

	a, err := r.retry(ctx, request{Shard: home, Desired: change, Node: id, Token: noToken}, progress)
	if err != nil && change == empty && a.State != rejected {
		return fmt.Errorf("%w; its replicas may still move to other nodes until you undrain it", err)
	}
	return err
}

// Leave removes this node from all shards. When it succeeds, the other nodes have all of this node's data.
func (r *Reconciler) Leave(ctx context.Context) error {
	return r.remove(ctx, r.cfg.Self, func(text string) { r.cfg.Logger.Debug("membership: " + text) })
}

// DropReplica removes one of this node's replicas from its shard. The controller then adds a new one, here or on another node.
func (r *Reconciler) DropReplica(ctx context.Context, shard topology.ShardID, member topology.MemberID) error {
	return r.DropReplicaIf(ctx, shard, member, always)
}

// DropReplicaIf is like DropReplica, for a cause that may end while the removal waits. Once isNeeded is false, it stops asking the leader
// and returns nil.
func (r *Reconciler) DropReplicaIf(ctx context.Context, shard topology.ShardID, member topology.MemberID, isNeeded func() bool) error {
	for r.known().Node(r.cfg.Self) == nil { // a new registry takes a node that no shard has for removed
		if err := task.Sleep(ctx, r.rt, maxPause); err != nil {
			return err
		}
	}
	_, err := r.retryWhile(ctx, request{Shard: shard, Desired: drop, Node: r.cfg.Self, Member: member}, isNeeded, r.debug)
	return err
}

// removeKnown is remove, but rejects a mistyped ID. A node that has just started may learn the members only during the removal.
func (r *Reconciler) removeKnown(ctx context.Context, id topology.NodeID, report func(text string)) error {
	if r.knows(id) {
		if err := r.remove(ctx, id, report); err != nil || r.knows(id) {
			return err
		}
	}
	return unknownNode(id)
}

func unknownNode(id topology.NodeID) error {
	return fmt.Errorf("there is no node %d in this cluster: sqsd members lists the IDs and addresses", id)
}

// remove removes a node from all shards. The node then only forwards requests.
func (r *Reconciler) remove(ctx context.Context, id topology.NodeID, report func(text string)) error {
	err := r.reconcile(ctx, remove, id, func(shard topology.ShardID, text string) { report(shard.Name() + ": " + text) })
	if err != nil {
		return fmt.Errorf("%w; completed steps remain in effect, and it is safe to retry the removal", err)
	}
	return nil
}

// knows reports whether a node is or was a member. It returns true if some shard's membership is unknown here.
func (r *Reconciler) knows(id topology.NodeID) bool {
	if rec := r.known(); rec.Version > 0 {
		return rec.Node(id) != nil
	}
	all, err := r.cfg.Replicas.Status()
	return err != nil || slices.ContainsFunc(all, func(a replica.Status) bool {
		m := a.Members
		return a.Removed || !m.Has(a.Member) || slices.Contains(m.Known(), id)
	})
}

// ofNode are the desired states that concern no shard.
var ofNode = []desired{drain, undrain}

// changeHere drains or undrains this node, or redirects the request to the node that it names.
func (r *Reconciler) changeHere(q request, all []replica.Status) response {
	switch {
	case q.Node != r.cfg.Self && r.cfg.Network.Reaches(q.Node):
		return response{State: elsewhere, Leader: q.Node}
	case q.Node != r.cfg.Self && !r.knows(q.Node):
		return response{State: rejected, Text: unknownNode(q.Node).Error()}
	case q.Node != r.cfg.Self:
		return response{State: rejected, Text: fmt.Sprintf("node %d is unreachable", q.Node)}
	}

	if token := r.drains.apply(r.rt, q.Token, func() { r.cfg.Replicas.Drain(q.Desired == drain) }); token != 0 {
		return response{State: waits, Token: token}
	}

	leads := 0
	for _, status := range all {
		if status.Leader == r.cfg.Self {
			leads++
		}
	}
	switch {
	case q.Desired == undrain:
		return response{State: done, Text: fmt.Sprintf("node %d can lead shards again", q.Node)}
	case leads > 0:
		return response{State: waits, Text: fmt.Sprintf("node %d still leads %s; transferring leadership", q.Node,
			english.Plural(leads, "shard", ""))}
	}
	return response{State: done, Text: fmt.Sprintf("node %d is drained", q.Node)}
}
