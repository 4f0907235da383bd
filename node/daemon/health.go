package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"sqsd/node"
	"sqsd/node/host"
	"sqsd/node/task"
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

// The reasons for not being ready are a stable interface. docs/deploy/haproxy.cfg matches "this node" to detect a node that still
// completes its requests in progress.
var (
	// ErrStarting is the reason until the node is open, and while it rejoins.
	ErrStarting = errors.New("this node is starting or waiting to join")

	errStopping    = errors.New("this node is about to stop")
	errRemoved     = errors.New("this node was removed from the cluster")
	errNew         = errors.New("this node is new, and some shards lack a replica")
	errNoLeader    = errors.New("some shards have no leader")
	errUnreachable = errors.New("too few of the other nodes can be reached")

	errForwardsOnly = fmt.Errorf("%w: this node can only forward requests", errNoLeader)
	errJustStarted  = fmt.Errorf("%w: this node has just started", errNoLeader)
	errPartitioned  = fmt.Errorf("%w: a peer reaches more than this node", errUnreachable)
)

// Ready answers a readiness check from an address. It returns the reason why clients should use another node, or nil.
//
// A shard without a quorum is unavailable through every node, so it is no such reason: if it were, a load balancer would drop all nodes,
// and with them the healthy shards. A node is unready only if another one could serve more, or until it has caught up after its start.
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
		return errStopping
	}
	groups, err := d.Host.GroupStatus()
	if err != nil {
		return err
	}
	if err = cmp.Or(d.readyOrLastResort(groups), d.checkCaughtUp()); err == nil {
		d.health.started.Store(true)
	}
	return err
}

func (d *Daemon) readyOrLastResort(groups []node.Status) error {
	err := d.ready(groups, false)
	if err == errForwardsOnly && d.ready(groups, true) == nil && d.isLastResort() {
		return nil
	}
	return err
}

// isLastResort reports whether clients can reach the remaining shards only through a node that forwards requests, for example because
// all their voters are new. Peers do not count such a node as ready, so all of them stay in the load balancer.
func (d *Daemon) isLastResort() bool {
	verdict := task.NewMailbox[bool](d.rt)
	d.rt.Go(func() { // a slow task must not delay the check
		asking, cancel := d.rt.WithTimeout(d.running, lastResortTimeout/2, nil)
		defer cancel()
		verdict.Put(d.Members.IsLastResort(asking))
	})
	ctx, cancel := d.rt.WithTimeout(d.running, lastResortTimeout, nil)
	defer cancel()
	isLast, err := verdict.Take(ctx)
	d.traceLastResort(isLast, err)
	return isLast
}

// readiness returns why peers should not leave their clients to an open node with these groups, or nil.
func (d *Daemon) readiness(groups []node.Status) error {
	return cmp.Or(d.ready(groups, false), d.checkCaughtUp())
}

// ready is like readiness, but ignores whether the node has caught up. A last resort needs no leader in its own shards.
func (d *Daemon) ready(groups []node.Status, isLastResort bool) error {
	all, control := host.SplitControl(groups)
	f := readyFacts{
		groups: groups, lastResort: isLastResort, started: d.health.started.Load(), stopping: d.health.stopping.Load(),
		left: d.Members.HasLeft(all), joining: d.Members.IsJoining(all), informed: d.isInformed(all, control),
		reachesMajority: d.Members.ReachesMajority(), reachesLeader: d.Members.ReachesLeader(all), partitioned: d.Members.IsPartitioned(),
		settingsErr: d.Settings.Ready(), timeErr: d.checkTime(),
	}
	for _, s := range groups {
		if isLeaderless(s) && d.Members.IsLost(s) {
			f.lost = append(f.lost, s.Shard)
		}
	}
	return f.verdict(d.cfg.Tracer)
}

// isInformed reports whether the node need not wait for a peer's node registry. The only voter of the registry's home has the latest
// version, and may have no peer left to ask. That of another shard stops waiting for its peers, because no other node can serve the shard.
func (d *Daemon) isInformed(all []node.Status, control *node.Status) bool {
	home := cmp.Or(control, &all[0])
	leadsAlone := func(s node.Status) bool { return s.Leading && s.Members.IsOnly(d.Marker.Node) }
	return d.Members.IsInformed() || leadsAlone(*home) || d.uptime() > informTimeout && slices.ContainsFunc(all, leadsAlone)
}

// readyFacts are the inputs of the decision about readiness.
type readyFacts struct {
	groups     []node.Status  // the local replicas, including that of the control group
	lost       []node.ShardID // the groups of this node that have too few voters up to elect a leader
	lastResort bool

	started, stopping                           bool // see healthChecks
	left, joining, informed                     bool
	reachesMajority, reachesLeader, partitioned bool
	settingsErr, timeErr                        error
}

func isLeaderless(s node.Status) bool { return host.IsMember(s) && s.Leader == 0 }

func (f *readyFacts) isElecting(s node.Status) bool {
	return isLeaderless(s) && !slices.Contains(f.lost, s.Shard)
}

// count returns the number of shards, of those that have this node as a member, and of those among them that have a leader.
// A leadership transfer counts as a leader: a load balancer whose checks happen to hit two of them would abort the node's requests.
func (f *readyFacts) count() (shards, members, led int) {
	all, _ := host.SplitControl(f.groups)
	for _, s := range all {
		if !host.IsMember(s) {
			continue
		}
		if members++; s.Leader != 0 || s.AwaitsSuccessor {
			led++
		}
	}
	return len(all), members, led
}

// verdict returns why the node is not ready, or nil. It depends on the facts alone. tracer may be nil.
func (f *readyFacts) verdict(tracer node.Tracer) (err error) {
	if tracer != nil {
		defer f.traceVerdict(tracer, &err)
	}
	shards, members, led := f.count()
	if f.lastResort {
		led++
	}
	switch {
	case f.stopping:
		return errStopping
	case f.left: // it still forwards requests until it is stopped
		return errRemoved
	case f.joining: // it forwards requests, but a rolling restart must wait for it
		return errNew
	case members > 0 && led == 0 && members < shards && f.reachesMajority, led == 0 && !f.reachesMajority && f.reachesLeader:
		return errForwardsOnly
	case members > 0 && led == 0:
		return errNoLeader
	case !f.started && slices.ContainsFunc(f.groups, f.isElecting): // a rolling restart waits until all replicas follow a leader
		return errJustStarted
	case f.partitioned:
		return errPartitioned
	case !f.informed && !f.started, members == 0 && !f.reachesMajority: // a node that has served alone stays ready when another joins
		return errUnreachable
	}
	return cmp.Or(f.settingsErr, f.timeErr)
}

const (
	// lastResortTimeout limits the wait for peers within a readiness check, whose usual timeout is one second.
	lastResortTimeout = 600 * time.Millisecond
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
func (d *Daemon) othersVote(s node.Status) bool {
	if s.Members.IsEmpty() {
		return s.Shard != node.ControlShard
	}
	return slices.ContainsFunc(s.Members.Voters, func(id node.NodeID) bool { return id != d.Marker.Node })
}
