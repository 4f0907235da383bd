package check

import (
	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/sim/internal/event"
)

// Findings are violations that do not end the run, because their consequences for clients may be more informative.
type Findings struct {
	// Difference is the first difference between replicas, or between the memory and the store of one.
	Difference *model.Violation
	// OtherResult is the second replica's result, if Difference is about the result of a command.
	OtherResult *model.Commit
	// Outage is the first request that failed without a cause.
	Outage *model.Violation
	// Found announces Difference and Outage.
	Found event.Feed[*model.Violation]
}

// Differ reports a difference between replicas.
func (f *Findings) Differ(g model.Guarantee, queue, format string, args ...any) {
	f.keepFirst(&f.Difference, g, queue, format, args...)
}

// Unavailable reports a violation of availability.
func (f *Findings) Unavailable(queue, format string, args ...any) {
	f.keepFirst(&f.Outage, model.Live, queue, format, args...)
}

// Overloaded reports a loss of availability that load has caused.
func (f *Findings) Overloaded(queue, format string, args ...any) {
	f.keepFirst(&f.Outage, model.GracefulOverload, queue, format, args...)
}

func (f *Findings) keepFirst(first **model.Violation, g model.Guarantee, queue, format string, args ...any) {
	if *first == nil {
		*first = model.NewViolation(model.ByMonitor, g, queue, "", format, args...)
		f.Found.Publish(*first)
	}
}

// LostByDifference returns what a client would lose by the result of the replica that differs, or nil.
func (f *Findings) LostByDifference(h *model.History) *model.Violation {
	if f.OtherResult == nil {
		return nil
	}
	v := spec.CheckDivergence(h, f.OtherResult)
	if v != nil {
		v.Text = model.NewPhrase("%v, because %v", v.Text, f.Difference.Text)
	}
	return v
}
