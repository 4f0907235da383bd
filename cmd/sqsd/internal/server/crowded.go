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

// A node whose disk is full takes nothing more, not even the news that its messages are deleted. Later the others may have much less, and
// the log since then is gone. A snapshot of what they have needs room beside the old state. Where there is none the node begins anew, as if
// its data were damaged: it leaves all shards, which shows that the others have everything, and joins again on an empty directory.

var errCrowded = errors.New("the disk is full, and a snapshot from the peers fits only if it replaces the local data")

// crowdedPause is how often a node on a full disk looks whether that would help.
const crowdedPause = 5 * time.Second

// leaveCrowdedDisk has this node begin anew when that helps it to come back.
func (v *Server) leaveCrowdedDisk(ctx context.Context) {
	for crowded := v.isCrowded(); ticker.Wait(ctx, crowdedPause); {
		was := crowded
		if crowded = v.isCrowded(); !was || !crowded {
			continue
		}
		now, err := v.operator.Status(ctx)
		if r := (room{v.disk.StateSize(), v.space.Free(), v.space.Reserve()}); err != nil || !r.fitsOnlyInPlace(v.dir.Node, now.Nodes) {
			continue
		}
		v.logger.Warn("leaving the cluster to rejoin with an empty data directory", "reason", errCrowded)
		if err := v.members.Leave(ctx); err != nil {
			v.logger.Warn("cannot leave the cluster; will retry", "reason", err)
			continue
		}
		v.fail(errCrowded)
		return
	}
}

// isCrowded says that this node cannot keep up, because its disk is full or has no room for a snapshot.
func (v *Server) isCrowded() bool {
	all, err := v.host.Status()
	return err == nil && (v.space.Left() == node.Full || slices.ContainsFunc(all, func(s node.Status) bool { return s.Crowded }))
}

// room is what a node knows of its disk, in bytes.
type room struct{ state, free, reserve uint64 }

// fitsOnlyInPlace says whether what most others have fits on the disk of a node in place of its own state, and not beside it: the disk may
// have got room since it was seen to be full. The size is guessed from the number of messages.
func (r room) fitsOnlyInPlace(self node.NodeID, nodes []admin.NodeStatus) bool {
	own, most, roomy := 0, 0, 0
	for _, n := range nodes {
		switch {
		case n.Report == nil || n.Report.Messages == nil:
		case n.ID == self:
			own = *n.Report.Messages
		case !n.Report.DiskShort:
			roomy++
			most = max(most, *n.Report.Messages)
		}
	}
	needed := r.reserve*5/4 + r.state/uint64(max(own, 1))*uint64(most)*5/4
	return own > 0 && roomy > len(nodes)/2 && r.free < needed && needed <= r.free+r.state
}
