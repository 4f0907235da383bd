package world

import "testing"

func TestSoleVoterKeepsMessagesUnderAnyWrongClock(t *testing.T) {
	for seed := range uint64(300) {
		w := newWorld(quietPlan(seed, 1), Options{})
		w.plan.scenarios = true
		if v := w.guard(func() { runSoleVoterScenario(w) }); v != nil {
			t.Fatalf("seed %d: %v", seed, v)
		}
	}
}
