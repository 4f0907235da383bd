package explain

import (
	"bytes"
	"time"

	"sqsd/model"
	"sqsd/sim"
)

// Recording holds the events and the trace of a run.
type Recording struct {
	Events []sim.Event
	Trace  bytes.Buffer
}

// Watch sets options so that the run is recorded in r.
func (r *Recording) Watch(options *sim.Options) {
	options.Trace = &r.Trace
	options.Watch = func(e sim.Event) { r.Events = append(r.Events, e) }
}

// position is a command of a shard's log.
type position struct {
	shard, sub uint32
	index      uint64
}

// call is the way of a client's operation.
type call struct {
	node      int
	ended     time.Duration // 0 if it did not end
	errorCode string        // the error that the node answered
}

// index sorts events by what they are about.
type index struct {
	committed  map[position]time.Duration // when the first node applied a command
	calls      map[int]call               // by operation ID
	phases     []sim.Event
	violations map[*model.Violation]time.Duration // when they were seen, while the run happened
}

func newIndex(events []sim.Event) *index {
	x := &index{committed: map[position]time.Duration{}, calls: map[int]call{}, violations: map[*model.Violation]time.Duration{}}
	for i := range events {
		e := &events[i]
		c := x.calls[e.Operation]
		switch e.Kind {
		case sim.EventApply:
			at := position{uint32(e.Shard), e.Sub, e.Number}
			if _, known := x.committed[at]; !known {
				x.committed[at] = e.At
			}
			continue
		case sim.EventPhase:
			x.phases = append(x.phases, *e)
			continue
		case sim.EventViolation:
			x.violations[e.Violation] = e.At
			continue
		case sim.EventRequest:
			c.node = int(e.Node)
		case sim.EventResponse:
			c.errorCode = e.Text
		case sim.EventEnd:
			c.ended = e.At
		default:
			continue
		}
		x.calls[e.Operation] = c
	}
	return x
}

// phase is the phase of the run at a time.
func (x *index) phase(at time.Duration) string {
	name := ""
	for _, p := range x.phases {
		if p.At <= at {
			name = p.Text
		}
	}
	return name
}
