package sim

import (
	"strings"
	"testing"
	"time"
)

// ParsePlan validates requests as the front end does, so this also shows that a real client could send them.
func TestUnusualRequestsReplayFromText(t *testing.T) {
	plan := NewPlan(1, Default)
	for !plan.dense || !plan.work.unusual || !plan.work.topics.refuses || !plan.faultFree || plan.hasLoad() || plan.cluster.nodes > 1 {
		plan = NewPlan(plan.Seed+1, Default)
	}
	plan.Chaos, plan.idle, plan.quiet = min(plan.Chaos, 30*time.Second), idlePlan{}, 0
	first := Run(plan, Options{})
	text := first.Plan.Text("")
	for _, want := range []string{" Discard ", "PageSize", "no-handle", "NotPrincipal"} {
		if !strings.Contains(text, want) {
			t.Errorf("the plan of seed %d lacks %q", plan.Seed, want)
		}
	}
	if first.Probes[Pair{withDiscards, withTopics}.Probe()] == 0 || first.Probes[Pair{withTopics, withLoad}.Probe()] > 0 {
		t.Errorf("seed %d should count topics with discards, and not with load", plan.Seed)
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
