package daemon

import (
	"context"
	"math"
	"slices"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/health"
	"sqsd/node/task"
)

// Survey collects the evidence for the verdicts of package health from all nodes.
func (d *Daemon) Survey(ctx context.Context) *health.Survey {
	return health.Collect(ctx, d.healthSource())
}

func (d *Daemon) healthSource() health.Source {
	return health.Source{
		Self: d.Marker.Node, InitialShards: d.Host.InitialShards(), Runtime: d.rt,
		Known: func() []node.NodeID { return d.Peers.Known().IDs() }, Query: d.evidenceOf, Registry: d.Members.Registry,
	}
}

// evidenceOf queries a node. It uses only requests that release 0.2.0 serves too, so that the verdicts can guide a rolling upgrade.
func (d *Daemon) evidenceOf(ctx context.Context, id node.NodeID) *health.Node {
	if d.Members.Downtime(id) > 0 {
		return nil
	}
	ctx, cancel := d.rt.WithTimeout(ctx, ReportTimeout, nil)
	defer cancel()
	var n health.Node
	var totalsErr error
	var looked bool
	asking := task.NewGroup(d.rt)
	asking.Go(func() { n.Shards, totalsErr = d.Gather.TotalsAt(ctx, id) })
	r, err := d.reportOf(ctx, id)
	if err == nil { // for its report, the node has read the latest registry from its replicas
		n.Format, n.Reaches, n.Control, looked = d.Members.Look(ctx, id)
	}
	asking.Wait()
	if err != nil {
		return nil
	}
	n.Report, n.LowDisk, n.Partial = r.Report, r.LowDisk, r.Incomplete || totalsErr != nil || !looked
	return &n
}

// KeptLister is a [Directory] that can list the data that it keeps for an operator.
type KeptLister interface {
	// Kept names corrupt, diverged and quarantined data. It includes that of the latest rejoin only if withLatest is set.
	Kept(withLatest bool) []string
}

// Kept names the data that stays in the data directory until an operator deletes it.
func (d *Daemon) Kept() []string {
	if dir, ok := d.dir.(KeptLister); ok {
		return dir.Kept(d.KeepsQuarantine())
	}
	return nil
}

// NoteDropped records how many unreadable messages a repair has dropped. It must precede Open.
func (d *Daemon) NoteDropped(messages int) { d.dropped = messages }

// healthReport describes this node.
func (d *Daemon) healthReport() health.Report {
	all, statusErr := d.Host.GroupStatus()
	registry, registryErr := d.Members.ReadRegistry()
	r := health.Report{
		Dropped: d.dropped, Stopping: d.health.stopping.Load(), Rejoining: d.hasPendingQuarantine() || d.stored.get().Leaving,
		Starting: d.checkCaughtUp() != nil, Incomplete: statusErr != nil || registryErr != nil,
		Drained:      slices.ContainsFunc(all, func(s node.Status) bool { return s.Drained }),
		Crowded:      slices.ContainsFunc(all, func(s node.Status) bool { return s.Crowded }),
		MissingSpace: missingSpace(all),
		Kept:         d.Kept(), Fenced: d.Peers.Lost(),
		ReplaceAfter: d.Settings.View().ReplaceAfter.Seconds(), Downtimes: map[node.NodeID]float64{},
	}
	for _, s := range all {
		r.ClockDispute = max(r.ClockDispute, int64(math.Ceil(s.ClockDispute.Seconds())))
		r.ExpiryHold = max(r.ExpiryHold, int64(s.ExpiryHold.Seconds()))
		r.MinorityTime = r.MinorityTime || s.MinorityTime
		r.QueueTimeAhead = max(r.QueueTimeAhead, int64(s.TimeAhead.Seconds()))
		if s.Leader == 0 && !s.Removed && (s.Members.Has(s.Member) || s.Applied < s.Last) {
			r.Leaderless = append(r.Leaderless, s.Shard)
		}
	}
	for _, n := range registry.Nodes {
		if down := d.Members.Downtime(n.ID); down > 0 && n.State != controller.Removed {
			r.Downtimes[n.ID] = down.Seconds()
		}
	}
	return r
}

func missingSpace(groups []node.Status) map[node.ShardID]uint64 {
	missing := map[node.ShardID]uint64{}
	for _, s := range groups {
		if s.Crowded {
			missing[s.Shard] = s.MissingSpace
		}
	}
	return missing
}
