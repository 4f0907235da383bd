package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/wire"
)

// These are the numbers of steps that the table shows before and after the violating step.
const (
	stepsOfMessage = 40
	stepsOfQueue   = 14
	stepsAfter     = 6
)

func (f *failure) lifecycle() Lifecycle {
	l := Lifecycle{Title: f.subject()}
	first, last, end := f.window()
	l.Omitted = first
	for i := first; i < end; i++ {
		l.Rows = append(l.Rows, f.row(i))
	}

	if f.broken < 0 && len(l.Rows) > 0 {
		l.Rows = slices.Insert(l.Rows, max(0, last-first+1), f.violationRow())
	}

	switch {
	case f.published != nil && f.published.body == "":
		l.Note = "The violation names no published message. These are the latest subscriptions, publishes and copies."
	case f.violation.Queue == "":
		l.Note = "The violation does not concern a particular queue."
	case f.published != nil:
		l.Note = "The topic's subscriptions, the Publish and its copies. Each copy gets its own message ID, known from its first delivery."
	case f.violation.Message == "":
		l.Note = "Every request and command that affects the queue, and the resulting message counts according to the specification: " +
			"visible / in flight / delayed."
	default:
		l.Note = "Every request and command that affects the message, and its resulting state according to the specification."
	}
	return l
}

// violationRow is the row for a violation that no step shows.
func (f *failure) violationRow() Row {
	text, _, _ := strings.Cut(f.words.phrase(f.violation.Text), "\n")
	return Row{
		Time: since(f.brokenAt), Who: "simulator", What: "detects the violation", Broken: true, Expected: text,
	}
}

// lastStep returns the violating step or, if there is none, the last step before the violation was detected. It returns -1 if there is
// neither.
func (f *failure) lastStep() int {
	last := f.broken
	for i := 0; f.broken < 0 && i < len(f.steps) && f.steps[i].at <= f.brokenAt; i++ {
		last = i
	}
	return last
}

// window returns the range of steps in the table, and the last of them before the violation.
func (f *failure) window() (first, last, end int) {
	last = f.lastStep()
	before, after := stepsOfMessage, stepsAfter
	if f.published != nil && f.published.body != "" {
		after = stepsOfMessage // copies are received long after the Publish
	}
	if f.violation.Message == "" && f.published == nil {
		before = stepsOfQueue
	}
	return max(0, last-before), last, min(len(f.steps), last+1+after)
}

// subject names what the page is about.
func (f *failure) subject() string {
	v := f.violation
	switch {
	case v.Message != "":
		return fmt.Sprintf("message %s of %v", short(v.Message), wire.ResourceOf(f.homeQueue))
	case v.Queue != "":
		return fmt.Sprint(wire.ResourceOf(v.Queue))
	}
	return "the cluster"
}

// setsAttribute reports whether a request sets the attribute that has a wrong value in a response.
func (f *failure) setsAttribute(req wire.Request) bool {
	_, set := model.QueueAttributes(req).Get(f.violation.Attribute)
	return set
}

func (f *failure) row(i int) Row {
	s := &f.steps[i]
	r := Row{ID: i + 1, Time: since(s.at), Who: f.who(s), Full: s.RequestText}
	if s.ResponseText != "" {
		r.Full += " → " + s.ResponseText
	}
	if o := s.operation; o != nil {
		r.Who += strings.Replace(f.index.call(o).via(), "the load balancer", "lb", 1)
		r.Evidence = f.isEvidence(o) || f.setsAttribute(o.Request)
		r.Full = fmt.Sprintf("operation %d, sent at %s: ", o.ID, since(time.Duration(o.Call))) + r.Full
	}

	r.What = f.what(s)
	r.Response = f.responseText(s)
	if f.isDiscarded(s) {
		r.What += " (later discarded by a recovery)"
	}
	r.State = f.state(s.After)

	if s.commit != nil {
		r.Position = fmt.Sprintf("%d/%d.%d", s.commit.At.Shard, s.commit.At.Index, s.commit.At.Sub)
	} else if s.operation.At != nil {
		r.Position = fmt.Sprintf("%d/%d read", s.operation.At.Shard, s.operation.At.Index)
	}

	switch {
	case s.Violation != nil && i != f.broken:
		r.Expected = "Another violation: " + f.words.phrase(s.Violation.Text)
	case s.Violation != nil:
		r.Broken = true
		r.Expected = "Violation: " + f.words.phrase(s.Violation.Text)
		if s.Before.Known {
			r.State = "before: " + f.state(s.Before)
		}
	case i == f.broken:
		r.Broken = true
		r.Expected = "Observed: " + f.violationRow().Expected
	}
	return r
}
