package daemon

import (
	"cmp"
	"fmt"

	"sqsd/node"
	"sqsd/node/host"
)

// These functions report the decisions about readiness to Config.Tracer. An input that another function computes has that function's name.
// Those that take a pointer to the result must be deferred, so that the stack shows which return statement has decided.

func (d *Daemon) traceDecision(format string, args ...any) {
	d.cfg.Tracer.Step(nil, node.StepDecision, fmt.Sprintf(format, args...))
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

func (d *Daemon) traceReady(groups []node.Status, isLastResort, isInformed bool, err *error) {
	topic, leaders, m := "readiness", map[node.ShardID]node.NodeID{}, d.Members
	if isLastResort {
		topic += " as a last resort"
	}
	var lost []node.ShardID
	for _, s := range groups {
		if host.IsMember(s) {
			if leaders[s.Shard] = s.Leader; s.Leader == 0 && m.IsLost(s) {
				lost = append(lost, s.Shard)
			}
		}
	}
	all, _ := host.SplitControl(groups)
	d.traceDecision("%s: %s (%d shards, leaders of its replicas: %v, IsLost: %v, has been ready: %t, informed: %t, HasLeft: %t, "+
		"IsJoining: %t, ReachesMajority: %t, ReachesLeader: %t, IsPartitioned: %t, Settings.Ready: %s, checkTime: %s)", topic,
		readinessText(*err), len(all), leaders, lost, d.health.started.Load(), isInformed, m.HasLeft(all), m.IsJoining(all),
		m.ReachesMajority(), m.ReachesLeader(all), m.IsPartitioned(), readinessText(d.Settings.Ready()), readinessText(d.checkTime()))
}

func (d *Daemon) traceLastResort(isLast bool, err error) {
	if d.cfg.Tracer != nil {
		d.traceDecision("last resort: %t (Members.IsLastResort has timed out: %t)", isLast, err != nil)
	}
}

func (d *Daemon) traceCatchUp(pending string, mayProgress, serves bool) {
	if d.cfg.Tracer != nil {
		d.traceDecision("catch-up: Startup.Check finds %s (may progress: %t, otherwise ready: %t)", cmp.Or(pending, "nothing pending"),
			mayProgress, serves)
	}
}
