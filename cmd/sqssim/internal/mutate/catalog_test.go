package mutate

import (
	"testing"

	"sqsd/sim/mutants"
)

func TestOnlyFlagRejectsUnknownNames(t *testing.T) {
	all := []mutants.Mutant{{Name: "a-one", Class: "a"}, {Name: "b-one", Class: "b"}, {Name: "b-two", Class: "b"}}
	for only, want := range map[string]int{"": 3, "a,b-two": 2, "b,": 2, "a,b-tow": 0, ",": 0} {
		if got, err := selectMutants(all, only); len(got) != want || (err != nil) != (want == 0) {
			t.Errorf("--only %q selects %d mutants (%v), want %d", only, len(got), err, want)
		}
	}
}
