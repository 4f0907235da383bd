package world

import (
	"io"
	"maps"
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/sim/internal/follow"
)

func TestWatchingDoesNotChangeTrace(t *testing.T) {
	skipIfShort(t)
	for seed := range scaled[uint64](4, 1) {
		plan := NewPlan(seed, Lite)
		events := 0
		watched := Run(plan, Options{Watch: func(Event) { events++ }, Trace: io.Discard, Follow: &follow.Log{}})
		if plain := Run(plan, Options{}); plain.Hash != watched.Hash {
			t.Errorf("seed %d: trace %016x when watched, %016x when not", seed, watched.Hash, plain.Hash)
		}
		if events == 0 {
			t.Errorf("seed %d: nothing was seen", seed)
		}
	}
}

func TestEventsFollowNodeAndCallLifecycles(t *testing.T) {
	skipIfShort(t)
	seen := map[EventKind]int{}
	for seed := range scaled[uint64](6, 3) {
		l := &lives{t: t, seen: seen, up: map[topology.NodeID]bool{}, leads: map[replicaName]bool{}, open: map[int]bool{}}
		if report := Run(NewPlan(seed, Lite), Options{Watch: l.take}); report.Violation != nil || len(l.open) > 0 {
			t.Errorf("seed %d: violation %v, calls that never ended: %v", seed, report.Violation, l.open)
		}
	}
	for _, kind := range []EventKind{EventPhase, EventStart, EventCrash, EventFault, EventLinks, EventLeads, EventFollows,
		EventRequest, EventResponse, EventEnd, EventApply} {
		if seen[kind] == 0 {
			t.Errorf("no event %q was seen", kind)
		}
	}
}

// replicaName is a node and a shard.
type replicaName struct {
	node  topology.NodeID
	shard topology.ShardID
}

// lives tracks a run's events and reports invalid sequences.
type lives struct {
	t     *testing.T
	seen  map[EventKind]int
	now   time.Duration
	up    map[topology.NodeID]bool
	leads map[replicaName]bool
	open  map[int]bool // by operation ID
}

func (l *lives) take(e Event) {
	if e.At < l.now {
		l.t.Fatalf("%s at %v comes after something at %v", e.Kind, e.At, l.now)
	}
	l.now = e.At
	l.seen[e.Kind]++
	replica := replicaName{e.Node, e.Shard}
	switch e.Kind {
	case EventStart:
		l.up[e.Node] = true
	case EventCrash:
		if !l.up[e.Node] {
			l.t.Errorf("%v: node %d crashes and is not up", e.At, e.Node)
		}
		delete(l.up, e.Node)
		maps.DeleteFunc(l.leads, func(r replicaName, _ bool) bool { return r.node == e.Node })
	case EventLeads, EventFollows:
		if l.leads[replica] == (e.Kind == EventLeads) {
			l.t.Errorf("%v: node %d %s shard %d, which is nothing new", e.At, e.Node, e.Kind, e.Shard)
		}
		l.leads[replica] = e.Kind == EventLeads
	case EventRequest:
		l.open[e.Operation] = true
	case EventEnd:
		if !l.open[e.Operation] {
			l.t.Errorf("%v: operation %d ends and was not called", e.At, e.Operation)
		}
		delete(l.open, e.Operation)
	}
}
