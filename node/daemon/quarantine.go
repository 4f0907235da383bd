package daemon

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/control/recovery"
	"sqsd/node/disk"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// Quarantined data may be the last copy of a shard: a new node ID proves only that the registry's home has a quorum.
//
// Invariant: a node deletes its quarantined data only if every shard has had a quorum since the quarantine, no recovery has bypassed that
// data, and running replicas have all its entries (quarantine_fork.go). Lack of disk space is no exception, but a node that left
// its shards to free space has seen their quorums already, and does not wait for shards that it never held.
//
// A recovery that runs while the node is up marks the data as kept before it changes any shard. Any other recovery has declared the node
// lost, under its old ID or its new one, unless the cluster had already removed it. Only an operator deletes kept data.

// quarantineInterval is how often a node reviews quarantined data that it can neither delete nor mark as kept yet.
const quarantineInterval = time.Second

// Reasons to keep quarantined data, for the log.
const (
	keptForRecovery  = "it may hold messages that a recovery has lost"
	keptForBootstrap = "it may hold messages that this node accepted before it met its cluster"
	keptForFork      = "it may have committed entries that the cluster lacks, as after a node has run on an older copy of its data"
	keptForDamage    = "it is too damaged to compare with the cluster's data"
	keptForOrigin    = "it may belong to another cluster"
)

// quarantineFacts are the inputs of the decision about quarantined data.
type quarantineFacts struct {
	self, owner topology.NodeID   // owner is Metadata.QuarantineOf
	handedOver  bool              // Metadata.HandedOver: the node left all its shards before the quarantine, to free space
	lost        []topology.NodeID // the nodes that this node knows to be declared lost
	registry    *controller.Registry
	shards      []host.Total // of all shards in registry, or nil unless each has confirmed its quorum
}

// isBypassed reports whether a recovery has, or may have, continued a shard without the quarantined data.
func (f *quarantineFacts) isBypassed() bool {
	mayBeLost := f.owner == 0 && len(f.lost) > 0
	return slices.Contains(f.lost, f.owner) || mayBeLost ||
		slices.ContainsFunc(f.shards, func(s host.Total) bool { return s.AwaitsImport })
}

// isRedundant reports whether the cluster has everything that the quarantined data holds, unless a log has forked.
func (f *quarantineFacts) isRedundant() bool {
	if f.isBypassed() {
		return false
	}
	if len(f.shards) == 0 {
		return f.handedOver
	}
	if f.registry.Node(f.self) == nil {
		return false // a registry from before the rejoin may lack shards
	}
	// The registry lists the lost nodes only when their recovery completes, but a shard's term shows that recovery at once.
	return !slices.ContainsFunc(f.shards, func(s host.Total) bool { return recovery.FencedBefore(s.Term) > len(f.lost) })
}

// reviewQuarantine runs until the quarantined data is deleted or marked as kept. It deletes redundant data once the node has joined, or
// earlier if the node needs the space.
//
// A lineage identifies the committed entries of one replica. The data is contained if a running replica of each quarantined shard has all
// its entries. It may have forked if a running replica's history contradicts it, or no longer reaches back to it. A shard that is
// missing or lags shows neither, so the review continues.
func (d *Daemon) reviewQuarantine(ctx context.Context, joined *atomic.Bool) {
	d.cfg.Logger.Info("the old data is quarantined in set-aside until every shard has a quorum without it")
	var old lineages
	for warned := false; task.Pause(ctx, d.rt, quarantineInterval); {
		f := quarantineFacts{
			self: d.Metadata.Node, owner: d.Metadata.QuarantineOf, handedOver: d.Metadata.HandedOver, registry: d.Members.Registry(),
		}
		if !f.handedOver && (joined.Load() || d.disk.Space() != replica.SpaceOK) {
			f.shards = d.confirmShards(ctx)
		}

		var err error
		var contained, mayHaveForked bool
		if old == nil {
			old, err = d.readQuarantine()
		}
		if err == nil && (f.handedOver || f.shards != nil) {
			contained, mayHaveForked = old.compare(d.Gather.Lineages(ctx))
		}

		f.lost = d.Peers.Lost()
		switch {
		case !d.hasPendingQuarantine(): // checked last, because a recovery may have restored the quorums that were just confirmed
			return
		case f.isBypassed():
			err = d.keepQuarantine(keptForRecovery)
		case errors.Is(err, disk.ErrCorrupt):
			err = d.keepQuarantine(keptForDamage)
		case mayHaveForked:
			err = d.keepQuarantine(keptForFork)
		case contained && f.isRedundant():
			err = d.dir.DropQuarantine()
		}

		if err != nil && !warned {
			warned = true
			d.cfg.Logger.Warn("cannot update the quarantined data; will retry", "reason", err)
		}
	}
}

// confirmShards returns the status of all shards, or nil unless each has a leader that a quorum confirms.
func (d *Daemon) confirmShards(ctx context.Context) []host.Total {
	shards, err := d.Gather.Totals(ctx)
	if err != nil {
		return nil
	}

	for _, s := range shards {
		if s.Leader == 0 {
			return nil
		}
		if _, failed := d.Host.ReadIndex(ctx, s.Shard); failed != nil {
			return nil
		}
	}
	return shards
}

// hasPendingQuarantine reports whether there is quarantined data that is not marked as kept.
func (d *Daemon) hasPendingQuarantine() bool {
	latest, _ := d.dir.Quarantines()
	return latest != "" && !d.KeepsQuarantine()
}

// KeepsQuarantine reports whether the quarantined data, if there is any, stays until an operator deletes it.
func (d *Daemon) KeepsQuarantine() bool { return d.stored.get().KeepQuarantine }

// keepQuarantine durably marks the quarantined data, if there is any, as kept.
func (d *Daemon) keepQuarantine(why string) error {
	if !d.hasPendingQuarantine() {
		return nil
	}
	d.logKept(why)
	return d.updateMetadata(func(m *Metadata) { m.KeepQuarantine = true })
}

func (d *Daemon) logKept(why string) {
	d.cfg.Logger.Warn("keeping the quarantined data in set-aside until you delete it; sqsd export saves it as a backup", "reason", why)
}
