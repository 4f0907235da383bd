package explain

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/sim/world"
)

// maintained records a run in which a request finds no ready node, a queue migrates to shard 2, and n5 joins with the ID 4.
func maintained(t *testing.T) (report *world.Report, recording *Recording, queue string) {
	t.Helper()
	for i := 0; (model.Sharding{Initial: 2}).Owner(queue, 3) != 2 || queue == ""; i++ {
		queue = fmt.Sprint("jobs-", i)
	}
	golden, err := os.ReadFile("../world/testdata/admin.plan")
	if err != nil {
		t.Fatal(err)
	}
	settings, _, _ := strings.Cut(string(golden), "\n\n")
	settings = strings.NewReplacer("old n1\n", "", "\noutage 1", "", "queues q0", "queues "+queue).Replace(settings)
	settings = strings.Replace(settings, "\nchaos 8s", "\nchaos 11s", 1) // the join follows the split, which rebalancing would delay
	plan, err := world.ParsePlan(settings + fmt.Sprintf(`

1ms #0 client 0 -> lb ListQueueTags {"QueueUrl":%[1]q}
2s #1 client 0 -> n1 CreateQueue {"QueueName":%[1]q}
3s admin add-shards n2 count 3
4s admin drain n3 for 1s
10s admin join n5`, queue))
	if err != nil {
		t.Fatal(err)
	}
	recording = &Recording{}
	var options world.Options
	recording.Watch(&options)
	if report = world.Run(plan, options); report.Violation != nil {
		t.Fatal(report.Violation)
	}
	return report, recording, queue
}

// wantTexts checks that a part of a page has some texts.
func wantTexts(t *testing.T, part any, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if got := fmt.Sprint(part); !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
}

func TestPagesOfClusterFailures(t *testing.T) {
	report, recording, queue := maintained(t)
	pageOf := func(t *testing.T, at time.Duration, v *model.Violation) *Page {
		report.Violation = v
		report.FailedAt = at
		page, err := New(report, recording)
		if err != nil {
			t.Fatal(err)
		}
		render(t, page)
		return page
	}
	marked := func(p *Page) []TraceLine {
		return slices.DeleteFunc(p.Trace, func(l TraceLine) bool { return !l.Subject })
	}

	t.Run("a request that never reached a node", func(t *testing.T) {
		page := pageOf(t, time.Millisecond, model.NewViolation(model.ByMonitor, model.Live, queue, "", "it failed").By(0))
		wantTexts(t, page.Facts, "When 0.001 s", "ListQueueTags (operation 0 via the load balancer)", "no node was ready")
		wantTexts(t, marked(page), "sends to lb, operation 0")
	})
	t.Run("a stall shows the last changes, however old", func(t *testing.T) {
		page := pageOf(t, report.Virtual, model.NewViolation(model.ByFinalCheck, model.Live, "", "", "%v is stuck", model.Shard(2)))
		wantTexts(t, page.Facts, "When "+since(report.Virtual), "shard 2, led by n")
		wantTexts(t, page.Cluster, "n5 (ID 4) in zone b up since 10.000 s ready", "split complete")
		wantTexts(t, page.Background, "phase ")
	})
	t.Run("an acknowledged command shows at its subject", func(t *testing.T) {
		page := pageOf(t, report.Virtual, model.NewViolation(model.ByFinalCheck, model.Live, "", "", "node 3 still leads"))
		wantTexts(t, page.Timeline.Lanes, "the command to drain this node is acknowledged")
	})
	t.Run("a split that skips the freeze", func(t *testing.T) {
		commits := report.History.Commits
		commits[slices.IndexFunc(commits, func(c model.Commit) bool { return c.Request.Action() == "Leave" })].Request = &model.Tick{}
		violations := spec.Replay(&report.History)
		v := violations[slices.IndexFunc(violations, func(v *model.Violation) bool { return v.Location.Shard == 2 })]
		page := pageOf(t, newIndex(recording.Events).applied[*v.Location][0].At, v)
		wantTexts(t, page.Sentence, "Queue "+queue+": shard 2 took the queue over, although shard 0 had not frozen it.")
		wantTexts(t, page.Facts, "of shard 2, led by n", "; shard 0, led by n")
		wantTexts(t, page.Lifecycle.Rows, "starts to copy the queue", "the new shard takes the queue over")
		wantTexts(t, page.Background, "shard 2: split in progress")
		wantTexts(t, marked(page), fmt.Sprintf("applies 2/%d.%d ", v.Location.Index, v.Location.Sub))
		if at := page.Timeline.Broken; at < 3 {
			t.Errorf("the violation is at %v s, before the split", at)
		}
	})
}

func TestClusterTableShowsZones(t *testing.T) {
	plan, err := world.ParsePlan("sqssim plan 3\nseed 1\nnodes 3\nzones 2\nclients 1\nqueues -\nchaos 1s\nelection-ticks 5")
	if err != nil {
		t.Fatal(err)
	}
	f := failure{report: &world.Report{Plan: plan},
		events: []world.Event{{Kind: world.EventStart, Node: 1}, {Kind: world.EventCrash, Node: 2}}}
	wantTexts(t, f.cluster(), "n1 in zone b up", "n2 in zone a down")
}

func TestPageSummaryListsActiveFaults(t *testing.T) {
	report := &world.Report{Virtual: 30 * time.Second, Violation: model.NewViolation(model.ByFinalCheck, model.Live, "", "", "stuck")}
	page, err := New(report, &Recording{Events: []world.Event{
		{Kind: world.EventStart, Node: 1}, {Kind: world.EventStart, Node: 2}, {Kind: world.EventStart, Node: 3},
		{At: time.Second, Kind: world.EventFault, Node: 3, Text: "slow", Until: 2 * time.Second},
		{At: 2 * time.Second, Kind: world.EventFault, Node: 1, Text: "stall", Until: time.Minute},
		{At: 3 * time.Second, Kind: world.EventCrash, Node: 2, Text: "power loss"},
		{At: 10 * time.Second, Kind: world.EventLinks, Text: "n1>n3"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	wantTexts(t, page.Lead,
		"{Faults in effect partitioned since 10.000 s (blocked: n1>n3); n1 stall since 2.000 s; n2 down since 3.000 s (power loss)}")
}
