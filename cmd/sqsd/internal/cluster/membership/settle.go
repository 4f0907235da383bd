package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"sqsd/node"
)

// Settle makes this node a voter of one shard after the other. was are the numbers that it had before, with data that it has no
// more: they are removed at once where it votes, because until then the shard bears the loss of one node less. It returns when all
// that is done, or an error if it can never be.
func (r *Reconciler) Settle(ctx context.Context, was []node.NodeID) error {
	for shard := range node.ShardID(r.shards()) {
		_, err := r.insist(ctx, request{Shard: shard, Desired: vote, Node: r.cfg.Self}, r.debug)
		if err == nil {
			err = r.replace(ctx, shard, was)
		}
		if err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
	}
	now, err := r.Standing()
	for _, n := range now.Nodes {
		if slices.Contains(was, n.ID) && n.Voter+n.Learner > 0 {
			level := slog.LevelInfo
			if !n.Away.IsZero() {
				level = slog.LevelWarn
			}
			r.cfg.Logger.Log(ctx, level, "this node's previous ID belongs to a member at another address; if no node runs there, "+
				"remove that member with sqsd members remove", "node", r.cfg.Self, "other", n.ID, "address", n.Address)
		}
	}
	return err
}

// abandoned is how long nobody may have been reached at an address under its old number until the next node there replaces it.
const abandoned = 10 * time.Minute

// Succeed removes members that were at this node's address when it joined. It may be one of them that has lost its disk, and
// cannot know. But a machine may also have got the address of another one, whose node comes back elsewhere: it has time for that.
func (r *Reconciler) Succeed(ctx context.Context, before []node.NodeID) error {
	if len(before) == 0 {
		return nil
	}
	if err := wait(ctx, abandoned); err != nil {
		return err
	}
	for shard := range node.ShardID(r.shards()) {
		if err := r.replace(ctx, shard, before); err != nil {
			return fmt.Errorf("shard %d: %w", shard, err)
		}
	}
	return nil
}

// replace removes those of some nodes from a shard that were at this node's address and are nowhere else.
func (r *Reconciler) replace(ctx context.Context, shard node.ShardID, ids []node.NodeID) error {
	for _, id := range ids {
		if at := r.cfg.Network.Peers(); at[id] != at[r.cfg.Self] {
			continue
		}
		if _, err := r.insist(ctx, request{Shard: shard, Desired: replace, Node: id}, r.debug); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reconciler) debug(shard node.ShardID, text string) {
	r.cfg.Logger.Debug("membership: "+text, "shard", shard)
}
