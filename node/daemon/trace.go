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

func (f *readyFacts) traceVerdict(tracer node.Tracer, err *error) {
	topic, leaders := "readiness", map[node.ShardID]node.NodeID{}
	if f.lastResort {
		topic += " as a last resort"
	}
	for _, s := range f.groups {
		if host.IsMember(s) {
			leaders[s.Shard] = s.Leader
		}
	}
	shards, _, _ := f.count()
	text := fmt.Sprintf("%s: %s (%d shards, leaders of its replicas: %v, IsLost: %v, has been ready: %t, informed: %t, HasLeft: %t, "+
		"IsJoining: %t, ReachesMajority: %t, ReachesLeader: %t, IsPartitioned: %t, Settings.Ready: %s, checkTime: %s)", topic,
		readinessText(*err), shards, leaders, f.lost, f.started, f.informed, f.left, f.joining,
		f.reachesMajority, f.reachesLeader, f.partitioned, readinessText(f.settingsErr), readinessText(f.timeErr))
	tracer.Step(nil, node.StepDecision, text)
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
