package daemon

import (
	"cmp"
	"fmt"

	"sqsd/node/control/survey"
	"sqsd/node/control/verdict"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// These functions report the decisions about readiness to Config.Tracer. An input that another function computes has that function's name.
// Those that take a pointer to the result must be deferred, so that the stack shows which return statement has decided.

func (d *Daemon) traceDecision(format string, args ...any) {
	d.cfg.Tracer.Step(nil, replica.StepDecision, fmt.Sprintf(format, args...))
}

func readinessText(err error) string {
	if err == nil {
		return "ready"
	}
	return fmt.Sprintf("%q", err)
}

func (d *Daemon) traceCheck(err *error) {
	d.traceDecision("health check: %s (open: %t, stopping: %t, checkCaughtUp: %s)", readinessText(*err), d.health.open.Load(),
		d.health.stopping.Load(), readinessText(d.checkCaughtUp()))
}

func (d *Daemon) traceServe(v *survey.View, n verdict.Node, err error) {
	if d.cfg.Tracer == nil {
		return
	}
	leaders := map[topology.ShardID]topology.NodeID{}
	for _, s := range n.Groups {
		if host.IsMember(s) {
			leaders[s.Shard] = s.Leader
		}
	}
	d.traceDecision("readiness: %s (verdict.Serve with leaders of its replicas: %v, reached: %v, IsDown: %v, has been ready: %t, "+
		"informed: %t, HasLeft: %t, IsJoining: %t, ReachesMajority: %t, ReachesLeader: %t, IsPartitioned: %t, NeedsLastResort: %t)",
		readinessText(err), leaders, v.Reached, survey.Filter(v.Members, v.IsDown), n.WasReady, n.Informed, n.Left, n.Joining,
		v.ReachesMajority(), verdict.ReachesLeader(v, n.Groups), n.Partitioned, verdict.NeedsLastResort(v))
}

func (d *Daemon) traceHold(h verdict.Hold, serves bool) {
	if d.cfg.Tracer != nil {
		d.traceDecision("catch-up: verdict.Rollout finds %s (may progress: %t, otherwise ready: %t)", cmp.Or(h.Reason, "nothing pending"),
			h.Active, serves)
	}
}
