package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// A node with a full disk stops appending to its log, so it does not even learn that its messages were deleted. By the time its peers hold
// much less data, they have truncated the log entries that it needs, and a snapshot needs free space next to the old state. If there is
// none, the node rejoins as if its data were corrupt: it leaves all shards, which proves that each has a quorum without it, and then joins
// with an empty data directory.

// ErrNoSpaceForSnapshot is the reason for such a rejoin.
var ErrNoSpaceForSnapshot = errors.New("the disk is full, and a snapshot from the peers fits only if it replaces the local data")

// fullDiskInterval is how often a node with a full disk checks whether rejoining would help.
const fullDiskInterval = 5 * time.Second

// rejoinIfDiskFull makes this node rejoin when that is the only way for it to catch up. The decision is durable and final, because a node
// that stopped halfway would stay outside the shards that it has left.
func (d *Daemon) rejoinIfDiskFull(ctx context.Context) {
	if !d.Metadata.Leaving && !d.awaitFullDisk(ctx) {
		return
	}

	d.cfg.Logger.Warn("leaving the cluster to rejoin with an empty data directory", "reason", ErrNoSpaceForSnapshot)
	for {
		err := d.updateMetadata(func(m *Metadata) { m.Leaving = true })
		if err == nil {
			err = d.Members.Leave(ctx)
		}
		if err == nil {
			d.cfg.Fail(ErrNoSpaceForSnapshot)
			return
		}
		d.cfg.Logger.Warn("cannot leave the cluster; will retry", "reason", err)
		if !task.Pause(ctx, d.rt, fullDiskInterval) {
			return
		}
	}
}

// awaitFullDisk waits until only a rejoin can free space for a snapshot. It returns false if ctx ends first.
func (d *Daemon) awaitFullDisk(ctx context.Context) bool {
	for ctx.Err() == nil {
		if !d.mayRejoinForSpace() {
			task.Pause(ctx, d.rt, fullDiskInterval)
			continue
		}

		// Another program may need the space only briefly. A Pause could end after half the interval.
		if task.Sleep(ctx, d.rt, fullDiskInterval) != nil || !d.mayRejoinForSpace() {
			continue
		}

		s := d.Survey(ctx) // space may be freed meanwhile
		var others []Report
		for _, id := range d.Members.LatestView().Expected() {
			if r := (Report{}); id != d.Metadata.Node {
				_ = json.Unmarshal(s.Details(id), &r) // it stays empty if the peer did not respond
				others = append(others, r)
			}
		}
		if d.disk.Usage().fitsOnlyInPlace(d.Report(), others) {
			return true
		}
	}
	return false
}

func (d *Daemon) mayRejoinForSpace() bool {
	all, err := d.Host.Status()
	return err == nil && rejoinMayHelp(d.disk.Space(), all)
}

// rejoinMayHelp reports whether the disk is full. With more space than that, freeSpaceForSnapshots replaces single replicas. A forked
// replica rules out the rejoin, which would free nothing: the peers lack some of its messages.
func rejoinMayHelp(space replica.Space, replicas []replica.Status) bool {
	return space == replica.SpaceFull && !slices.ContainsFunc(replicas, func(s replica.Status) bool { return s.Forked })
}

func (d *Daemon) isLowOnDisk() bool { return d.disk.Space() != replica.SpaceOK }

// DiskUsage describes a node's disk. Sizes are in bytes.
type DiskUsage struct {
	Space                replica.Space
	State, Free, Reserve uint64
}

// fitsOnlyInPlace reports whether the peers' state would fit on this disk in place of the local state, but not next to it (space may have
// been freed since the disk was seen full). A quorum of nodes must have free space. The size is estimated from message counts.
func (u DiskUsage) fitsOnlyInPlace(own Report, peers []Report) bool {
	if own.Messages == nil || *own.Messages == 0 {
		return false
	}

	most := 0
	withSpace := 0
	for _, r := range peers {
		if r.Messages != nil && !r.LowDisk {
			withSpace++
			most = max(most, *r.Messages)
		}
	}

	needed := u.Reserve*5/4 + u.State/uint64(*own.Messages)*uint64(most)*5/4
	return withSpace >= topology.Quorum(len(peers)+1) && u.Free < needed && needed <= u.Free+u.State
}
