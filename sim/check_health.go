package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/health"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// The operator runs sqsd doctor and sqsd safe-to-stop at any node: at random times, just after faults, during an outage, and at the end.
// A survey takes time, so the verdicts are compared with what was true for all of it (check_health_facts.go):
//
//   - A cluster with a lasting defect is not healthy, and nodes without which a group has no quorum are not safe to stop.
//   - A cluster without recent faults or changes has no problems but its defects. Nodes are safe to stop if each of their groups has a
//     leader and a quorum of other voters without recent faults.

// At these probes the simulator has required a certain verdict.
const (
	probeHealthy   node.Probe = "verdict: must be healthy"
	probeUnhealthy node.Probe = "verdict: must not be healthy"
	probeSafe      node.Probe = "verdict: must be safe to stop"
	probeUnsafe    node.Probe = "verdict: must not be safe to stop"
)

// verdicts runs the surveys of a run.
type verdicts struct {
	world   *World
	random  engine.Random
	history *healthHistory
	left    int // surveys that faults may still trigger
}

func newVerdicts(w *World) *verdicts {
	v := &verdicts{w, engine.NewRandom(w.plan.environment(), "verdicts"), newHealthHistory(w), w.plan.surveys}
	w.on.injected.Subscribe(func(FaultEvent) {
		if v.left > 0 && v.random.Chance(30) {
			v.left--
			v.surveyWithin(oneOf(v.random, time.Millisecond, time.Second))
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
		v.world.After(v.random.Duration(0, d), func() { v.survey(func(*health.Problem) {}) })
	}
}

// finish waits until a node reports no problem but those that only an operator can end.
func (v *verdicts) finish() {
	w := v.world
	if w.plan.surveys == 0 {
		return
	}
	w.operator.awaitEnd(v.awaitSurvey)
}

// awaitSurvey runs a survey to its end, and describes a problem that the simulator cannot account for.
func (v *verdicts) awaitSurvey() string {
	w := v.world
	wrong, ended := "sqsd doctor does not respond", false
	v.survey(func(unfounded *health.Problem) {
		if wrong, ended = "", true; unfounded != nil {
			wrong = "sqsd doctor still reports " + problemText(*unfounded)
		}
	})
	w.Until(w.Now()+commandTimeout, func() bool { return ended })
	return wrong
}

// survey checks the verdicts of any node. If that responds, then gets a problem that the simulator cannot account for, or nil.
func (v *verdicts) survey(then func(unfounded *health.Problem)) {
	w := v.world
	w.operator.runAt(oneOf(v.random, w.cluster()...), "doctor", commandTimeout, func(ctx context.Context, at *process) error {
		facts := v.history.watch()
		defer facts.stop()
		s := at.daemon.Survey(ctx)
		facts.sample()
		verdict, unfounded := s.Verdict(), (*health.Problem)(nil)
		if i := slices.IndexFunc(verdict.Problems, func(p health.Problem) bool { return !facts.accountsFor(p.Kind) }); i >= 0 {
			unfounded = &verdict.Problems[i]
		}
		if !w.faults.hasLostMajority() { // else no guarantee holds
			v.checkHealth(at, verdict, unfounded, facts)
			v.checkLeaderless(at, s, verdict)
			for _, p := range w.cluster() {
				v.checkStop(at, s, facts, p.marker.Node)
				v.checkStop(at, s, facts, p.marker.Node, oneOf(v.random, w.cluster()...).marker.Node)
			}
		}
		then(unfounded)
		return nil
	}, func(error) {})
}

func (v *verdicts) checkHealth(at *process, verdict *health.Verdict, unfounded *health.Problem, facts *healthFacts) {
	w, calm := v.world, facts.isCalm()
	for _, d := range facts.lasting {
		w.probe(probeUnhealthy)
		if verdict.Healthy || calm && len(verdict.Of(d.kind)) == 0 {
			engine.Violate(model.Live, "", "sqsd doctor at node %d does not report that %s", at.id, d.text)
		}
	}
	if !calm {
		return
	}
	if w.probe(probeHealthy); unfounded != nil {
		engine.Violate(model.Live, "", "sqsd doctor at node %d reports %s, without a cause", at.id, problemText(*unfounded))
	}
}

// checkLeaderless checks that a verdict names each initial shard for which its survey found no leader. Most elections are too short to be
// lasting defects.
func (v *verdicts) checkLeaderless(at *process, s *health.Survey, verdict *health.Verdict) {
	reported := verdict.Shards(health.Electing, health.NoQuorum, health.NoReplica)
	for shard := range node.ShardID(v.world.plan.cluster.first()) {
		if view, _, found := s.Group(shard); found && view.Leader == 0 && !slices.Contains(reported, shard) {
			engine.Violate(model.Live, "", "sqsd doctor at node %d does not report that %v has no leader", at.id, model.Shard(shard))
		}
	}
}

func (v *verdicts) checkStop(at *process, s *health.Survey, facts *healthFacts, stopped ...node.NodeID) {
	w := v.world
	verdict, _ := s.SafeToStop(stopped...) // not safe if it does not know the nodes
	isStopped := func(id node.NodeID) bool { return slices.Contains(stopped, id) }
	mustBeSafe := facts.isSettled() && facts.isUndisturbed(at) &&
		!slices.ContainsFunc(stopped, func(id node.NodeID) bool { return !w.seen.Registry.HasStarted(id) })
	for _, g := range w.groups() {
		voters, left, certain := w.seen.Members.Of[g].Voters, []node.NodeID(nil), 0
		for _, id := range voters {
			if !isStopped(id) && !facts.cannotVote(id, g) {
				if left = append(left, id); facts.isUndisturbed(w.machineOf(id)) {
					certain++
				}
			}
		}
		quorum, possible := check.Quorum(len(voters)), facts.mostConnected(left)
		mustBeSafe = mustBeSafe && certain >= quorum && facts.hasSteadyLeader(g)
		if possible >= quorum || !slices.ContainsFunc(voters, isStopped) || w.causes.votersSince(node.ShardID(g)) >= facts.from {
			continue
		}
		if w.probe(probeUnsafe); verdict.Safe {
			engine.Violate(model.Live, "", "node %d calls it safe to stop nodes %v, which leaves %v only %d of its voters %v", at.id,
				verdict.Nodes, model.Shard(g), possible, voters)
		}
	}
	if !mustBeSafe {
		return
	}
	if w.probe(probeSafe); !verdict.Safe {
		engine.Violate(model.Live, "", "node %d calls it unsafe to stop nodes %v, although all groups keep a quorum: %v", at.id, verdict.Nodes,
			verdict.Blockers)
	}
}

func problemText(p health.Problem) string {
	return fmt.Sprintf("%q for shards %v and nodes %v (%s)", p.Kind, p.Shards, p.Nodes, p.Detail)
}
