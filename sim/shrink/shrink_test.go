package shrink

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/sim/world"
	"sqsd/wire"
)

// failsIf returns an Attempt whose failures a function decides.
func failsIf(t *testing.T, fails func(p world.Plan) (world.Plan, bool)) Attempt {
	return func(candidates int, candidate func(i int) world.Plan) (int, Failing) {
		for i := range candidates {
			text := new(candidate(i)).Text("")
			p, err := world.ParsePlan(text)
			if err != nil {
				t.Fatalf("a candidate is refused: %v\n%s", err, text)
			}
			if p, ok := fails(p); ok {
				return i, Failing{Plan: p}
			}
		}
		return -1, Failing{}
	}
}

// hasCrashAfterDelete is a failure that needs a receive, a delete of its message, and a crash after that.
func hasCrashAfterDelete(p world.Plan) (world.Plan, bool) {
	for _, s := range p.Script.Steps {
		_, deletes := s.Request.(*wire.DeleteMessageRequest)
		crash := func(e world.FaultEvent) bool { return e.Name() == "crash" && e.At > s.At && e.At < s.At+5*time.Second }
		if deletes && len(s.References()) > 0 && slices.ContainsFunc(p.Script.Faults, crash) {
			return p, true
		}
	}
	return p, false
}

// busyPlan has 200 steps of four clients on two queues, and ten faults, in 20 seconds.
func busyPlan(t *testing.T) world.Plan {
	text := "sqssim plan 3\nseed 1\nnodes 3\nclients 4\nqueues q0,q1\nchaos 21s\nelection-ticks 10\nsurveys 3\n"
	for i := range 100 {
		at, n, client, queue := 200*i, 2*i, i%4, i%2
		text += fmt.Sprintf(`%dms #%d client %d -> n1 ReceiveMessage {"QueueUrl":"q%d"}`+"\n", at, n, client, queue)
		text += fmt.Sprintf(`%dms #%d client %d -> n2 DeleteMessage {"QueueUrl":"q%d","ReceiptHandle":"#%d/1"}`+"\n",
			at+100, n+1, client, queue, n)
		if i%10 == 0 {
			text += fmt.Sprintf("%dms fault %s n1 for 1s\n", at+150, []string{"pause", "crash"}[i/10%2])
		}
	}
	plan, err := world.ParsePlan(text)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestShrinkingRemovesIrrelevantStepsAndFaults(t *testing.T) {
	small := Minimize(t.Context(), Failing{Plan: busyPlan(t)}, failsIf(t, hasCrashAfterDelete))
	if steps, faults := small.Size(); steps != 2 || faults != 1 || strings.Contains(small.Text(""), "surveys") {
		t.Errorf("want a receive, a delete and a crash, got:\n%s", small.ShortText(""))
	}
}

func TestShrinkingFirstTruncatesAtViolation(t *testing.T) {
	var first *world.Plan
	Minimize(t.Context(), Failing{Plan: busyPlan(t), At: time.Second}, func(_ int, candidate func(int) world.Plan) (int, Failing) {
		if first == nil {
			first = new(candidate(0))
		}
		return -1, Failing{}
	})
	if steps, faults := first.Size(); steps != 11 || faults != 1 || first.Chaos != 21*time.Second || first.StopAt != 4*time.Second {
		t.Errorf("the first candidate is %v, want the first second of an otherwise unchanged run", first)
	}
}

func TestShrinkingKeepsTheLaterPhasesIfTheFailureNeedsThem(t *testing.T) {
	failing := Failing{Plan: busyPlan(t), At: 5 * time.Second, End: time.Minute}
	small := Minimize(t.Context(), failing, failsIf(t, func(p world.Plan) (world.Plan, bool) {
		_, fails := hasCrashAfterDelete(p)
		return p, fails && p.StopAt == 0
	}))
	if steps, faults := small.Size(); steps+faults != 3 {
		t.Errorf("%d steps and %d faults are left, want 3 in all", steps, faults)
	}
}

func TestShrinkingRetriesTimingDependentFailure(t *testing.T) {
	small := Minimize(t.Context(), Failing{Plan: busyPlan(t)}, failsIf(t, func(p world.Plan) (world.Plan, bool) {
		_, fails := hasCrashAfterDelete(p)
		return p, fails && p.Timing >= 5
	}))
	if steps, faults := small.Size(); steps+faults != 3 {
		t.Errorf("%d steps and %d faults are left, want 3 in all", steps, faults)
	}
}

func TestShrinkingYieldsValidPlans(t *testing.T) {
	seeds := uint64(2)
	if testing.Short() {
		seeds = 1
	}
	for _, profile := range []world.Profile{world.Default, world.Moves} {
		for seed := range seeds {
			plan := world.Run(world.NewPlan(seed, profile), world.Options{}).Plan
			left := 150 // the candidates to examine, of which every third fails
			attempt := failsIf(t, func(p world.Plan) (world.Plan, bool) {
				left--
				return p, left%3 == 0
			})
			Minimize(t.Context(), Failing{Plan: plan}, func(candidates int, candidate func(int) world.Plan) (int, Failing) {
				return attempt(min(candidates, left), candidate)
			})
		}
	}
}

func TestShrunkPlanReachesSameProbe(t *testing.T) {
	if testing.Short() {
		t.Skip("runs every candidate")
	}
	const probe = "long poll: given messages"
	reaches := func(p world.Plan) (world.Plan, bool) {
		report := world.Run(p, world.Options{})
		return report.Plan, report.Probes[probe] > 0
	}
	plan, ok := reaches(world.NewPlan(4, world.Lite))
	if !ok {
		t.Fatalf("the seed does not reach %q", probe)
	}
	small := Minimize(t.Context(), Failing{Plan: plan}, failsIf(t, reaches))
	// The three steps create a queue, send a message, and poll for it.
	if steps, faults := small.Size(); steps != 3 || faults != 0 {
		t.Errorf("%d steps and %d faults are left:\n%s", steps, faults, small.Text(""))
	}
	if _, ok := reaches(small); !ok {
		t.Error("the shrunk plan does not reach what it should")
	}
}

func TestSplitFailureShrinksToOneAdminStep(t *testing.T) {
	drawn := world.NewPlan(1, world.Placement)
	drawn.Script = &world.Script{}
	settings := regexp.MustCompile(`(?m)^(shards|later-shards|fault-free) .*\n`).ReplaceAllString(drawn.Text(""), "")
	plan, err := world.ParsePlan(strings.Replace(settings, "\n\n", "\nshards 5\nlater-shards 3\nfault-free false\n\n", 1) + `
1s admin backup n2
2s admin add-shards n2 count 4
3s fault crash n1 for 1s
4s admin add-shards n3 count 5
5s admin drain n1 for 1s`)
	if err != nil {
		t.Fatal(err)
	}
	small := Minimize(t.Context(), Failing{Plan: plan}, failsIf(t, func(p world.Plan) (world.Plan, bool) {
		return p, slices.ContainsFunc(p.Script.Faults, func(e world.FaultEvent) bool { return e.Name() == "add-shards" })
	}))
	if _, faults := small.Size(); faults != 1 || small.Script.Faults[0].Count != 3 {
		t.Errorf("want one step that adds one shard:\n%s", small.Text(""))
	}
}
