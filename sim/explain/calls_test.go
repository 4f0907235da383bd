package explain

import (
	"regexp"
	"testing"

	"sqsd/sim/calls"
)

func outcomeOf(name string, machine int) *calls.Outcome {
	f := &calls.Function{Name: name}
	return &calls.Outcome{Key: calls.Key{Function: f, Place: calls.Place{Machine: machine}, Line: 1}, Count: 1}
}

func TestCallsAreSelectedByNameAndMachine(t *testing.T) {
	outcomes := []*calls.Outcome{outcomeOf("Log.append", 1), outcomeOf("Host.route", 2), outcomeOf("Log.trim", 2)}
	q := CallQuery{Machines: []int{2}}
	if shown, _ := q.match(outcomes, regexp.MustCompile(`^Log\.`)); len(shown) != 1 || shown[0].Name != "Log.trim" {
		t.Errorf("got %v", shown)
	}
}
