package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"sqsd/cmd/sqsd/internal/cluster/membership"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/identity"
)

// A cluster node whose data is corrupt, lost or rolled back must not take part in raft: it may have forgotten its votes and acknowledged
// log entries. Its peers have all the data, so the node requests a new ID, as a new node does, and starts with an empty directory. It
// quarantines the old data only after it has the new ID, which proves that a quorum exists without it.

// ErrRestart asks the caller to restart sqsd in a new process. A failed store keeps its threads and locks until its process exits.
var ErrRestart = errors.New("the process must restart")

// isUnusableData reports whether err means that the node must not continue with its data.
func isUnusableData(err error) bool {
	return isCorruption(err) || errors.Is(err, datadir.ErrCorrupt) || identity.IsFenced(err) || errors.Is(err, errNoSpaceForSnapshot)
}

// rejoin obtains a new node ID and stages an empty data directory for it.
func (v *Server) rejoin(ctx context.Context, reason error) error {
	v.logger.Error("local data is unusable; rejoining the cluster as a new member", "reason", reason)
	if v.host != nil { // each may have to wait for a store that has failed
		go v.peers.Close()
		go v.host.Stop()
	}
	of := v.dir.Cluster
	if errors.Is(reason, identity.ErrDataLost) { // the local cluster ID may derive from a different --peers list
		of = cluster.ID{}
	}
	m, err := v.join(ctx, of)
	if err != nil {
		return fmt.Errorf("%w\nThe automatic rejoin failed: %w", reason, err)
	}
	// The previous members at this address were this node.
	m.FormerIDs, m.Predecessors = append(m.FormerIDs, m.Predecessors...), nil
	// The sole bootstrap member may have bootstrapped again on an empty disk, and accepted messages until a peer contacted it.
	if m.KeepQuarantine = errors.Is(reason, identity.ErrDataLost) && len(v.dir.BootstrapMembers) == 1; m.KeepQuarantine {
		v.logger.Warn("keeping the quarantined data: it may hold messages that this node accepted before it met any peer",
			"dir", filepath.Join(v.cfg.DataDir, datadir.QuarantineDir))
	}
	if err := v.dir.StageMarker(m); err != nil {
		return err
	}
	return ErrRestart
}

// join requests a node ID in the given cluster, or in any cluster if the ID is zero. It returns the data directory's new marker.
func (v *Server) join(ctx context.Context, of cluster.ID) (datadir.Marker, error) {
	others, was := v.others(), slices.Clone(v.dir.FormerIDs)
	if len(others) == 0 {
		return datadir.Marker{}, errors.New("no peer address is known: pass one with --join")
	}
	for _, id := range []node.NodeID{v.dir.Node, v.cfg.Node} {
		if id != 0 {
			was = append(was, id)
		}
	}
	got, err := membership.Join(ctx, v.peerTLS, others, membership.JoinRequest{
		Address: v.cfg.Address, Cluster: of, Account: v.cfg.SQS.Account, Region: v.cfg.SQS.Region, Shards: v.cfg.Shards, FormerIDs: was,
	}, v.logger)
	return datadir.Marker{
		Node: got.Node, Shards: got.Shards, Cluster: got.Cluster, Peers: got.Peers, FormerIDs: was, Predecessors: got.Predecessors,
	}, err
}

// others returns the known addresses of peers.
func (v *Server) others() []string {
	all := slices.Concat(v.cfg.Join, slices.Collect(maps.Values(v.cfg.Peers)), slices.Collect(maps.Values(v.dir.Peers)))
	if v.identity != nil {
		for _, p := range v.identity.Addresses() {
			all = append(all, p.Address)
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(a string) bool { return a == v.cfg.Address })
}

// completeJoin makes a joined node a voter, deletes its quarantined data, and removes the members that it replaces.
func (v *Server) completeJoin(ctx context.Context) {
	err := v.members.CompleteJoin(ctx, v.dir.FormerIDs)
	if err == nil {
		err = v.dir.DropQuarantine()
	}
	if err == nil {
		err = v.members.RemovePredecessors(ctx, v.dir.Predecessors)
	}
	if err != nil && ctx.Err() == nil {
		v.logger.Warn("cannot finish joining the cluster", "reason", err)
	}
}
