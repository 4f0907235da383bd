package world

import (
	"maps"
	"testing"

	"sqsd/model"
)

func TestTolerableViolationHidesNoStrictOne(t *testing.T) {
	s := newTestCluster(t, 1, 1, 1<<20, 100)
	s.on.finished.Subscribe(func(report func(*model.Violation)) {
		report(model.NewViolation(model.ByFinalCheck, model.Live, "", "", "final"))
	})
	r := s.report(s.guard(func() {
		for range 2 {
			s.runScenario(func(w *World) { w.timeOutScenario("late") })
			s.findings.Unavailable("", "unsafe")
		}
	}))
	got := map[string]bool{}
	for _, v := range append(r.Also, r.Violation) {
		got[v.Text.String()] = v.Tolerable
	}
	if want := map[string]bool{"late": true, "unsafe": false, "final": false}; !maps.Equal(got, want) || len(r.Also) != 2 {
		t.Errorf("got %v and %v, want one each of %v", r.Violation, r.Also, want)
	}
}
