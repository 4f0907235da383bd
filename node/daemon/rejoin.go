package daemon

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"sqsd/node/control/membership"
	"sqsd/node/disk"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// A cluster node whose data is corrupt, lost or rolled back must not take part in raft: it may have forgotten its votes and acknowledged
// log entries. The node therefore requests a new ID, as a new node does, and starts with an empty directory. It quarantines the old data
// only after it has the new ID; quarantine.go decides whether that data is ever deleted.

// Claim reads the node's metadata. A new node first obtains its ID from the cluster, which can take until ctx ends.
func (d *Daemon) Claim(ctx context.Context, dir Directory) (err error) {
	d.dir = dir
	defer func() { d.stored.metadata, d.stored.copied = d.Metadata, d.Metadata }()
	if err := d.restoreMetadata(); err != nil {
		return err
	}

	if d.Metadata, err = dir.Claim(); err == nil && d.Metadata.EmptyQuarantine {
		return d.dropEmptyQuarantine()
	}
	if !errors.Is(err, ErrNew) {
		return err
	}

	defer d.cfg.AnswerProbes(func(peers.Hello) peers.Hello { return peers.Anonymous() })()
	m, err := d.join(ctx, cluster.ID{})
	if err != nil {
		return fmt.Errorf("cannot join the cluster: %w", err)
	}

	if err := errors.Join(dir.StageMetadata(m), dir.CommitMetadata()); err != nil {
		return err
	}
	d.Metadata, err = dir.Claim()
	return err
}

// dropEmptyQuarantine deletes what is left of an abandoned bootstrap.
func (d *Daemon) dropEmptyQuarantine() error {
	if err := d.dir.DropQuarantine(); err != nil {
		return err
	}
	d.Metadata.EmptyQuarantine = false
	return d.dir.UpdateMetadata(d.Metadata)
}

// IsUnusableData reports whether err means that the node must not continue with its data.
func IsUnusableData(err error) bool {
	return errors.Is(err, disk.ErrCorrupt) || errors.Is(err, ErrMetadataCorrupt) || identity.IsFenced(err) ||
		errors.Is(err, ErrNoSpaceForSnapshot)
}

// HasPeers reports whether the node knows the address of another node, through which it could rejoin.
func (d *Daemon) HasPeers() bool { return d.cfg.Address != "" && len(d.others()) > 0 }

// Rejoin obtains a new node ID and stages an empty data directory for it, which the next start uses. The caller must have closed the
// node's connections, or at least begun to.
func (d *Daemon) Rejoin(ctx context.Context, reason error) error {
	if d.Peers != nil && !identity.IsFenced(reason) && isSoleSurvivor(d.Metadata.Node, d.Peers.Known(), d.Peers.Lost()) {
		return fmt.Errorf("%w\n%w", reason, ErrSoleSurvivor)
	}

	d.cfg.Logger.Error("local data is unusable; rejoining the cluster as a new member", "reason", reason)
	if d.Peers == nil && !identity.IsFenced(reason) { // the record of lost peers is unreadable too
		d.cfg.Logger.Warn("the rejoin needs a running cluster; if no other node is left, stop this one and save its data with sqsd export")
	}

	d.health.open.Store(false) // restarting the process would not help, so it stays live
	d.cfg.OnJoinWait("it cannot continue with its data, and has requested a new ID")
	d.Stop()
	m, err := d.join(ctx, d.stored.get().clusterToRejoin(reason))
	if err != nil {
		return fmt.Errorf("%w\nThe automatic rejoin failed: %w", reason, err)
	}

	mayHaveServed := d.Peers == nil || len(d.Peers.Missing()) == 0
	m.EmptyQuarantine = errors.Is(reason, peers.ErrClusterExists)
	if why := reasonToKeep(reason, d.Metadata, m, mayHaveServed); why != "" && !m.EmptyQuarantine {
		m.KeepQuarantine = true
		d.logKept(why)
	}

	// The previous members at this address were this node.
	m.QuarantineOf = d.Metadata.Node
	m.FormerIDs = append(m.FormerIDs, m.Predecessors...)
	m.Predecessors = nil
	m.HandedOver = errors.Is(reason, ErrNoSpaceForSnapshot)
	return d.dir.StageMetadata(m)
}

// clusterToRejoin returns the only cluster that a node may rejoin, or zero if it may be any.
func (m Metadata) clusterToRejoin(reason error) cluster.ID {
	switch {
	case m.Existing != nil:
		return m.Existing.Cluster
	case m.Provisional, errors.Is(reason, identity.ErrDataLost): // the stored ID may be that of a cluster that never ran
		return cluster.ID{}
	}
	return m.Cluster
}

// ErrSoleSurvivor means that no cluster is left to rejoin. The node's data is the only copy, and stays in place.
var ErrSoleSurvivor = errors.New("this node cannot rejoin, because a recovery has declared all its peers lost")

func isSoleSurvivor(self topology.NodeID, known cluster.Peers, lost []topology.NodeID) bool {
	return len(lost) > 0 && !slices.ContainsFunc(known.IDs(), func(id topology.NodeID) bool {
		return id != self && !slices.Contains(lost, id)
	})
}

// reasonToKeep returns why a rejoining node must keep its old data whatever the state of the shards, or "". old is zero if the metadata was
// corrupt. mayHaveServed is false if the node was still waiting for other bootstrap members.
func reasonToKeep(failure error, old, next Metadata, mayHaveServed bool) string {
	switch {
	case errors.Is(failure, identity.ErrDeclaredLost):
		return keptForRecovery
	case errors.Is(failure, identity.ErrDataLost) && !old.Joined() && mayHaveServed: // it has bootstrapped again on an empty disk
		return keptForBootstrap
	case next.Node <= old.Node, old.Node == 0 && len(next.Predecessors) == 0: // the cluster has no trace of this node
		return keptForOrigin
	}
	return ""
}

// join requests a node ID in the given cluster, or in any cluster if the ID is zero. It returns the data directory's new metadata.
func (d *Daemon) join(ctx context.Context, of cluster.ID) (Metadata, error) {
	others := d.others()
	former := slices.Clone(d.Metadata.FormerIDs)
	if len(others) == 0 {
		return Metadata{}, errors.New("no peer address is known: pass one with --join")
	}

	for _, id := range []topology.NodeID{d.Metadata.Node, d.cfg.Node} {
		if id != 0 {
			former = append(former, id)
		}
	}

	own := d.Settings.View().Own
	got, err := membership.Join(ctx, d.rt, membership.ExplainJoin(d.cfg.Ask, d.cfg.OnJoinWait), others, membership.JoinRequest{
		Address: d.cfg.Address, Cluster: of, Account: own.Account, Region: own.Region, Shards: d.cfg.Shards, FormerIDs: former,
	}, d.cfg.Logger)
	former = slices.DeleteFunc(former, func(id topology.NodeID) bool { return id == got.Node }) // --id may name an ID that was unused
	return Metadata{
		Node: got.Node, Shards: got.Shards, Cluster: got.Cluster, Peers: got.Peers, FormerIDs: former, Predecessors: got.Predecessors,
	}, err
}

// others returns the known addresses of peers.
func (d *Daemon) others() []string {
	all := slices.Concat(d.configuredAddresses(), slices.Sorted(maps.Values(d.Metadata.Peers)), d.stored.get().Contacts)
	if found := d.stored.get().Existing; found != nil {
		all = append(all, found.Addresses...)
	}
	if d.Peers != nil {
		for _, p := range d.Peers.Addresses() {
			all = append(all, p.Address)
		}
	}
	return d.distinctOthers(all)
}

// completeJoin makes a joined node a voter, starts the review of its quarantined data, and removes the members that it replaces.
func (d *Daemon) completeJoin(ctx context.Context) {
	var joined atomic.Bool
	if d.hasPendingQuarantine() {
		d.rt.Go(func() { d.reviewQuarantine(ctx, &joined) })
	}

	err := d.Members.CompleteJoin(ctx, d.Metadata.FormerIDs)
	joined.Store(true)
	if err == nil {
		err = d.Members.RemovePredecessors(ctx, d.Metadata.Predecessors)
	}
	if err != nil && ctx.Err() == nil {
		d.cfg.Logger.Warn("cannot finish joining the cluster", "reason", err)
	}
}
