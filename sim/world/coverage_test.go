package world

import (
	"slices"
	"testing"
)

func TestRareProbesAreListed(t *testing.T) {
	for name, runs := range rareProbes { // order: affects only error messages
		if !slices.Contains(Probes, string(name)) {
			t.Errorf("%q is declared to be rare, but is not listed", name)
		}
		if len(runs) == 0 {
			t.Errorf("%q is reached by no profile: why is it listed?", name)
		}
		for profile, within := range runs {
			if within <= defaultRarity && profile == Default {
				t.Errorf("%q is reached by one of %d default runs: that is not rare", name, within)
			}
		}
	}
}
