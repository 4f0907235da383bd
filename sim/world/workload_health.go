package world

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/health"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// The operator runs sqsd doctor and sqsd safe-to-stop at any node: at random times, just after faults, during an outage, and at the end.
// A survey takes time, so the verdicts are compared with what was true for all of it:
//
//   - A cluster with a lasting defect is not healthy, and nodes without which a group has no quorum are not safe to stop.
//   - A cluster without recent faults or changes has no problems but its defects. Nodes are safe to stop if each of their groups has a
//     leader and a quorum of other voters without recent faults.
//
// The operator also acts on the verdicts: see workload_health_trial.go.

var healthWorkload = workload{
	stream: "surveys",
	// A survey spreads the node registry, which could hide a bug in its distribution, so some runs have none.
	draw:  func(p *Plan, r engine.Random) { p.surveys = oneOf(r, 0, 4, 4) },
	setUp: func(w *World) { w.verdicts = newVerdicts(w) },
	start: func(w *World) { w.verdicts.start() },
	end:   func(w *World) { w.verdicts.finish() },
	probes: rarities{
		probeHealthy: common, probeUnhealthy: common, probeSafe: common, probeUnsafe: common, probeDisrupted: {Default: 200},
		probeServesAfterStop: {Default: 60, Placement: 30},
	},
}

// These probes record which verdict the simulator has required.
const (
	probeHealthy   replica.Probe = "verdict: must be healthy"
	probeUnhealthy replica.Probe = "verdict: must not be healthy"
	probeSafe      replica.Probe = "verdict: must be safe to stop"
	probeUnsafe    replica.Probe = "verdict: must not be safe to stop"
)

// verdicts runs the surveys of a run.
type verdicts struct {
	world   *World
	random  engine.Random
	history *healthHistory
	healthy *invariant[time.Duration]
	trials  *trials
	left    int // surveys that faults may still trigger
}

func newVerdicts(w *World) *verdicts {
	v := &verdicts{w, w.stream("verdicts"), newHealthHistory(w), forbidEarlyRepairs(w), newTrials(w), w.plan.surveys}
	w.on.injected.Subscribe(func(FaultEvent) {
		if v.left > 0 && v.random.Chance(30) {
			v.left--
			v.surveyWithin(oneOf(v.random, time.Millisecond, time.Second))
		}
	})

	w.on.stopBegan.Subscribe(func(*process) { v.surveyWithin(time.Second) })
	w.on.memberCommand.Subscribe(func(c memberCommand) {
		if !c.ended && (c.name == "remove" || c.name == "empty") && v.random.Chance(50) {
			v.surveyWithin(time.Second)
		}
	})

	w.on.recoveryStep.Subscribe(func(*process) { v.surveyWithin(oneOf(v.random, time.Millisecond, 2*calmTime)) })
	return v
}

func (v *verdicts) start() {
	for range v.world.plan.surveys {
		v.surveyWithin(v.world.plan.Chaos + v.world.plan.settle)
	}
}

func (v *verdicts) surveyWithin(d time.Duration) {
	if v.world.plan.surveys > 0 {
		v.world.After(v.random.Duration(0, d), func() { v.survey(v.anyNode(), func(*health.Problem) {}) })
	}
}

// finish waits until a node reports only problems that need an operator.
func (v *verdicts) finish() {
	if w := v.world; w.plan.surveys > 0 {
		w.operator.awaitEnd(v.awaitSurvey)
	}
}

// awaitSurvey runs a survey to its end, and describes a problem that the simulator cannot account for.
func (v *verdicts) awaitSurvey() string { return v.awaitSurveyAt(v.anyNode()) }

func (v *verdicts) anyNode() *process { return oneOf(v.random, v.world.cluster()...) }

// surveyWithFailedQuery asks a node whose drain is the only defect, and fails one of the queries that could reveal it.
func (v *verdicts) surveyWithFailedQuery(at *process) {
	if w := v.world; w.plan.surveys > 0 && !w.plan.faultFree && at.open {
		at.setDrained(true)
		w.operator.failingQuery[at] = v.random.Between(1, 4)
		v.awaitSurveyAt(at)
		undrainAll(w)
	}
}

func (v *verdicts) awaitSurveyAt(at *process) string {
	w := v.world
	wrong := "sqsd doctor does not respond"
	ended := false

	v.survey(at, func(unfounded *health.Problem) {
		ended = true
		wrong = ""
		if unfounded != nil {
			wrong = "sqsd doctor still reports " + problemText(*unfounded)
		}
	})
	w.Until(w.Now()+commandTimeout, func() bool { return ended })
	return wrong
}

// survey checks the verdicts of a node. If the node responds, it calls then with a problem that the simulator cannot account for, or nil.
func (v *verdicts) survey(at *process, then func(unfounded *health.Problem)) {
	w := v.world
	w.operator.runAt(at, "doctor", commandTimeout, func(ctx context.Context, at *process) error {
		facts := v.history.watch()
		defer facts.stop()
		s := at.daemon.Survey(ctx)
		facts.sample()

		verdict := s.Verdict()
		var unfounded *health.Problem
		if i := slices.IndexFunc(verdict.Problems, func(p health.Problem) bool { return !facts.accountsFor(p.Kind) }); i >= 0 {
			unfounded = &verdict.Problems[i]
		}

		if !w.faults.hasLostMajority() { // else no guarantee holds
			v.checkHealth(at, verdict, unfounded, facts)
			v.checkLeaderless(at, s, verdict)
			v.trials.noteStatus(at, facts.from, verdict)
			for _, p := range w.cluster() {
				v.checkStop(at, s, facts, p.metadata.Node)
				v.checkStop(at, s, facts, p.metadata.Node, v.anyNode().metadata.Node)
			}
		}
		then(unfounded)
		return nil
	}, func(error) {})
}

func (v *verdicts) checkHealth(at *process, verdict *health.Verdict, unfounded *health.Problem, facts *healthFacts) {
	w := v.world
	calm := facts.isCalm()
	for _, d := range facts.lasting {
		w.probe(probeUnhealthy)
		if verdict.Healthy || (calm && len(verdict.Of(d.kind)) == 0) {
			engine.Violate(model.Live, "", "sqsd doctor at node %d does not report that %s", at.id, d.text)
		}
	}

	isHealthy := func(id topology.NodeID) bool { return w.isCurrent(id) && facts.isUndisturbed(w.byNode(id)) }
	for _, p := range verdict.Of(health.DiskStalled, health.Blocked) {
		if slices.ContainsFunc(p.Nodes, isHealthy) {
			engine.Violate(model.Live, "", "sqsd doctor at node %d blames a healthy node: %s", at.id, problemText(p))
		}
	}

	if !calm {
		return
	}
	w.probe(probeHealthy)
	if unfounded != nil {
		engine.Violate(model.Live, "", "sqsd doctor at node %d reports %s, without a cause", at.id, problemText(*unfounded))
	}

	if len(facts.ever) == 0 && w.wasAllConnected(facts.from-calmTime) {
		v.healthy.endAll()
		v.healthy.begin(w.plan.cluster.placement.replaceAfter)
	}
}

// checkLeaderless checks that a verdict names each initial shard for which its survey found no leader. Most elections are too short to be
// lasting defects.
func (v *verdicts) checkLeaderless(at *process, s *health.Survey, verdict *health.Verdict) {
	reported := verdict.Shards(health.Electing, health.Blocked, health.NoQuorum, health.NoReplica)
	for shard := range topology.ShardID(v.world.plan.cluster.first()) {
		if view, _, found := s.Group(shard); found && view.Leader == 0 && !slices.Contains(reported, shard) {
			engine.Violate(model.Live, "", "sqsd doctor at node %d does not report that %v has no leader", at.id, model.Shard(shard))
		}
	}
}

func (v *verdicts) checkStop(at *process, s *health.Survey, facts *healthFacts, stopped ...topology.NodeID) {
	w := v.world
	verdict, _ := s.SafeToStop(stopped...) // not safe if it does not know the nodes
	isStopped := func(id topology.NodeID) bool { return slices.Contains(stopped, id) }
	mustBeSafe := facts.isSettled() && facts.isUndisturbed(at) &&
		!slices.ContainsFunc(stopped, func(id topology.NodeID) bool { return !w.seen.Registry.HasStarted(id) })

	for _, g := range w.groups() {
		voters := w.seen.Members.Of[g].Voters
		mayVote := func(id topology.NodeID) bool { return !isStopped(id) && !facts.cannotVote(id, g) }
		canVote := func(id topology.NodeID) bool { return mayVote(id) && facts.isUndisturbed(w.machineOf(id)) }
		mustBeSafe = mustBeSafe && lists.Count(voters, canVote) >= check.Quorum(len(voters)) && facts.hasSteadyLeader(g)

		for _, set := range [][]topology.NodeID{voters, facts.afterRemoval(voters)} {
			left := lists.Count(set, mayVote)
			if left >= check.Quorum(len(set)) || !slices.ContainsFunc(set, isStopped) || w.causes.votersSince(topology.ShardID(g)) >= facts.from {
				continue
			}
			w.probe(probeUnsafe)
			if verdict.Safe {
				engine.Violate(model.Live, "", "node %d calls it safe to stop nodes %v, which leaves %v only %d of its voters %v", at.id,
					verdict.Nodes, model.Shard(g), left, set)
			}
		}
	}

	if !mustBeSafe {
		return
	}
	w.probe(probeSafe)
	if !verdict.Safe {
		engine.Violate(model.Live, "", "node %d calls it unsafe to stop nodes %v, although all groups keep a quorum: %v", at.id, verdict.Nodes,
			verdict.Blockers)
	}
}

func problemText(p health.Problem) string {
	return fmt.Sprintf("%q for shards %v and nodes %v (%s)", p.Kind, p.Shards, p.Nodes, p.Detail)
}

// The facts derive "What healthy means" (docs/reference/health.md) from the machines, the committed logs and the fault record. They take
// only the names of the problems from package health.

const (
	// calmTime is how long after a fault or a change a verdict may still be negative: two rounds of the controller, and a reconnection.
	calmTime = 7 * time.Second
	// factsEvery is how often the facts are sampled during a survey.
	factsEvery = 10 * time.Millisecond
	// recentDrop is how long a dropped copy must be reported.
	recentDrop = time.Hour
)

// healthHistory follows the committed state of the groups.
type healthHistory struct {
	world       *World
	changedAt   time.Duration // the time of the latest change to a membership, a format or the registry
	signalledAt map[*process]time.Duration
	groups      [groupIDs]struct {
		replica.Status
		droppedAt time.Time // in queue time
	}
}

func newHealthHistory(w *World) *healthHistory {
	h := &healthHistory{world: w, signalledAt: map[*process]time.Duration{}}
	w.on.stopBegan.Subscribe(func(p *process) { h.signalledAt[p] = w.Now() })
	w.on.MembersChanged.Subscribe(func(event.Members) { h.changedAt = w.Now() })
	w.on.RegistryChanged.Subscribe(func(*controller.Registry) { h.changedAt = w.Now() })
	w.on.RolledBack.Subscribe(func(e event.Rollback) { h.groups[e.Shard].droppedAt = time.Time{} })
	w.on.GroupAdvanced.Subscribe(func(e event.Progress) {
		g := &h.groups[e.Shard]
		s := e.Status
		if s.FanOut.Dropped > g.FanOut.Dropped {
			g.droppedAt = time.UnixMilli(int64(s.Time))
		}
		if s.Format != g.Format {
			h.changedAt = w.Now()
		}
		g.Status = *s
	})
	return h
}

// defect is a reason why the cluster is not healthy.
type defect struct {
	kind health.Kind
	text string
	// voter does not count toward the quorum of group because of it. It is 0 if the defect costs no vote.
	voter topology.NodeID
	group int
}

// healthFacts is what was true during one survey.
type healthFacts struct {
	*healthHistory
	from          time.Duration
	committed     [groupIDs]uint64 // when the survey began
	lasting, ever []defect         // the defects present in every sample, and in any
	stopped       bool
}

// watch samples the facts until they are stopped.
func (h *healthHistory) watch() *healthFacts {
	f := &healthFacts{healthHistory: h, from: h.world.Now(), committed: h.world.seen.Members.Applied}
	for _, g := range h.world.groups() {
		if leader := h.world.leaderOf(g); leader != nil { // a follower can apply an entry first, and crash before anyone asks it
			f.committed[g] = min(f.committed[g], leader.status(g).Applied)
		}
	}

	f.lasting = f.defects()
	f.ever = slices.Clone(f.lasting)
	f.keepSampling()
	return f
}

func (f *healthFacts) keepSampling() {
	f.world.After(factsEvery, func() {
		if !f.stopped {
			f.sample()
			f.keepSampling()
		}
	})
}

func (f *healthFacts) stop() { f.stopped = true }

func (f *healthFacts) sample() {
	now := f.defects()
	f.lasting = slices.DeleteFunc(f.lasting, func(d defect) bool { return !slices.Contains(now, d) })
	f.ever = lists.AppendNew(f.ever, now...)
}

// defects returns the reasons why the cluster is not healthy now. A node ID is current if a machine of the cluster, running or not, has it
// and has not staged other metadata for its next start. A copy is a topic's message on its way to a subscribed queue.
func (f *healthFacts) defects() (all []defect) {
	w := f.world
	registry := w.seen.Registry.Latest
	see := func(is bool, kind health.Kind, format string, subject any) {
		if is {
			all = append(all, defect{kind: kind, text: fmt.Sprintf(format, subject)})
		}
	}

	wanted := w.replicationFactor()
	switch {
	case len(registry.Lost()) == 0:
	case registry.ActiveNodes() == 1 && registry.ReplicationFactor() == 1 && f.changedAt >= f.from-calmTime:
		wanted = 1 // a tolerance: a sole survivor's mistaken --replicas counts until the controller records its correction
	case wanted == 0:
		wanted = 2 // at least; how many more depends on the removals before the recovery
	}

	for _, g := range w.groups() {
		m := w.seen.Members.Of[g]
		state := &f.groups[g]
		name := model.Shard(g)
		see(len(m.Voters) < wanted, health.TooFewNodes, "%v has too few replicas", name)
		see(len(m.Learners) > 0, health.Rebalancing, "%v has a learner", name)
		isCut := func(id topology.NodeID) bool {
			return slices.ContainsFunc(m.Voters, func(peer topology.NodeID) bool { return f.isCut(id, peer) })
		}
		see(slices.ContainsFunc(m.Voters, isCut), health.Disconnected, "two voters of %v do not reach each other", name)
		see(state.AwaitsImport, health.AwaitsImport, "%v waits for an import", name)
		see(state.Format < codec.NewestFormat && g != controlGroup, health.Upgrading, "%v is in an older format", name)
		see(f.isRecent(state.droppedAt), health.DroppedCopies, "%v has dropped a copy", name)

		for _, id := range m.Voters {
			if kind, text := f.voterDefect(id, g); text != "" {
				all = append(all, defect{kind, fmt.Sprintf("voter %d of %v %s", id, name, text), id, g})
			}
		}
	}

	see(registry.Shards > max(registry.Settled, w.plan.cluster.first()), health.Splitting, "a split to %d shards is pending", registry.Shards)
	for _, n := range registry.Nodes {
		see(n.State == controller.Leaving, health.Leaving, "node %d is leaving", n.ID)
		see(n.State == controller.Active && !n.Started, health.Joining, "node %d has joined but not started", n.ID)
		if n.State == controller.Removed || !n.Started {
			continue
		}

		succeeds := func(later controller.Node) bool {
			return later.ID > n.ID && later.Address == n.Address && w.isCurrent(later.ID)
		}
		isFormerID := slices.ContainsFunc(registry.Nodes, succeeds) // a defect only while a group has it
		see(!w.isCurrent(n.ID) && !isFormerID, health.Unreachable, "node %d is gone but not removed", n.ID)

		if w.isCurrent(n.ID) {
			p := w.byNode(n.ID)
			see(p.quarantine != nil && p.metadata.KeepQuarantine, health.KeepsData, "node %d keeps quarantined data", n.ID)
			see(p.quarantine != nil && !p.metadata.KeepQuarantine, health.Rejoining, "node %d has quarantined data", n.ID)
			see(n.State == controller.Active && !n.Replicated, health.Joining, "node %d waits for its replicas", n.ID)
			see(p.status(0).Drained, health.Drained, "node %d is drained", n.ID)
		}
	}
	return all
}

// isRecent reports whether a drop is recent by the clocks of all machines.
func (f *healthFacts) isRecent(drop time.Time) bool {
	isLater := func(p *process) bool {
		return time.UnixMilli(int64(p.hardware.wall())).Sub(drop) > recentDrop-time.Minute
	}
	return !slices.ContainsFunc(f.world.cluster(), isLater)
}

// voterDefect returns why a voter cannot acknowledge a send, or "".
func (f *healthFacts) voterDefect(id topology.NodeID, group int) (health.Kind, string) {
	switch p := f.world.byNode(id); {
	case !f.world.isCurrent(id):
		return health.Unreachable, "is gone"
	case !p.open || p.paused:
		return health.Unreachable, fmt.Sprint("has been silent since ", model.TrueTime(p.silentSince))
	case p.disk.Space() != replica.SpaceOK:
		return health.LowDisk, "is low on disk space"
	case f.isStopping(p) && len(f.world.seen.Members.Of[group].Voters) > 1:
		return health.Stopping, "is shutting down"
	case max(p.status(group).Last, p.status(group).Applied) < f.committed[group]:
		return health.Lagging, "lacks committed entries"
	}
	return "", ""
}

// cutNoticed is how long two running nodes may take to detect a blocked link.
const cutNoticed = beatTimeout + 2*beatEvery

// isCut reports whether two nodes must have noticed before the survey that their link is blocked.
func (f *healthFacts) isCut(a, b topology.NodeID) bool {
	isBlocked := func(p, q *process) bool {
		l := f.world.network.link(p.id, q.id)
		return l.Blocked && max(l.BlockedSince, l.CloggedUntil, p.resumedAt) < f.from-cutNoticed
	}
	p, q := f.world.byNode(a), f.world.byNode(b)
	return p != nil && q != nil && isBlocked(p, q) && isBlocked(q, p)
}

// afterRemoval omits a voter that has been leaving since before the survey, if no other node can take its place.
func (f *healthFacts) afterRemoval(voters []topology.NodeID) []topology.NodeID {
	registry := f.world.seen.Registry.Latest
	i := slices.IndexFunc(voters, func(id topology.NodeID) bool { return registry.Is(id, controller.Leaving) })
	if i < 0 || f.changedAt >= f.from || registry.ActiveNodes() >= len(voters) {
		return voters
	}
	return slices.Delete(slices.Clone(voters), i, i+1)
}

// isStopping reports whether a machine has had the time to act on the signal to shut down.
func (f *healthFacts) isStopping(p *process) bool {
	w := f.world
	since := f.signalledAt[p]
	return p.closed || (p.stopping && w.Now() > since+w.plan.cluster.tick && w.wasFaultless([]*process{p}, since))
}

func (f *healthFacts) cannotVote(id topology.NodeID, group int) bool {
	return slices.ContainsFunc(f.lasting, func(d defect) bool { return d.voter == id && d.group == group })
}

// accountsFor reports whether a cluster at rest has reason to report a kind of problem.
func (f *healthFacts) accountsFor(kind health.Kind) bool {
	w := f.world
	switch {
	case kind == health.DroppedCopies:
		return slices.ContainsFunc(w.groups(), func(g int) bool { return f.groups[g].FanOut.Dropped > 0 })
	case kind == health.TooFewNodes && len(w.seen.Registry.Latest.Lost()) > 0 && len(w.cluster()) < 3:
		return true
	}
	return slices.ContainsFunc(f.ever, func(d defect) bool { return d.kind == kind })
}

// isCalm reports whether nothing has happened recently that a verdict could report.
func (f *healthFacts) isCalm() bool {
	w := f.world
	return f.isSettled() && misplacement(w) == "" &&
		!w.plan.cluster.placement.large && // growing queues may start a rebalance at any time
		!slices.ContainsFunc(w.cluster(), func(p *process) bool { return !f.isUndisturbed(p) }) &&
		!slices.ContainsFunc(w.groups(), func(g int) bool { return !f.hasSteadyLeader(g) })
}

// isSettled reports whether no change of the cluster is recent or in progress.
func (f *healthFacts) isSettled() bool {
	w := f.world
	changes := func(d defect) bool {
		return d.kind == health.Rebalancing || d.kind == health.Leaving || d.kind == health.Splitting
	}
	hasSurplus := func(g int) bool { return len(w.seen.Members.Of[g].Voters) > w.plan.votersOf(g, len(w.cluster())) }
	switch {
	case f.changedAt >= f.from-calmTime: // a recent change
		return false
	case !w.operator.isIdle(), w.disaster.running: // the operator is at work
		return false
	case slices.ContainsFunc(f.ever, changes), slices.ContainsFunc(w.groups(), hasSurplus): // the controller is at work
		return false
	}
	return w.faults.divergence == nil || w.faults.divergence.over
}

// isUndisturbed reports whether a machine and its links have had no recent fault.
func (f *healthFacts) isUndisturbed(p *process) bool {
	f.world.causes.update()
	return !p.stopping && !slices.ContainsFunc(f.world.causes.all, func(c *cause) bool { return c.involves(p) && c.to >= f.from-calmTime })
}

// hasSteadyLeader reports whether one undisturbed machine has led a group during the whole survey, and no frame was lost.
func (f *healthFacts) hasSteadyLeader(group int) bool {
	record := &f.world.causes.shards[group]
	return record.lastNoise < f.from-time.Second && slices.ContainsFunc(record.leaders, func(l leadership) bool {
		return l.from < f.from && l.to == engine.Forever && f.isUndisturbed(l.at)
	})
}
