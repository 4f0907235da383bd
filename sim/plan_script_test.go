package sim

import (
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

// replayed returns drawn plans of every profile, and the first ones with each feature that has steps or phases of its own.
func replayed() (plans []Plan) {
	for profile, seeds := range scaled(map[Profile]uint64{Lite: 10, Default: 8, Moves: 4, Corruption: 3, Deep: 1, Placement: 3}, nil) {
		for seed := range seeds {
			plans = append(plans, NewPlan(seed, profile))
		}
	}
	first := func(profile Profile, fits func(p *Plan) bool) Plan {
		for seed := uint64(0); ; seed++ {
			if p := NewPlan(seed, profile); fits(&p) && p.idle.until == 0 && p.quiet == 0 {
				p.Chaos = scaled(p.Chaos, 5*time.Second)
				return p
			}
		}
	}
	return append(plans,
		first(Default, func(p *Plan) bool { return p.load.slowReaders > 0 && p.load.topic != "" && p.load.from < 4*time.Second }),
		first(Default, func(p *Plan) bool { return p.faultFree && len(p.cluster.old) > 0 && p.backups > 0 }),
		first(Placement, func(p *Plan) bool { return p.outage > 1 && p.work.balanced > 0 }))
}

func TestARunFromItsScriptIsTheSameRun(t *testing.T) {
	for _, drawn := range replayed() {
		recorded := Run(drawn, Options{})
		text := recorded.Plan.Text("")
		plan, err := ParsePlan(text)
		if err != nil {
			t.Errorf("%v: %v", &drawn, err)
			continue
		}
		again := Run(plan, Options{})
		if again.Hash != recorded.Hash {
			t.Errorf("%v: trace %016x, from its script %016x", &drawn, recorded.Hash, again.Hash)
		}
		if !reflect.DeepEqual(again.Violation, recorded.Violation) {
			t.Errorf("%v: %v, from its script %v", &drawn, recorded.Violation, again.Violation)
		}
		if got := again.Plan.Text(""); got != text {
			t.Errorf("%v: the replay records a different script", &drawn)
		}
	}
}

// Each plan in testdata/fixed once violated a guarantee, or does so with a mutant; its comment describes the situation.
func TestWhatWasFixedStaysFixed(t *testing.T) {
	files, err := filepath.Glob("testdata/fixed/*.plan")
	if err != nil || len(files) == 0 {
		t.Fatalf("no plans: %v", err)
	}
	for _, file := range files {
		plan, err := ParsePlan(readGolden(t, file))
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		if report := Run(plan, Options{}); report.Violation != nil {
			t.Errorf("%s: %v", file, report.Violation)
		}
	}
}
