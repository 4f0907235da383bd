package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/server/ticker"
	"sqsd/node"
)

// A node with a full disk stops appending to its log, so it does not even learn that its messages were deleted. By the time its peers hold
// much less data, they have truncated the log entries that it needs, and a snapshot needs free space next to the old state. If there is
// none, the node rejoins as if its data were corrupt: it leaves all shards, which proves that the peers have all its data, and then joins
// with an empty data directory.

var errNoSpaceForSnapshot = errors.New("the disk is full, and a snapshot from the peers fits only if it replaces the local data")

// fullDiskInterval is how often a node with a full disk checks whether rejoining would help.
const fullDiskInterval = 5 * time.Second

// rejoinIfDiskFull makes this node rejoin when that is the only way for it to catch up.
func (v *Server) rejoinIfDiskFull(ctx context.Context) {
	for crowded := v.lacksSnapshotSpace(); ticker.Wait(ctx, fullDiskInterval); {
		was := crowded
		if crowded = v.lacksSnapshotSpace(); !was || !crowded {
			continue
		}
		now, err := v.admin.Status(ctx)
		if r := (diskUsage{v.disk.StateSize(), v.space.Free(), v.space.Reserve()}); err != nil || !r.fitsOnlyInPlace(v.dir.Node, now.Nodes) {
			continue
		}
		v.logger.Warn("leaving the cluster to rejoin with an empty data directory", "reason", errNoSpaceForSnapshot)
		if err := v.members.Leave(ctx); err != nil {
			v.logger.Warn("cannot leave the cluster; will retry", "reason", err)
			continue
		}
		v.fail(errNoSpaceForSnapshot)
		return
	}
}

// lacksSnapshotSpace reports whether this node cannot catch up because its disk is full or has no space for a snapshot.
func (v *Server) lacksSnapshotSpace() bool {
	all, err := v.host.Status()
	return err == nil && (v.space.Level() == node.SpaceFull || slices.ContainsFunc(all, func(s node.Status) bool { return s.Crowded }))
}

// diskUsage describes this node's disk, in bytes.
type diskUsage struct{ state, free, reserve uint64 }

// fitsOnlyInPlace reports whether the peers' state would fit on this disk in place of the local state, but not next to it (space may have
// been freed since the disk was seen full). A quorum of nodes must have free space. The size is estimated from message counts.
func (r diskUsage) fitsOnlyInPlace(self node.NodeID, nodes []admin.NodeStatus) bool {
	own, most, withSpace := 0, 0, 0
	for _, n := range nodes {
		switch {
		case n.Report == nil || n.Report.Messages == nil:
		case n.ID == self:
			own = *n.Report.Messages
		case !n.Report.LowDisk:
			withSpace++
			most = max(most, *n.Report.Messages)
		}
	}
	needed := r.reserve*5/4 + r.state/uint64(max(own, 1))*uint64(most)*5/4
	return own > 0 && withSpace > len(nodes)/2 && r.free < needed && needed <= r.free+r.state
}
