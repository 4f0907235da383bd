package world

import (
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// Every response to a readiness check is compared with the table "Readiness" in docs/reference/cluster-rules.md. A node may give only a
// reason that can be true, and must not be ready while one is certainly true. Faults of other nodes excuse neither.
//
// Two short gaps are tolerated. A node that knows no leader of another shard may be unready during a leadership transfer, and a restarted
// node may lose a leader again just after it has become ready.
//
// Blind spots: the rules that need a fault-free link are off under load, on links of limited bandwidth, and with changing addresses.

// unreadyReason is a row of that table.
type unreadyReason struct {
	prefix    string
	may, must func(*readyRecord) bool // must is nil if another check covers it
}

// unreadyReasons has longer prefixes first.
var unreadyReasons = []unreadyReason{
	{"this node is starting or waiting to join", (*readyRecord).mayBeOpening, nil},
	{"this node is new", (*readyRecord).mayBeNew, (*readyRecord).isNew},
	{"this node is catching up", (*readyRecord).mayBeStarting, nil},
	{"some shards have no leader: this node has just started", (*readyRecord).maySeekLeader, nil},
	{"some shards have no leader", (*readyRecord).mayKnowNoLeader, (*readyRecord).knowsNoLeader},
	{"some shards wait for the upgrade of their data format", (*readyRecord).mayAwaitUpgrade, (*readyRecord).awaitsUpgrade},
	{"too few of the other nodes can be reached: a peer reaches more", (*readyRecord).mayBePartitioned, (*readyRecord).isPartitioned},
	{"too few of the other nodes can be reached", (*readyRecord).mayReachTooFew, (*readyRecord).reachesNoPeer},
	{"this node has not confirmed the cluster's settings", (*readyRecord).mayBeUnconfirmed, (*readyRecord).lacksSettings},
	{"this node has not confirmed the time", (*readyRecord).mayBeUnconfirmed, (*readyRecord).lacksTime},
	{"this node lacks the cluster's encryption key", (*readyRecord).mayLackKey, (*readyRecord).lacksKey},
	{"this node is about to stop", func(r *readyRecord) bool { return r.stopping }, nil},
	{"this node was removed from the cluster", (*readyRecord).mayBeRemoved, nil},
}

// readyRecord is what the simulator has seen of a node in one boot.
type readyRecord struct {
	*process
	all    []*readyRecord // by machine
	groups [groupIDs]struct {
		led   bool          // the replica is a member and knows a leader
		since time.Duration // when that last changed

		isMember bool // unlike member.status, it is set before the replica first advances
	}
	startRecord

	began                 time.Duration // of the latest readiness check
	oldLeaderAt           time.Duration // when any replica last led in a format that does not serve
	firstReady, unreadyAt time.Duration // when the first check passed, or 0, and when the latest one failed
	// These have the latest check at which the node had no connection, some, no majority, and not all.
	aloneAt, connectedAt, minorityAt, incompleteAt time.Duration
}

func checkReasons(w *World) {
	all := make([]*readyRecord, w.plan.cluster.nodes+w.plan.cluster.spares)
	w.on.Started.Subscribe(func(e event.Start) {
		all[e.Machine-1] = &readyRecord{process: w.machine(e.Machine), all: all, startRecord: newStartRecord(w), unreadyAt: w.Now()}
	})

	noteMember := func(e event.Progress) { all[e.Machine-1].groups[e.Shard].isMember = isMember(e.Status) }
	w.on.ReplicaOpened.Subscribe(noteMember)
	w.on.Advanced.Subscribe(noteMember)
	w.on.Advanced.Subscribe(func(e event.Progress) {
		r := all[e.Machine-1]
		s := e.Status
		g := &r.groups[e.Shard]
		if led := s.Leader != 0 && isMember(s); led != g.led {
			g.led = led
			g.since = w.Now()
		}
		r.followStart(s)

		for _, q := range all {
			if q != nil && s.Leader == r.metadata.Node && s.Format < check.ServedFormat {
				q.oldLeaderAt = w.Now()
			}
		}
	})

	w.on.readiness.Subscribe(func(e readiness) { all[e.machine.id-1].judge(e) })
}

func isMember(s *replica.Status) bool { return !s.Removed && s.Members.Has(s.Member) }

func (r *readyRecord) judge(e readiness) {
	w := r.world
	r.began = e.began
	r.noteConnections()
	if e.err != nil {
		r.unreadyAt = w.Now()
		i := slices.IndexFunc(unreadyReasons, func(u unreadyReason) bool { return strings.HasPrefix(e.err.Error(), u.prefix) })
		if (i >= 0 && !unreadyReasons[i].may(r)) || (i < 0 && w.wasSteady(r.process, r.process, e.began) && !r.hasFailedReplica()) {
			w.findings.Tolerable(model.Live, "", "node %d is not ready, for a reason that does not hold: %v", r.id, e.err)
		}
		return
	}

	for _, u := range unreadyReasons {
		if u.must != nil && r.open && u.must(r) {
			w.findings.Unavailable("", "node %d is ready, but must report: %s", r.id, u.prefix)
		}
	}

	if r.firstReady == 0 {
		r.firstReady = w.Now()
		r.checkSignal(r.openedAt)
	}
}

func (r *readyRecord) noteConnections() {
	now := r.world.Now()
	reached := 0
	known := 0
	if r.open {
		reached = r.transport.connected()
		known = len(r.transport.outgoing)
	}

	if reached == 0 {
		r.aloneAt = now
	} else {
		r.connectedAt = now
	}
	if reached+1 < check.Quorum(known+1) {
		r.minorityAt = now
	}
	if reached < known {
		r.incompleteAt = now
	}
}

// hasRunSince reports whether the node has been open and has had no fault of its own since an instant.
func (r *readyRecord) hasRunSince(since time.Duration) bool {
	return r.openedAt < since && r.world.wasSteady(r.process, r.process, since)
}

// hasServedSince reports whether a node has passed all checks since an instant, and not only as a last resort. r may be nil.
func (r *readyRecord) hasServedSince(since time.Duration) bool {
	if r == nil || !r.open || r.stopping {
		return false
	}
	return r.firstReady != 0 && max(r.firstReady, r.unreadyAt+fastCheckEvery) < since && r.hasKnownLeader(since)
}

func (r *readyRecord) hasKnownLeader(since time.Duration) bool {
	for _, g := range r.groups[:len(r.members)] {
		if g.led && g.since < since {
			return true
		}
	}
	return false
}

// reaches reports whether nothing has disturbed the node's communication with a machine since an instant.
func (r *readyRecord) reaches(q *process, since time.Duration) bool {
	w := r.world
	isNoisy := func(group int) bool { return w.causes.lostBetween(r.process, q, group, since) }
	return w.plan.cluster.moving == 0 && w.wasSteady(r.process, q, since) && !slices.ContainsFunc(w.groups(), isNoisy)
}

func (r *readyRecord) hasReplica() bool {
	return slices.ContainsFunc(r.members, func(m *member) bool { return isMember(&m.status) })
}

func (r *readyRecord) mayBeOpening() bool { return !r.open || r.openedAt >= r.began }

func (r *readyRecord) mayBeRemoved() bool {
	w := r.world
	id := r.metadata.Node
	return w.leavers.asked[id] || w.leavers.mayLeave(id) || w.disaster.strikes > 0 || r.metadata.Leaving
}

func (r *readyRecord) mayBeNew() bool {
	w := r.world
	since := r.began - calmTime
	isShort := func(g int) bool { return len(w.having(g)) < w.plan.votersOf(g, len(w.cluster())) }
	if n := w.seen.Registry.Latest.Node(r.metadata.Node); n != nil && n.Replicated {
		return !r.hasNothingToAwait()
	}
	return !r.hasNothingToAwait() || !w.wasAllConnected(since) || w.verdicts.history.changedAt > since ||
		slices.ContainsFunc(w.groups(), isShort)
}

// isNew covers a node that has joined a cluster with a node registry, and votes nowhere although a shard has too few replicas.
func (r *readyRecord) isNew() bool {
	w := r.world
	id := r.metadata.Node
	votes := func(g int) bool { return w.seen.Members.Of[g].IsVoter(id) }
	n := w.seen.Registry.Latest.Node(id)
	if n == nil || n.State != controller.Active || n.Replicated { // the registry does not list it as joining
		return false
	}
	return w.plan.joins(id) && !r.mayBeRemoved() && r.firstReady == 0 && !slices.ContainsFunc(w.groups(), votes)
}

func (r *readyRecord) mayBeStarting() bool {
	return (r.firstReady == 0 || r.firstReady >= r.began) && !r.hasNothingToAwait()
}

func (r *readyRecord) maySeekLeader() bool {
	for group := range r.replicas {
		if g := r.groups[group]; g.since >= r.began || (!g.led && (g.isMember || !r.hasRunSince(r.began-checkEvery))) {
			return r.mayBeStarting()
		}
	}
	return false
}

func (r *readyRecord) mayKnowNoLeader() bool {
	return !r.hasKnownLeader(r.began) && (r.minorityAt >= r.began || !r.hasNothingToAwait())
}

// knowsNoLeader allows for a leadership transfer, and for a last resort.
func (r *readyRecord) knowsNoLeader() bool {
	w := r.world
	since := r.began - w.plan.failover()
	hadLeader := false
	for shard, m := range r.members {
		if g := r.groups[shard]; g.led || g.since > since || (m.status.AwaitsSuccessor && r.termAt > since) {
			return false
		}
		hadLeader = hadLeader || slices.ContainsFunc(w.causes.shards[shard].leaders, func(l leadership) bool { return l.to >= since })
	}

	isBetter := func(q *readyRecord) bool {
		return q.hasServedSince(since) && r.reaches(q.process, since) && q.isWhole(since)
	}
	return r.hasReplica() && r.hasRunSince(since) && ((!hadLeader && len(r.members) == w.shards()) || slices.ContainsFunc(r.all, isBetter))
}

// mayAwaitUpgrade needs a leader that has not applied the upgrade, as after a restart. A node without replicas knows no shard's format.
func (r *readyRecord) mayAwaitUpgrade() bool {
	since := r.began - r.world.plan.cluster.tick - r.world.plan.promptness() // a leader that waits is observed only at its ticks
	return r.mayBeStarting() && (r.oldLeaderAt >= since || !r.world.wasAllConnected(since) || !r.hasReplica())
}

// awaitsUpgrade covers the first check that passes. Later only the new shard of a split can wait, and every node would fail alike.
func (r *readyRecord) awaitsUpgrade() bool {
	for group, g := range r.groups {
		if g.led && g.since < r.began && r.world.seen.Formats.ServedAt[group] == engine.Forever {
			return r.firstReady == 0
		}
	}
	return false
}

// isWhole reports whether the node has had no fault and no faulty link since an instant, in an unchanged cluster.
func (r *readyRecord) isWhole(since time.Duration) bool {
	return r.world.wasFaultless([]*process{r.process}, since) && r.world.verdicts.history.changedAt < since-calmTime
}

// mayBePartitioned requires a missing connection, and a shard whose leader may be out of reach.
func (r *readyRecord) mayBePartitioned() bool {
	w := r.world
	since := r.began - readyTime - w.plan.promptness()
	if !r.hasRunSince(since) {
		return true
	}
	isOutOfReach := func(g int) bool { return r.steadyLeader(g, since) == nil }
	return r.incompleteAt > since && (slices.ContainsFunc(w.groups(), isOutOfReach) || w.verdicts.history.changedAt > since)
}

func (r *readyRecord) isPartitioned() bool {
	w := r.world
	since := r.began - partitionNoticed - 3*time.Second // each round of gossip may wait for a silent peer

	isCut := func(l leadership) bool {
		link := w.network.link(l.at.id, r.id)
		return l.from < since && l.to > w.Now() && link.Blocked && link.BlockedSince < since
	}
	if !slices.ContainsFunc(w.causes.shards[:w.shards()], func(s shardRecord) bool { return slices.ContainsFunc(s.leaders, isCut) }) {
		return false
	}

	return r.hasRunSince(since) && slices.ContainsFunc(r.all, func(q *readyRecord) bool {
		return q.hasServedSince(since) && q.incompleteAt < since && q.isWhole(since) && r.reaches(q.process, since)
	})
}

func (r *readyRecord) mayReachTooFew() bool {
	since := r.began - deferralNoticed
	return (r.aloneAt > since && r.firstReady == 0) || !r.hasRunSince(since) || (r.minorityAt > since && !r.hasKnownLeader(r.began))
}

// reachesNoPeer covers a node without replicas, for which isCutOff does not hold.
func (r *readyRecord) reachesNoPeer() bool {
	since := r.began - deferralNoticed
	return !r.hasReplica() && r.connectedAt < since && r.hasRunSince(since) && !r.mayBeRemoved()
}

func (r *readyRecord) mayBeUnconfirmed() bool {
	return !r.hasNothingToAwait() || !r.world.wasAllConnected(r.began-calmTime)
}

// The simulator checks elsewhere when a node may confirm the settings and the time. Here its readiness must only agree with that.
// A node without a leader asks its peers during the check, and its state may change meanwhile.

func (r *readyRecord) lacksSettings() bool {
	return r.firstReady == 0 && !r.daemon.Settings.View().Confirmed
}
func (r *readyRecord) lacksTime() bool  { return r.hasKnownLeader(r.began) && r.daemon.AwaitsTime() }
func (r *readyRecord) mayLackKey() bool { return r.hasMistake(allMistakes) }
func (r *readyRecord) lacksKey() bool {
	return r.hasKnownLeader(r.began) && r.daemon.Settings.View().MissingKey() != nil
}
