package world

import (
	"context"
	"fmt"
	"slices"

	"sqsd/model/lists"
	"sqsd/node/control/membership"
	"sqsd/node/replica"
)

// During faults the operator tolerates the failure of most commands, so one that always failed would satisfy its postcondition. In a
// converged cluster they must succeed.

var commandsAtRestWorkload = workload{resting: checkCommandsSucceed, probes: rarities{probeOneWilling: {Default: 60, Placement: 30}}}

const probeOneWilling replica.Probe = "scenario: all nodes but one are drained"

func checkCommandsSucceed(w *World) {
	const failedQueryPercent = 50
	r := w.stream("commands at rest")
	if !w.plan.scenarios {
		return
	}

	at := oneOf(r, w.cluster()...)
	other := oneOf(r, w.cluster()...)
	if r.Chance(failedQueryPercent) {
		w.verdicts.surveyWithFailedQuery(at)
		return
	}

	mustSucceed(at, "members", listMembers)
	mustSucceed(at, "key create", rewriteUsers)
	mustSucceed(at, "queue list", func(ctx context.Context, at *process) error {
		_, err := gatherOverview(ctx, at, 1000)
		return err
	})

	if w.operator.isRedundant() {
		drainAllButOne(at, other)
	}
}

// drainAllButOne leaves each leader at most one right successor, which the invariant of a drain requires it to find.
func drainAllButOne(at, willing *process) {
	w := at.world
	others := slices.DeleteFunc(w.cluster(), func(p *process) bool { return p == willing })
	w.probe(probeOneWilling)

	mustChange(at, "drain", others[0])
	for _, p := range others[1:] { // the command would wait for groups that have no willing voter
		p.setDrained(true)
	}

	w.Until(w.Now()+w.plan.failover()+w.plan.handover(), nil)
	w.verdicts.awaitSurvey()

	mustChange(at, "undrain", others[0])
	undrainAll(w)
}

// listMembers fails unless a node describes each member as the simulator knows it.
func listMembers(_ context.Context, at *process) error {
	w := at.world
	got, err := at.daemon.Members.Status()
	if err != nil {
		return err
	}
	for _, p := range w.cluster() {
		want := membership.MemberStatus{ID: p.metadata.Node, Address: p.daemonConfig().Address, Zone: w.plan.Zone(p.id)}
		want.Voter = p.votingShards()
		want.Leads = lists.Count(groupsOf(w.shards(), false), p.leads)
		if !slices.Contains(got.Nodes, want) {
			return fmt.Errorf("it does not list %+v, but %+v", want, got.Nodes)
		}
	}
	return nil
}
