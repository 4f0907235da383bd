package verdict

import (
	"context"
	"time"

	"sqsd/node/control/survey"
	"sqsd/node/replica"
)

// Gate follows a node from its start until a rollout may continue. It enforces the limits of holds.
type Gate struct {
	Collector survey.Collector
	Start
	// Outage means that no shard had a quorum in the latest survey.
	Outage bool

	targets      survey.Targets
	limit, since time.Duration // of the latest holds
}

// ObserveDisk records the node's disk space, and whether it is leaving in order to rejoin. It must precede each Check.
func (g *Gate) ObserveDisk(space replica.Space, leaving bool) {
	g.Space = space
	g.Leaving = leaving
	g.HadSpace = g.HadSpace || space != replica.SpaceFull
}

// Reset forgets the previous survey, so that the next check tolerates no lag.
func (g *Gate) Reset() { g.targets = nil }

// Check surveys the cluster once. It tolerates the lag that the writes since the previous check have caused.
func (g *Gate) Check(ctx context.Context) Hold {
	v := g.Collector.Collect(ctx, g.targets)
	g.targets = v.Committed()
	g.Outage = IsOutage(v)

	h := Rollout(v, g.Start)
	now := g.Collector.Runtime.Elapsed()
	if h.Limit != g.limit {
		g.limit = h.Limit
		g.since = now
	}
	if h.Limit > 0 && now >= g.since+h.Limit {
		return Hold{}
	}
	return h
}
