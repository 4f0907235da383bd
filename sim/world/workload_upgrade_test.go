package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// upgrades returns a quiet plan in which binaries are replaced.
func upgrades(t *testing.T, old []topology.NodeID, faults ...string) Plan {
	t.Helper()
	p := quietPlan(4, 3)
	p.faultFree, p.cluster.old, p.Chaos, p.quiet, p.idle = false, old, 12*time.Second, 0, idlePlan{}
	p.Script = &Script{}
	for _, line := range faults {
		if _, err := p.Script.parseLine(line); err != nil {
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
		old    []topology.NodeID
		faults []string
		probes []replica.Probe
		never  []replica.Probe
	}{
		{
			name: "downgraded before the upgrade", old: []topology.NodeID{1, 2, 3},
			faults: []string{
				"1s fault upgrade n1 for 100ms", "2s fault upgrade n2 for 100ms", "3s fault downgrade n1 for 100ms",
				"4s fault upgrade n3 for 1s", "6s fault downgrade n2 for 100ms", "8s fault crash n1 for 100ms",
			},
			probes: []replica.Probe{replica.ProbeFormatUpgraded, replica.ProbeFormatUpgradeBlocked},
			never:  []replica.Probe{probeOldBinaryFails, probeOldBinaryStops},
		},
		{
			name: "downgraded after the upgrade", old: []topology.NodeID{1, 3},
			faults: []string{
				"1s fault upgrade n1 for 100ms", "4s fault upgrade n3 for 100ms", "7s fault downgrade n2 for 100ms",
				"8s fault downgrade n3 for 1s",
			},
			probes: []replica.Probe{replica.ProbeFormatUpgraded, replica.ProbeFormatUpgradeBlocked, probeOldBinaryFails},
			never:  []replica.Probe{probeOldBinaryStops},
		},
		{
			name: "downgraded while the upgrade is in progress", old: []topology.NodeID{3},
			faults: []string{"4s fault upgrade n3 for 350ms back n2"},
			probes: []replica.Probe{replica.ProbeFormatUpgraded, probeOldBinaryStops},
			never:  []replica.Probe{probeOldBinaryFails},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			report := Run(upgrades(t, test.old, test.faults...), Options{})
			if report.Violation != nil {
				t.Fatal(report.Violation)
			}
			for _, m := range test.probes {
				if report.Probes[string(m)] == 0 {
					t.Errorf("the probe %q was not reached", m)
				}
			}
			for _, m := range test.never {
				if report.Probes[string(m)] > 0 {
					t.Errorf("the probe %q was reached", m)
				}
			}
		})
	}
}

func TestNewestBinaryMustOpenItsData(t *testing.T) {
	_, p := bootless(quietPlan(1, 1))
	if v := engine.Catch(func() { p.upgradeAfter(codec.ErrNewerFormat) }); v == nil || v.Guarantee != model.NoSilentCorruption {
		t.Errorf("got %v, want a violation of %s", v, model.NoSilentCorruption)
	}
}

func TestOldNodesKeepTheirBinariesWhenClusterShrinks(t *testing.T) {
	p := upgrades(t, []topology.NodeID{1, 3}, "1s fault upgrade n3 for 100ms", "2s fault downgrade n2 for 100ms")
	p.cluster.nodes = 5
	p.onlyNodes(1, 3, 5)
	if !slices.Equal(p.cluster.old, []topology.NodeID{1, 2}) || len(p.Script.Faults) != 1 || p.Script.Faults[0].Node != 2 {
		t.Errorf("old %v, faults %+v", p.cluster.old, p.Script.Faults)
	}
	if _, err := ParsePlan(p.Text("")); err != nil {
		t.Error(err)
	}
}

func TestPlanWithInvalidOldNodesIsRejected(t *testing.T) {
	p := upgrades(t, []topology.NodeID{1})
	p.cluster.old = []topology.NodeID{4}
	if _, err := ParsePlan(p.Text("")); err == nil {
		t.Errorf("a plan with old %v of %d nodes is accepted", p.cluster.old, p.cluster.nodes)
	}
}

func TestUpgradeProfileLosesDataBeforeItsLastUpgrade(t *testing.T) {
	for seed := range uint64(100) {
		p := NewPlan(seed, Upgrade)
		steps := p.adminSteps()
		loss := slices.IndexFunc(steps, func(e FaultEvent) bool { return e.Kind == faultCorrupt || e.Kind == faultDiskLoss })
		if loss < 0 || !slices.ContainsFunc(steps[loss:], func(e FaultEvent) bool { return e.Kind == faultUpgrade }) {
			t.Fatalf("seed %d has no upgrade after a loss", seed)
		}
		if err := checkLoss(&steps[loss], &p); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
