package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim"
	"sqsd/wire"
)

// facts are where, when and by whom it was broken.
func (f *failure) facts() []Fact {
	phase := cmp.Or(f.index.phase(f.brokenAt), "start")
	facts := []Fact{{"When", fmt.Sprintf("%s, in the %s phase", since(f.brokenAt), phase)}}
	if where := f.where(); where != "" {
		facts = append(facts, Fact{"Where", where})
	}
	for _, id := range f.violation.Operations {
		if o := f.operation(id); o != nil && len(facts) < 7 {
			facts = append(facts, Fact{"Evidence", f.describe(o)})
		}
	}
	return append(facts, Fact{"Found by", checkers[f.violation.Check]}, Fact{"Run", f.report.Plan.String()})
}

// checkers says who finds violations.
var checkers = map[model.Checker]string{
	model.ByReplay:     "replaying the log against the specification, after the run",
	model.ByInvariants: "the invariant checks on the client history, after the run",
	model.BySearch:     "porcupine, which found no linearization of the client history",
	model.ByMonitor:    "the simulator, during the run",
	model.ByFinalCheck: "the simulator, after the run",
}

// where is the position in the log, and the leader at that time.
func (f *failure) where() string {
	var parts []string
	if f.violation.Queue != "" && f.shard >= 0 {
		parts = append(parts, fmt.Sprintf("queue %s, shard %d", f.violation.Queue, f.shard))
	} else if f.shard >= 0 {
		parts = append(parts, fmt.Sprintf("shard %d", f.shard))
	}
	if f.broken >= 0 && f.steps[f.broken].Violation != nil {
		s := &f.steps[f.broken]
		if s.commit != nil {
			parts = append(parts, fmt.Sprintf("log position %d.%d", s.commit.At.Index, s.commit.At.Sub))
		} else {
			parts = append(parts, fmt.Sprintf("a read after log entry %d", s.operation.At.Index))
		}
	}
	if leader := f.leader(f.brokenAt); leader != "" && f.shard >= 0 {
		parts = append(parts, leader)
	}
	return strings.Join(parts, ", ")
}

// leader names the leader of the shard at a time, or all nodes that believed to lead.
func (f *failure) leader(at time.Duration) string {
	var leading []sim.Event
	for _, e := range f.events {
		if e.At > at {
			break
		}
		switch {
		case e.Kind == sim.EventCrash, e.Kind == sim.EventFollows && int(e.Shard) == f.shard:
			leading = slices.DeleteFunc(leading, func(l sim.Event) bool { return l.Node == e.Node })
		case e.Kind == sim.EventLeads && int(e.Shard) == f.shard:
			leading = append(leading, e)
		}
	}
	if len(leading) == 0 {
		return "no leader at that time"
	}
	var all []string
	for _, e := range leading {
		all = append(all, fmt.Sprintf("n%d has led term %d since %s", e.Node, e.Number, since(e.At)))
	}
	return strings.Join(all, ", ")
}

// describe is an operation in one line.
func (f *failure) describe(o *model.Operation) string {
	text := fmt.Sprintf("%s, %s (operation %d", f.client(o.Client), o.Request.Action(), o.ID)
	if c := f.index.calls[o.ID]; c.node > 0 {
		text += fmt.Sprintf(" via n%d", c.node)
	}
	text += "): sent at " + since(time.Duration(o.Call))
	switch {
	case o.Unknown:
		return text + ", no response"
	case o.Err != nil:
		return text + ", failed with " + codeOf(o.Err) + " at " + since(time.Duration(o.Return))
	}
	if r, ok := o.Response.(*wire.ReceiveMessageResponse); ok {
		return fmt.Sprintf("%s, returned at %s, messages: %d", text, since(time.Duration(o.Return)), len(r.Messages))
	}
	return text + ", succeeded at " + since(time.Duration(o.Return))
}
