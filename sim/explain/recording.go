package explain

import (
	"bytes"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/follow"
	"sqsd/sim/world"
)

// Recording holds the events and the trace of a run.
type Recording struct {
	Events []world.Event
	Trace  bytes.Buffer
	log    follow.Log
}

// Watch sets options so that the run is recorded in r.
func (r *Recording) Watch(options *world.Options) {
	options.Trace = &r.Trace
	options.Follow = &r.log
	options.Watch = func(e world.Event) { r.Events = append(r.Events, e) }
}

// BreakAt makes the run call stop before the event with a number that [Recording.Follow] has listed, and at each of its steps.
func (r *Recording) BreakAt(event uint64, stop func()) {
	r.log.BreakAt = event
	r.log.Break = stop
}

// call is the route and timing of a client's operation.
type call struct {
	operation *model.Operation
	node      int           // 0 if the load balancer had none
	balanced  bool          // it went through the load balancer
	responded time.Duration // 0 if the node did not respond
	ended     time.Duration // 0 if it did not end
	errorCode string        // the error code of the node's response
}

// call returns the route and timing of an operation in the history.
func (x *index) call(o *model.Operation) call { return x.calls[world.ClientOperation(o.ID)] }

// via describes the route of a request, with a leading space.
func (c call) via() string {
	switch {
	case c.balanced && c.node > 0:
		return " via the load balancer and " + nodeName(c.node)
	case c.balanced:
		return " via the load balancer"
	case c.node > 0:
		return " via " + nodeName(c.node)
	}
	return ""
}

// outcome describes what happened to an operation whose client does not know the result.
func (x *index) outcome(o *model.Operation) string {
	switch c := x.call(o); {
	case world.ClientOperation(o.ID) != o.ID:
		return "the node retried it"
	case c.ended == 0:
		return "no response"
	case c.node == 0:
		return "no node was ready at " + since(c.ended)
	case c.errorCode != "":
		return "failed with " + c.errorCode + " at " + since(c.ended)
	default:
		return "no response until " + since(c.ended)
	}
}

// index groups events by subject.
type index struct {
	applied map[model.Location][]*world.Event // each time that a node applied a command
	calls   map[int]call                      // by operation ID
	phases  []world.Event
}

// newIndex indexes events, which are in chronological order. A call has three kinds of event: the client sends it (EventRequest), the
// node responds (EventResponse), and the client stops waiting (EventEnd), because the response has arrived or it has timed out.
func newIndex(events []world.Event) *index {
	x := &index{applied: map[model.Location][]*world.Event{}, calls: map[int]call{}}
	for i := range events {
		e := &events[i]
		c := x.calls[e.Operation]
		switch e.Kind {
		case world.EventApply:
			at := model.Location{Shard: uint32(e.Shard), Index: e.Number, Sub: e.Sub}
			x.applied[at] = append(x.applied[at], e)
			continue
		case world.EventPhase:
			x.phases = append(x.phases, *e)
			continue
		case world.EventRequest:
			c.operation = e.Request
			c.node = int(e.Node)
			c.balanced = e.Node == 0
		case world.EventResponse:
			if c.ended == 0 {
				c.errorCode = e.Text
				c.responded = e.At
			}
		case world.EventEnd:
			c.node = int(e.Node)
			c.ended = e.At
		default:
			continue
		}
		x.calls[e.Operation] = c
	}
	return x
}

// phase returns the phase of the run at a time.
func (x *index) phase(at time.Duration) string {
	name := ""
	for _, p := range x.phases {
		if p.At <= at {
			name = p.Text
		}
	}
	return name
}
