package sim

import (
	"testing"

	"sqsd/model"
)

func TestFailureClass(t *testing.T) {
	broken := func(p model.Guarantee, words string) string {
		return FailureClass(&model.Violation{Guarantee: p, Text: model.Phrase{Words: words}})
	}
	if a, b := broken(model.Live, "no leader"), broken(model.Live, "no answer"); a != b {
		t.Errorf("two violations of a promise are of the classes %q and %q", a, b)
	}
	if a, b := broken(model.Live, "no answer"), broken(model.PromptDelivery, "no answer"); a == b {
		t.Errorf("violations of two promises are of class %q", a)
	}
}

func TestPanicsAreTheSameIfTheyAreAtTheSameLine(t *testing.T) {
	w := newWorld(quietPlan(1, 1), Options{})
	panics := func(i int) string {
		return FailureClass(w.guard(func() {
			var none []int
			if i < 2 {
				none[i] = 1
			}
			none[i] = 1
		}))
	}
	if one, same, other := panics(0), panics(1), panics(2); one != same || one == other {
		t.Errorf("panics are of the classes %q, %q and %q, want only the first two the same", one, same, other)
	}
}
