package explain

import (
	"regexp"
	"testing"

	"sqsd/sim/calls"
)

func outcomeOf(name, doc string, machine int) *calls.Outcome {
	f := &calls.Function{Name: name, Doc: doc}
	return &calls.Outcome{Key: calls.Key{Function: f, Place: calls.Place{Machine: machine}, Line: 1}, Count: 1}
}

func someOutcomes() []*calls.Outcome {
	return []*calls.Outcome{
		outcomeOf("Replica.onTick", "", 1), outcomeOf("Log.append", "", 1), outcomeOf("Host.route", "", 1), outcomeOf("Log.trim", "", 2),
		outcomeOf("Daemon.recordContacts", "recordContacts keeps the metadata's addresses current.", 1),
	}
}

func TestFunctionsAreRankedByKeywordsFromViolationAndCheck(t *testing.T) {
	for text, c := range map[string]checkSource{"the metadata lacks an address": {}, "node 1 cannot rejoin": {uses: "Contacts"}} {
		q := CallQuery{Text: text}
		if got := q.rank(someOutcomes(), c)[0].Name; got != "Daemon.recordContacts" {
			t.Errorf("%s: %s is first", text, got)
		}
	}
}

func TestCheckIsFoundByItsFormatString(t *testing.T) {
	checks = []checkSource{
		{file: "short.go", messages: []string{"the metadata of node %d"}},
		{file: "long.go", messages: []string{"the metadata of node %d lacks %q"}},
		{file: "other.go", messages: []string{"the metadata of node %d has another cluster"}},
	}
	defer func() { checks = nil }()
	if got := checkOf(`the metadata of node 1 lacks "n6"`).file; got != "long.go" {
		t.Errorf("got %q", got)
	}
}

func TestCallsAreSelectedByNameAndMachine(t *testing.T) {
	q := CallQuery{Machines: []int{2}}
	if shown, _ := q.match(someOutcomes(), regexp.MustCompile(`^Log\.`)); len(shown) != 1 || shown[0].Name != "Log.trim" {
		t.Errorf("got %v", shown)
	}
}
