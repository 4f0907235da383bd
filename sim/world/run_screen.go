package world

import (
	"slices"
	"time"

	"sqsd/model"
	modelcheck "sqsd/model/check"
	"sqsd/model/spec"
)

// Screen limits a run to the work that can expose one known failure: it ends early, and omits the other checkers and the offline
// repairs. The zero value is a complete run.
//
// A screened run reports a violation only if it is of that class. Its history may be incomplete, so a complete run must confirm it.
type Screen struct {
	// Class is the failure's [FailureClass], and Checker the check that found it.
	Class   string
	Checker model.Checker
	// Until is the virtual time at which the run is abandoned.
	Until time.Duration
}

// abandoned is the panic value that ends a screened run.
type abandoned struct{}

func (s Screen) isSet() bool { return s.Class != "" }

func (s Screen) start(w *World) {
	if s.isSet() {
		w.At(s.Until, func() { panic(abandoned{}) })
	}
}

func (s Screen) checkHistory(h *model.History) *modelcheck.Report {
	switch s.Checker {
	case model.ByMonitor, model.ByFinalCheck:
		return &modelcheck.Report{}
	case model.ByReplay:
		return &modelcheck.Report{Violations: spec.Replay(h)}
	}
	return modelcheck.Run(h)
}

func (s Screen) filter(all []*model.Violation) []*model.Violation {
	return slices.DeleteFunc(all, func(v *model.Violation) bool { return s.isSet() && FailureClass(v) != s.Class })
}
