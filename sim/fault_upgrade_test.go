package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// upgrades returns a quiet plan in which binaries are replaced.
func upgrades(t *testing.T, old []node.NodeID, faults ...string) Plan {
	t.Helper()
	p := quietPlan(4, 3)
	p.faultFree, p.cluster.old, p.Chaos, p.quiet, p.idle = false, old, 12*time.Second, 0, idlePlan{}
	p.Script, p.cluster.oldFormat = &Script{}, oldest
	for _, line := range faults {
		if err := p.Script.parseLine(line); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.check(); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestRollingUpgrade(t *testing.T) {
	for _, test := range []struct {
		name   string
		old    []node.NodeID
		faults []string
		probes []string
		never  []string
	}{
		{
			name: "downgraded before the raise", old: []node.NodeID{1, 2, 3},
			faults: []string{
				"1s fault upgrade n1 for 100ms", "2s fault upgrade n2 for 100ms", "3s fault downgrade n1 for 100ms",
				"4s fault upgrade n3 for 1s", "6s fault downgrade n2 for 100ms", "8s fault crash n1 for 100ms",
			},
			probes: []string{"format upgraded", "newer format waits for a member"},
			never:  []string{"upgrade: old binary fails to start", "upgrade: old binary stops at the format upgrade"},
		},
		{
			name: "downgraded after the raise", old: []node.NodeID{1, 3},
			faults: []string{
				"1s fault upgrade n1 for 100ms", "2s fault upgrade n3 for 100ms", "6s fault downgrade n2 for 100ms",
				"8s fault downgrade n3 for 1s",
			},
			probes: []string{"format upgraded", "newer format waits for a member", "upgrade: old binary fails to start"},
			never:  []string{"upgrade: old binary stops at the format upgrade"},
		},
		{
			name: "downgraded while the raise is under way", old: []node.NodeID{3},
			faults: []string{"4s fault upgrade n3 for 350ms back n2"},
			probes: []string{"format upgraded", "upgrade: old binary stops at the format upgrade"},
			never:  []string{"upgrade: old binary fails to start"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			report := Run(upgrades(t, test.old, test.faults...), Options{})
			if report.Violation != nil {
				t.Fatal(report.Violation)
			}
			for _, m := range test.probes {
				if report.Probes[m] == 0 {
					t.Errorf("the probe %q was not reached", m)
				}
			}
			for _, m := range test.never {
				if report.Probes[m] > 0 {
					t.Errorf("the probe %q was reached", m)
				}
			}
		})
	}
}

// TestFormatsAreWatched gives the watcher what a broken node would show.
func TestFormatsAreWatched(t *testing.T) {
	newer := fmt.Errorf("start: %w", node.ErrNewerFormat)
	for _, test := range []struct {
		name    string
		promise model.Guarantee // empty if all is well
		show    func(w *World)
	}{
		{"raised when all know", "", func(w *World) { w.know(1, 2, 3); w.show(1, node.NewestFormat, 10) }},
		{"raised although one does not know", model.Live, func(w *World) { w.know(1, 2); w.show(1, node.NewestFormat, 10) }},
		{"one is behind the raise", "", func(w *World) { w.know(1, 2, 3); w.show(1, node.NewestFormat, 10); w.show(2, oldest, 9) }},
		{"one has passed the raise over", model.Durable, func(w *World) {
			w.know(1, 2, 3)
			w.show(1, node.NewestFormat, 10)
			w.show(2, oldest, 10)
		}},
		{"old binary starts where the shard was raised", model.NoSilentCorruption, func(w *World) {
			w.know(1, 2, 3)
			w.show(1, node.NewestFormat, 10)
			w.processes[0].settings.format = oldest
			w.formats.opened(w.processes[0], 0)
		}},
		{"old binary starts before the raise", "", func(w *World) {
			w.processes[0].settings.format = oldest
			w.formats.opened(w.processes[0], 0)
		}},
		{"newest binary refuses", model.NoSilentCorruption, func(w *World) { w.know(1, 2, 3); w.formats.tooOld(w.processes[0], newer) }},
	} {
		w := newScenario(t, 3, 1, 1<<20, 4096).World
		w.formats = newFormats(w)
		violation := engine.Catch(func() { test.show(w) })
		if violation == nil && test.promise != "" || violation != nil && violation.Guarantee != test.promise {
			t.Errorf("%s: %v, want %q", test.name, violation, test.promise)
		}
	}
}

func (w *World) know(nodes ...int) {
	for _, id := range nodes {
		w.formats.knew[id-1] = true
	}
}

func (w *World) show(id int, format node.Format, applied uint64) {
	w.formats.watch(w.processes[id-1], 0, &node.Status{Format: format, Applied: applied, Members: w.observer.members[0]})
}

func TestOldNodesKeepTheirBinariesWhenNodesAreTakenOut(t *testing.T) {
	p := upgrades(t, []node.NodeID{1, 3}, "1s fault upgrade n3 for 100ms", "2s fault downgrade n2 for 100ms")
	p.cluster.nodes = 5
	p.onlyNodes(1, 3, 5)
	if !slices.Equal(p.cluster.old, []node.NodeID{1, 2}) || len(p.Script.Faults) != 1 || p.Script.Faults[0].Node != 2 {
		t.Errorf("old %v, faults %+v", p.cluster.old, p.Script.Faults)
	}
	if _, err := ParsePlan(p.Text("")); err != nil {
		t.Error(err)
	}
}

func TestAPlanIsRefusedWhoseOldNodesCannotBe(t *testing.T) {
	for _, spoil := range []func(*Plan){
		func(p *Plan) { p.cluster.old = []node.NodeID{4} },
		func(p *Plan) { p.cluster.oldFormat = node.NewestFormat },
	} {
		p := upgrades(t, []node.NodeID{1})
		spoil(&p)
		if _, err := ParsePlan(p.Text("")); err == nil {
			t.Errorf("a plan with old %v of %d nodes in format %d is accepted", p.cluster.old, p.cluster.nodes, p.cluster.oldFormat)
		}
	}
}
