package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/membership"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// During faults the operator tolerates the failure of most commands, so one that always failed would satisfy its postcondition. In a
// converged cluster they must succeed.

func checkCommandsSucceed(w *World) {
	r := engine.NewRandom(w.plan.environment(), "commands at rest")
	if !w.plan.trials || !r.Chance(50) {
		return
	}
	at, other := oneOf(r, w.cluster()...), oneOf(r, w.cluster()...)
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

const probeOneWilling node.Probe = "trial: all nodes but one are drained"

// drainAllButOne leaves each leader at most one right successor, which the promise of a drain requires it to find.
func drainAllButOne(at, willing *process) {
	w := at.world
	others := slices.DeleteFunc(w.cluster(), func(p *process) bool { return p == willing })
	command := func(name string) {
		mustSucceed(at, "members "+name, func(ctx context.Context, at *process) error {
			return w.operator.change(ctx, at, name, others[0].marker.Node)
		})
	}
	w.probe(probeOneWilling)
	command("drain")
	for _, p := range others[1:] { // the command would wait for groups that have no willing voter
		p.setDrained(true)
	}
	w.Until(w.Now()+w.plan.failover()+w.plan.handover(), nil)
	w.verdicts.awaitSurvey()
	command("undrain")
	undrainAll(w)
}

func undrainAll(w *World) {
	for _, p := range w.cluster() {
		p.setDrained(false)
	}
}

// mustSucceed allows a command some retries, because leaders and replicas may still be moving.
func mustSucceed(at *process, name string, run adminCommand) {
	w := at.world
	for end := w.Now() + catchingUp; ; w.Until(w.Now()+w.plan.failover(), nil) {
		failure, ended := errors.New("no response"), false
		w.operator.runAt(at, name, commandTimeout, run, func(err error) { failure, ended = err, true })
		if w.Until(w.Now()+2*commandTimeout, func() bool { return ended }); failure == nil {
			return
		}
		if w.Now() > end {
			engine.Violate(model.Live, "", "sqsd %s keeps failing at node %d of a healthy cluster: %v", name, at.id, failure)
		}
	}
}

// rewriteUsers stores the next version of the user database.
func rewriteUsers(ctx context.Context, at *process) error {
	behind, err := at.users.Change(ctx, func(now queue.Users) (queue.Users, *wire.Error) {
		return queue.Users{Version: now.Version + 1, Document: "the last key"}, nil
	})
	switch {
	case err != nil:
		return err
	case len(behind) > 0:
		return fmt.Errorf("shards %v are behind", behind)
	}
	return nil
}

// listMembers fails unless a node describes each member as the simulator knows it.
func listMembers(_ context.Context, at *process) error {
	w := at.world
	got, err := at.daemon.Members.Status()
	if err != nil {
		return err
	}
	for _, p := range w.cluster() {
		want := membership.MemberStatus{ID: p.marker.Node, Address: p.daemonConfig().Address, Zone: w.plan.zone(p.id)}
		for shard := range w.shards() {
			if w.seen.Members.Of[shard].IsVoter(want.ID) {
				want.Voter++
			}
			if p.leads(shard) {
				want.Leads++
			}
		}
		if !slices.Contains(got.Nodes, want) {
			return fmt.Errorf("it does not list %+v, but %+v", want, got.Nodes)
		}
	}
	return nil
}
