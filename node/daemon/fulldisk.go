package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node"
	"sqsd/node/health"
	"sqsd/node/host"
	"sqsd/node/peers"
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
	if !d.Marker.Leaving && !d.awaitFullDisk(ctx) {
		return
	}
	d.cfg.Logger.Warn("leaving the cluster to rejoin with an empty data directory", "reason", ErrNoSpaceForSnapshot)
	for {
		err := d.updateMarker(func(m *Marker) { m.Leaving = true })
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

// awaitFullDisk waits until only a rejoin can make room for a snapshot. It returns false if ctx ends first.
func (d *Daemon) awaitFullDisk(ctx context.Context) bool {
	for full := d.mayRejoinForSpace(); task.Pause(ctx, d.rt, fullDiskInterval); {
		was := full
		if full = d.mayRejoinForSpace(); !was || !full {
			continue
		}
		own, others := d.Report(), d.peerReports(ctx) // space may be freed meanwhile
		if d.disk.Usage().fitsOnlyInPlace(own, others) {
			return true
		}
	}
	return false
}

func (d *Daemon) mayRejoinForSpace() bool {
	all, err := d.Host.Status()
	return err == nil && rejoinMayHelp(d.disk.Usage().Space, all)
}

// rejoinMayHelp reports whether the disk is full. With more space than that, makeRoomForSnapshots replaces single replicas. A forked
// replica rules out the rejoin, which would free nothing: the peers lack some of its messages.
func rejoinMayHelp(space node.Space, replicas []node.Status) bool {
	return space == node.SpaceFull && !slices.ContainsFunc(replicas, func(s node.Status) bool { return s.Forked })
}

func (d *Daemon) isLowOnDisk() bool { return d.disk.Usage().Space != node.SpaceOK }

// DiskUsage describes a node's disk. Sizes are in bytes.
type DiskUsage struct {
	Space                node.Space
	State, Free, Reserve uint64
}

// fitsOnlyInPlace reports whether the peers' state would fit on this disk in place of the local state, but not next to it (space may have
// been freed since the disk was seen full). A quorum of nodes must have free space. The size is estimated from message counts.
func (u DiskUsage) fitsOnlyInPlace(own Report, peers []Report) bool {
	if own.Messages == nil || *own.Messages == 0 {
		return false
	}
	most, withSpace := 0, 0
	for _, r := range peers {
		if r.Messages != nil && !r.LowDisk {
			withSpace++
			most = max(most, *r.Messages)
		}
	}
	needed := u.Reserve*5/4 + u.State/uint64(*own.Messages)*uint64(most)*5/4
	return withSpace >= topology.Quorum(len(peers)+1) && u.Free < needed && needed <= u.Free+u.State
}

// ReportRequest is the peer request for a node's report. Released versions send this exact text.
const ReportRequest = "how are you?"

// ReportTimeout is how long a peer has to return its report.
const ReportTimeout = time.Second

// Report is the part of a node's description of itself on which its peers base decisions. The server adds keys for operators. Nodes of
// different versions exchange it as JSON, so keys may be added but never changed.
type Report struct {
	health.Report `json:",inline"`
	LowDisk       bool `json:"diskShort"` // free space is below the reserve
	// Messages is the number of messages in the node's replicas, or nil if the node does not report it.
	Messages *int `json:"messages,omitempty"`
	// OtherClusters are the clusters that the node keeps meeting at the addresses of its own.
	OtherClusters []peers.OtherCluster `json:"otherClusters,omitempty"`
	// SlowNodes has the nodes that this one knows to be slow, itself included, each with its slow resource.
	SlowNodes map[node.NodeID]string `json:"slowNodes,omitempty"`
}

// Report returns this node's report.
func (d *Daemon) Report() Report {
	r := Report{
		Report: d.healthReport(), LowDisk: d.isLowOnDisk(), OtherClusters: d.Peers.OtherClusters(), SlowNodes: d.Fitness.SlowNodes(),
	}
	if totals, err := d.Host.TotalsWhere(host.IsMember); err == nil {
		r.Messages = new(int)
		for _, t := range totals {
			*r.Messages += t.Messages()
		}
	}
	return r
}

// peerReports returns a report for each peer. It is empty if the peer did not respond.
func (d *Daemon) peerReports(ctx context.Context) []Report {
	ctx, cancel := d.rt.WithTimeout(ctx, ReportTimeout, nil)
	defer cancel()
	known, asking := d.Peers.Known(), task.NewGroup(d.rt)
	delete(known, d.Marker.Node)
	reports := make([]Report, len(known))
	for i, id := range known.IDs() {
		asking.Go(func() {
			if r, err := d.reportOf(ctx, id); err == nil {
				reports[i] = r
			}
		})
	}
	asking.Wait()
	return reports
}

// reportOf requests the report of a node, which may be this one.
func (d *Daemon) reportOf(ctx context.Context, id node.NodeID) (r Report, err error) {
	if id == d.Marker.Node {
		return d.Report(), nil
	}
	response, err := d.cfg.Ask(ctx, d.Peers.Known()[id], []byte(ReportRequest))
	if err == nil {
		err = json.Unmarshal(response, &r)
	}
	return r, err
}
