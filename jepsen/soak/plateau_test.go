//go:build linux

package main

import (
	"math"
	"strings"
	"testing"
	"time"
)

// hour returns a run in which only one figure of one node changes.
func hour(node, figure int, value func(minute float64) float64) history {
	h := history{length: time.Hour}
	for at := time.Duration(0); at < h.length; at += h.length / samplesPerRun {
		for n := 1; n <= nodes; n++ {
			s := sample{node: n, at: at}
			if s.values[shardsLed] = 3; n == node {
				s.values[figure] = value(at.Minutes())
			}
			h.samples = append(h.samples, s)
		}
	}
	return h
}

func TestLeakCheckDistinguishesLeaksFromPlateaus(t *testing.T) {
	sawtooth := func(minute float64) float64 { return 10 * math.Mod(minute, 1.7) / 1.7 }
	for name, test := range map[string]struct {
		value func(minute float64) float64 // in tolerances
		leaks bool
	}{
		"constant":                   {func(float64) float64 { return 100 }, false},
		"shrinking":                  {func(m float64) float64 { return 100 - m }, false},
		"sawtooth":                   {sawtooth, false},
		"spike at the end":           {func(m float64) float64 { return 100 * max(0, m-55) }, false},
		"cache full at half-time":    {func(m float64) float64 { return min(m, 30) }, false},
		"cache nearly full by then":  {func(m float64) float64 { return min(m, 30.9) }, false},
		"cache that is filling":      {func(m float64) float64 { return min(m, 32) }, true},
		"slow leak":                  {func(m float64) float64 { return 3.1 * m / 60 }, true},
		"slow leak on a high level":  {func(m float64) float64 { return 1000 + 3.1*m/60 }, true},
		"leak below a sawtooth":      {func(m float64) float64 { return sawtooth(m) + 5*m/60 }, true},
		"leak in steps":              {func(m float64) float64 { return math.Floor(m / 10) }, true},
		"leak that begins late":      {func(m float64) float64 { return max(0, m-45) }, true},
		"leak after a large warm-up": {func(m float64) float64 { return 100*max(0, 10-m) + 3.1*m/60 }, true},
	} {
		for figure, f := range figures[:shardsLed] {
			err := hour(steadyNode, figure, func(m float64) float64 { return f.tolerance * test.value(m) }).check()
			if (err != nil) != test.leaks || (err != nil && !strings.Contains(err.Error(), f.name)) {
				t.Errorf("%s, %s: got %v, want a leak: %v", name, f.name, err, test.leaks)
			}
		}
	}
}

func TestRestartedNodesAreCheckedByDiskUse(t *testing.T) {
	for figure, want := range map[int]bool{diskUse: true, files: true, liveHeap: false} {
		if err := hour(nodes, figure, func(m float64) float64 { return 10 * m }).check(); (err != nil) != want {
			t.Errorf("%s: got %v, want a leak: %v", figures[figure].name, err, want)
		}
	}
}

func TestLeakCheckFailsIfSteadyNodeLeadsNoShard(t *testing.T) {
	if hour(steadyNode, shardsLed, func(m float64) float64 { return max(0, 50-m) }).check() == nil {
		t.Error("a node that led nothing for ten minutes passed")
	}
}

func TestLeakCheckFailsIfSamplesAreMissing(t *testing.T) {
	h := hour(steadyNode, liveHeap, func(m float64) float64 { return m })
	if h.samples = h.samples[:len(h.samples)/2]; h.check() == nil {
		t.Error("a run without samples in its last third passed")
	}
}
