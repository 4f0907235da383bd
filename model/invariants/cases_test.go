package invariants_test

import (
	"testing"

	. "sqsd/model/internal/modeltest"
	"sqsd/model/invariants"
	"sqsd/model/linearize"
)

// runCases checks each case with the invariants and the linearizability search.
func runCases(t *testing.T, cases []Case) {
	t.Helper()
	for _, p := range cases {
		t.Run(p.Name, func(t *testing.T) {
			h := p.History()
			WantViolation(t, invariants.Check(h), p.Violates)
			illegal := false
			for _, part := range linearize.Check(h, linearize.DefaultSteps()) {
				illegal = illegal || part.Verdict == linearize.Illegal
				if p.Violates == "" && part.Verdict != linearize.Legal {
					t.Errorf("the search says %s of %s %s", part.Verdict, part.Queue, part.Message)
				}
			}
			if p.Searched && !illegal {
				t.Error("the search found nothing")
			}
		})
	}
}
