//go:build linux

package main

import "testing"

func TestRampContinuesPastOneDipAndStopsAtThePlateau(t *testing.T) {
	steps := ramp{40, 35, 85, 96, 100, 90}
	for n := range len(steps) + 1 {
		if got := steps[:n].done(); got != (n == len(steps)) {
			t.Errorf("done after %v: %v", steps[:n], got)
		}
	}
	if got := steps.clientsFor(80); got != 12 {
		t.Errorf("%d clients reach the rate, want 12", got)
	}
}
