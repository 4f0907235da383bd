package replica

import (
	"fmt"
	"time"

	"sqsd/node/topology"
)

// Trace lists the stages that a call went through on the replica that it was submitted to.
type Trace []Step

// Step is a stage of a call and the monotonic time at which it began.
type Step struct {
	Stage string
	At    time.Duration
}

// Tracer follows calls across replicas, for the simulator. A call has several keys on its way, all comparable; the first is its *Call.
// The replica reports a step from the function that takes it, so the tracer can read the location from the stack.
type Tracer interface {
	// Link reports that a call also has the key next.
	Link(call, next any)
	// Step reports a step of a call, or of the replica itself if call is nil. The host reports the route of a request before it has a
	// call, from the request's task. A decision of the node begins with its topic and a colon.
	Step(call any, kind StepKind, text string)
}

// StepKind classifies the steps that a [Tracer] sees.
type StepKind uint8

// The kinds of steps.
const (
	StepInfo     StepKind = iota
	StepWait              // the call begins to wait for something else
	StepDecision          // the code chooses between outcomes; the text has the inputs
	StepFailure           // the call fails, or its error is passed on
)

// These keys can be derived from frames, so tracing needs no field in any format.
type (
	forwardKey   struct{ boot, id uint64 }
	crossCallKey struct{ boot, id uint64 }
	commandKey   struct {
		entrySeed [16]byte
		index     int
	}
)

// traceLink is generic so that it allocates nothing without a tracer.
func traceLink[A, B any](r *Replica, call A, next B) {
	if r.env.Tracer != nil {
		r.env.Tracer.Link(call, next)
	}
}

// tracef reports a step. Its arguments may allocate, so hot paths use the functions below.
func (r *Replica) tracef(call any, kind StepKind, format string, args ...any) {
	if r.env.Tracer != nil {
		r.env.Tracer.Step(call, kind, fmt.Sprintf(format, args...))
	}
}

func (s *service) traceStage(c *Call, stage stage) {
	if s.r.env.Tracer == nil || stage == stageAnswered {
		return
	}

	text := string(stage)
	if f, ok := c.holder.(*sentCall); ok {
		text = fmt.Sprintf("is forwarded to node %d, the leader of term %d", f.to, f.term)
	} else if stage == stageParked {
		text += fmt.Sprintf(" (known leader: %d, is a member: %t, awaits the shard's format: %t)", s.r.lead.leader, !s.r.isOutside(),
			s.awaitsFormat(c))
	}

	s.r.tracef(c, StepWait, "%s; its deadline is in %v", text, (c.deadline - s.r.elapsed()).Round(time.Millisecond))
}

func (s *service) traceResult(call requester, res *Result) {
	switch {
	case s.r.env.Tracer == nil:
	case res.Err != nil:
		s.r.tracef(call, StepFailure, "fails with %v", res.Err)
	case IsRedirect(*res):
		s.r.tracef(call, StepInfo, "is redirected to another shard")
	default:
		s.r.tracef(call, StepInfo, "succeeds")
	}
}

// traceExtension must be deferred, so that the stack shows which return statement has decided.
func (s *service) traceExtension(c *Call, why delay, granted *bool) {
	if s.r.env.Tracer == nil {
		return
	}

	text := "is denied more time"
	if *granted {
		text = "is granted more time"
	}
	text += " after " + string(why)
	if f, ok := c.holder.(*sentCall); ok {
		text += fmt.Sprintf(" (node %d responds to pings: %t, last pong %v ago, still the leader: %t)", f.to,
			s.r.respondsToPings(f.to), (s.r.elapsed() - s.r.env.Clocks.Clock(f.to).At).Round(time.Millisecond), f.to == s.r.lead.leader)
	}

	s.r.env.Tracer.Step(c, StepDecision, text)
}

// traceUnproposed reports what may keep the waiting commands out of the log.
func (s *service) traceUnproposed() {
	if s.r.env.Tracer == nil || len(s.proposer.waiting) == 0 {
		return
	}

	text := fmt.Sprintf("cannot be proposed yet (entries in flight: %d, must not lead: %t)", len(s.proposer.inFlight), s.r.mustNotLead())
	if to := topology.MemberID(s.r.raft.BasicStatus().LeadTransferee); to != 0 {
		text = fmt.Sprintf("cannot be proposed during the leadership transfer to node %d", to.Node())
	}

	for _, c := range s.proposer.waiting {
		s.r.env.Tracer.Step(c.q.base().from, StepWait, text)
	}
}

func (r *Replica) traceApply(key commandKey, at *Position) {
	if r.env.Tracer != nil {
		r.tracef(key, StepInfo, "is committed, and applied as %d/%d.%d", at.Shard, at.Index, at.Sub)
	}
}

// reached implements requester.
func (c *Call) reached(s *service, stage stage) {
	s.traceStage(c, stage)
	if c.Trace != nil {
		*c.Trace = append(*c.Trace, Step{string(stage), s.r.elapsed()})
	}
}

// reached implements requester. Only the replica that a call was submitted to has its [Trace].
func (f *forwardedCall) reached(s *service, stage stage) {
	if s.r.env.Tracer != nil {
		s.r.env.Tracer.Step(f, StepWait, string(stage))
	}
}
