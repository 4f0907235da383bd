package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/control/health"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// If requests keep failing for two call timeouts because of a node or a shard, the verdict has a problem that fails sqsd status
// (docs/reference/health.md). The check only observes the clients and the surveys of workload_health.go.

const probeDisrupted replica.Probe = "verdict: requests keep failing"

// failingRequests identifies requests that share their fate. Without an entry node, it covers those through all nodes.
type failingRequests struct {
	route
	needSpace bool
}

// period is an interval of virtual time.
type period struct{ from, to time.Duration }

// disruptions compares the periods in which all requests of some kind have failed with the verdicts of those periods.
type disruptions struct {
	world   *World
	failing map[failingRequests]period
	surveys []surveyResult
}

type surveyResult struct {
	period
	at          *process
	isDisrupted bool
}

func checkDisruptions(w *World) *disruptions {
	d := &disruptions{world: w, failing: map[failingRequests]period{}}
	w.on.ended.Subscribe(d.noteRequest)
	return d
}

// noteVerdict records a survey, and checks that its verdict blames no healthy node for a disk or a blocked shard.
func (d *disruptions) noteVerdict(at *process, verdict *health.Verdict, facts *healthFacts) {
	w := d.world
	d.surveys = append(d.surveys, surveyResult{period{facts.from, w.Now()}, at, len(verdict.Of(health.Disruptive...)) > 0})

	isHealthy := func(id topology.NodeID) bool { return w.isCurrent(id) && facts.isUndisturbed(w.byNode(id)) }
	for _, p := range verdict.Of(health.DiskStalled, health.Blocked) {
		if slices.ContainsFunc(p.Nodes, isHealthy) {
			engine.Violate(model.Live, "", "sqsd doctor at node %d blames a healthy node: %s", at.id, problemText(p))
		}
	}
}

func (d *disruptions) noteRequest(op *operation) {
	const longestGap = time.Second // in which no request is failing
	w := d.world
	call := time.Duration(op.Call)
	shards := w.oracle.shardsOf(op, op.inquiry(call, w.Now()))
	if op.node == nil || len(shards) != 1 {
		return
	}

	for _, entry := range []*process{op.node, nil} {
		key := failingRequests{route{shards[0], entry}, needsSpace(op.Request)}
		switch {
		case op.isCommitted():
			delete(d.failing, key)
		case op.unavailable != nil && !isByDesign(op.unavailable):
			p, found := d.failing[key]
			if !found || call > p.to+longestGap {
				p.from = call
			}
			d.failing[key] = period{p.from, w.Now()}
			d.check(key, period{p.from + 2*w.plan.cluster.callTimeout, call}, op)
		}
	}
}

// check judges the surveys of a period. A request that began after them has failed too, so the problem had not ended, unless a new fault
// has followed.
func (d *disruptions) check(key failingRequests, due period, op *operation) {
	w := d.world
	for _, s := range d.surveys {
		isLater := func(c *cause) bool { return c.from >= s.from }
		if s.from < due.from || s.to > due.to || (key.entry != nil && key.entry != s.at) || slices.ContainsFunc(w.causes.all, isLater) {
			continue
		}

		w.probe(probeDisrupted)
		if !s.isDisrupted {
			engine.Violate(model.Live, "", "sqsd status at node %d passes, although requests to %v keep failing, such as operation %d with %q",
				s.at.id, model.Shard(key.shard), model.OperationID(op.ID), op.unavailable.Text)
		}
	}
}
