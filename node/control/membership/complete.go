package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
)

// CompleteJoin waits for the leader of each group in turn, and has it remove this node's former IDs, which was lists. Until then the group
// tolerates one failure fewer. It returns when that is done, or with an error if it never can be.
func (r *Reconciler) CompleteJoin(ctx context.Context, was []topology.NodeID) error {
	for shard := range r.groups {
		_, err := r.retry(ctx, request{Shard: shard, Desired: vote, Node: r.cfg.Self}, r.debug)
		if err == nil {
			err = r.replace(ctx, shard, was)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", r.resolve(shard).Name(), err)
		}
	}

	now, _ := r.Status() // only for the hint below; the join is complete
	for _, n := range now.Nodes {
		if slices.Contains(was, n.ID) && n.Voter+n.Learner > 0 {
			level := slog.LevelInfo
			if !n.UnreachableSince.IsZero() {
				level = slog.LevelWarn
			}
			r.cfg.Logger.Log(ctx, level, "this node's previous ID belongs to a member at another address; if no node runs there, "+
				"remove that member with sqsd members remove", "node", r.cfg.Self, "other", n.ID, "address", n.Address)
		}
	}
	return nil
}

// abandoned is how long a member must stay unreachable before a new node at its address replaces it.
const abandoned = 10 * time.Minute

// RemovePredecessors removes the members that had this node's address when it joined. This node may be one of them after a disk loss, but
// cannot know. The address may also have been reassigned while its former owner restarts elsewhere, so the removal is delayed.
func (r *Reconciler) RemovePredecessors(ctx context.Context, before []topology.NodeID) error {
	if len(before) == 0 {
		return nil
	}
	if err := task.Sleep(ctx, r.rt, abandoned); err != nil {
		return err
	}

	for shard := range r.groups {
		if err := r.replace(ctx, shard, before); err != nil {
			return fmt.Errorf("%s: %w", r.resolve(shard).Name(), err)
		}
	}
	return nil
}

// replace removes from a shard those of the given nodes whose latest address is this node's.
func (r *Reconciler) replace(ctx context.Context, shard topology.ShardID, ids []topology.NodeID) error {
	for _, id := range ids {
		if at := r.cfg.Network.Known(); at[id] != at[r.cfg.Self] {
			continue
		}
		if _, err := r.retry(ctx, request{Shard: shard, Desired: replace, Node: id}, r.debug); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciler) debug(shard topology.ShardID, text string) {
	r.cfg.Logger.Debug("membership: "+text, "shard", shard)
}
