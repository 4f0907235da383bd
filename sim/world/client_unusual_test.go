package world

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// ParsePlan validates requests as the front end does, so this also shows that a real client could send them.
func TestUnusualRequestsReplayFromText(t *testing.T) {
	skipIfShort(t)
	plan := NewPlan(1, Default)
	for !plan.dense || !plan.work.unusual || !plan.work.topics.refuses || !plan.faultFree || plan.hasLoad() || plan.cluster.nodes > 1 {
		plan = NewPlan(plan.Seed+1, Default)
	}
	plan.Chaos, plan.idle, plan.quiet = min(plan.Chaos, 30*time.Second), idlePlan{}, 0
	var first *Report
	var text string
	wanted := []string{" Discard ", "PageSize", "no-handle", "NotPrincipal"}
	for last := plan.Seed + 20; slices.ContainsFunc(wanted, func(want string) bool { return !strings.Contains(text, want) }); plan.Seed++ {
		if plan.Seed == last {
			t.Fatalf("no plan has all of %q", wanted)
		}
		first = Run(plan, Options{})
		text = first.Plan.Text("")
	}
	if first.Probes[Pair{withDiscards, withTopics}.Probe()] == 0 || first.Probes[Pair{withTopics, withLoad}.Probe()] > 0 {
		t.Errorf("seed %d should count topics with discards, and not with load", first.Plan.Seed)
	}
	saved, err := ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	if again := Run(saved, Options{}); again.Hash != first.Hash || first.Violation != nil {
		t.Errorf("trace %016x with violation %v, and %016x from the saved plan", first.Hash, first.Violation, again.Hash)
	}
	if again := saved.Text(""); again != text {
		t.Error("the plan changes when it is read and written")
	}
}
