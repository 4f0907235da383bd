package daemon

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node/control/verdict"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// healthChecks is the state behind the health checks.
type healthChecks struct {
	open      atomic.Bool // Open has succeeded, and Rejoin has not begun
	started   atomic.Bool // the node has been ready
	stopping  atomic.Bool // Leave has begun
	startup   startup
	balancers *balancers
}

// Live returns an error if the node is stuck and should be restarted. A node that is still starting or joining is live.
func (d *Daemon) Live() error {
	if !d.health.open.Load() {
		return nil
	}
	_, err := d.Host.Status()
	return err
}

// ErrStarting is the reason for not being ready until the node is open, and while it rejoins.
var ErrStarting = errors.New("this node is starting or waiting to join")

// Ready answers a readiness check from an address. It returns why the node cannot serve, or why it holds a rollout after its start, or nil.
// It never waits for a peer.
func (d *Daemon) Ready(from string) error {
	err := d.checkReady()
	d.health.balancers.record(from, err == nil)
	return err
}

func (d *Daemon) checkReady() (err error) {
	if d.cfg.Tracer != nil {
		defer d.traceCheck(&err)
	}

	switch {
	case !d.health.open.Load():
		return ErrStarting
	case d.health.stopping.Load(): // whether or not the event loops still run
		return verdict.ErrStopping
	}

	groups, err := d.Host.GroupStatus()
	if err != nil {
		return err
	}

	_, err = d.serve(groups)
	if err = cmp.Or(err, d.checkCaughtUp()); err == nil {
		d.health.started.Store(true)
	}
	return err
}

// readiness returns why peers should not leave their clients to an open node with these groups, or nil.
func (d *Daemon) readiness(groups []replica.Status) error {
	isLastResort, err := d.serve(groups)
	if isLastResort {
		return verdict.ErrForwardsOnly
	}
	return cmp.Or(err, d.checkCaughtUp())
}

// serve applies [verdict.Serve] to an open node with these groups.
func (d *Daemon) serve(groups []replica.Status) (isLastResort bool, reason error) {
	all, control := host.SplitControl(groups)
	informed := d.isInformed(all, control) // read first, so that the other facts include what the node was told
	v := d.Members.LatestView()
	n := verdict.Node{
		Groups: groups, WasReady: d.health.started.Load(), Stopping: d.health.stopping.Load(), Left: d.Members.HasLeft(),
		Joining: d.Members.IsJoining(all), Informed: informed, Partitioned: d.Members.IsPartitioned(),
		MayBeAhead: !d.Members.MajorityIsUpgraded(), Unconfirmed: cmp.Or(d.Settings.Ready(), d.checkTime()),
		Tied: len(d.Settings.View().Tied()) > 0,
	}
	isLastResort, reason = verdict.Serve(v, n)
	d.traceServe(v, n, reason)
	return isLastResort, reason
}

// isInformed reports whether the node need not wait for a peer's node registry. The only voter of the registry's home has the latest
// version, and may have no peer left to ask. That of another shard stops waiting for its peers, because no other node can serve the shard.
func (d *Daemon) isInformed(all []replica.Status, control *replica.Status) bool {
	home := cmp.Or(control, &all[0])
	leadsAlone := func(s replica.Status) bool { return s.Leading && s.Members.IsOnly(d.Metadata.Node) }
	if d.Members.IsInformed() || leadsAlone(*home) {
		return true
	}
	return d.uptime() > informTimeout && slices.ContainsFunc(all, leadsAlone)
}

const (
	// informTimeout is how long after its start the only voter of a shard waits for a peer's node registry.
	informTimeout = 3 * time.Second
	// noticeTimeout is how long load balancers have to notice a shutdown: three health checks at five-second intervals.
	noticeTimeout = 15 * time.Second
	// transferTimeout limits leadership transfer at shutdown, which takes a few round trips and syncs.
	transferTimeout = 3 * time.Second
	// drainTime is how long the node still serves requests that were in flight when the load balancers noticed the shutdown.
	// It also lets the node turn back what its peers forwarded before they knew the new leaders, whose outcome would otherwise be unknown.
	drainTime = time.Second
)

// Leave begins a graceful shutdown. It transfers leadership and waits for load balancers while the node still serves, and then ends all
// long polls. It returns how long to drain client connections, which is zero without peers.
func (d *Daemon) Leave() (drain time.Duration) {
	defer d.Host.EndPolls()
	defer func() { d.cfg.Logger.Debug("shutdown: ending long polls, and draining connections", "duration", drain) }()
	if all, err := d.Host.GroupStatus(); err == nil && !slices.ContainsFunc(all, d.othersVote) {
		return 0
	}

	ctx, cancel := d.rt.WithTimeout(context.Background(), noticeTimeout, nil)
	defer cancel()
	d.health.stopping.Store(true)
	d.transferLeadership(ctx)
	if d.health.balancers.await(ctx) && ctx.Err() != nil {
		d.cfg.Logger.Warn("a load balancer may still route requests to this node: have it check /health/ready at least every five seconds")
	}
	return drainTime
}

// transferLeadership transfers leadership of this node's shards, so that they do not have to wait for an election timeout.
func (d *Daemon) transferLeadership(ctx context.Context) {
	ctx, cancel := d.rt.WithTimeout(ctx, transferTimeout, nil)
	defer cancel()
	if err := d.Host.TransferLeadership(ctx); err != nil {
		d.cfg.Logger.Info("leadership transfer is incomplete; peers will elect new leaders", "reason", err)
		return
	}
	d.cfg.Logger.Info("transferred leadership of all shards")
}

// othersVote reports whether a shard has a voter other than this node. A node without a replica does not know the voters, but forwards
// requests to them. The control group may not exist yet.
func (d *Daemon) othersVote(s replica.Status) bool {
	if s.Members.IsEmpty() {
		return s.Shard != topology.ControlShard
	}
	return slices.ContainsFunc(s.Members.Voters, func(id topology.NodeID) bool { return id != d.Metadata.Node })
}
