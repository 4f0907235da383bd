package survey

import (
	"context"
	"maps"
	"slices"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
)

// Timeout is how long a node has to respond.
const Timeout = time.Second

// Depth says whether reports include their details. Those are expensive, so periodic surveys omit them.
type Depth bool

// The depths of a survey.
const (
	Brief    Depth = false
	Detailed Depth = true
)

// Collector surveys the cluster.
type Collector struct {
	Runtime task.Runtime
	Local   func() Local
	// Query returns a node's report, or nil if it does not respond in time. Afterwards, the local registry is at least as new as that node's.
	Query func(context.Context, topology.NodeID) *Report
}

// Collect queries each connected node once, including this one. targets may be nil.
func (c Collector) Collect(ctx context.Context, targets Targets) *View {
	return c.collect(ctx, c.Local().Reached, targets)
}

func (c Collector) collect(ctx context.Context, ids []topology.NodeID, targets Targets) *View {
	responses := make([]*Report, len(ids))
	asking := task.NewGroup(c.Runtime)
	for i, id := range ids {
		asking.Go(func() { responses[i] = c.Query(ctx, id) })
	}
	asking.Wait()

	reports := map[topology.NodeID]*Report{}
	for i, r := range responses {
		reports[ids[i]] = r
	}
	return NewView(c.Local(), reports, targets)
}

const firstPause, settleTime = 25 * time.Millisecond, 750 * time.Millisecond

// Settle is Collect for a one-time verdict. Under load, a follower is always a few entries behind its leader, and a leadership
// transfer leaves a moment without one. Settle therefore queries the responders again, after pauses that double, for up to settleTime.
func (c Collector) Settle(ctx context.Context) *View {
	rt := c.Runtime
	targets := Targets{}
	v := c.Collect(ctx, targets)

	isInFlux := func(g *Group) bool { return g.HasQuorum() && len(g.Lagging()) > 0 }
	for pause, until := firstPause, rt.Elapsed()+settleTime; slices.ContainsFunc(v.Groups, isInFlux) && rt.Elapsed() < until; pause *= 2 {
		if task.Sleep(ctx, rt, pause) != nil {
			break
		}
		earlier := targets
		targets = v.Committed()
		maps.Copy(targets, earlier)
		v = c.collect(ctx, v.Responders, targets)
	}
	return v
}
