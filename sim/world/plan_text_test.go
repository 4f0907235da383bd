package world

import (
	"os"
	"reflect"
	"strings"
	"testing"
)

// golden lists plans with every kind of line. They must round-trip unchanged.
var golden = []string{
	"testdata/all.plan", "testdata/bad-clock.plan", "testdata/upgrade.plan", "testdata/members.plan", "testdata/clocks.plan",
	"testdata/admin.plan", "testdata/recovery.plan", "testdata/topics.plan", "testdata/stutter.plan",
	"testdata/machines.plan",
}

func readGolden(t testing.TB, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestPlanFormatIsStable(t *testing.T) {
	seen := map[*faultKind]bool{}
	for _, file := range golden {
		text := readGolden(t, file)
		plan, err := ParsePlan(text)
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		if got := plan.Text(""); got != text {
			t.Errorf("%s is written as\n%s", file, got)
		}
		for _, e := range plan.Script.Faults {
			seen[e.Kind] = true
		}
	}
	for _, k := range faultKinds {
		if !seen[k] {
			t.Errorf("no golden plan has a fault of the kind %s", k.word())
		}
	}
}

func TestShortTextRoundTripsPlan(t *testing.T) {
	for _, file := range golden {
		plan, err := ParsePlan(readGolden(t, file))
		if err != nil {
			t.Fatal(err)
		}
		if again, err := ParsePlan(plan.ShortText("comment")); err != nil || !reflect.DeepEqual(again, plan) {
			t.Errorf("%s is a different plan in its short text: %v", file, err)
		}
	}
}

func TestShortPlanDefaultsAreStable(t *testing.T) {
	short := readGolden(t, "testdata/short.plan")
	plan, err := ParsePlan(short)
	if err != nil {
		t.Fatal(err)
	}
	if got := plan.ShortText(""); got != short {
		t.Errorf("the plan is written as\n%s", got)
	}
	if got := plan.Text(""); got != readGolden(t, "testdata/short-expanded.plan") {
		t.Errorf("the plan expands to\n%s", got)
	}
}

func TestGoldenPlansPass(t *testing.T) {
	skipIfShort(t)
	for _, file := range golden {
		plan, err := ParsePlan(readGolden(t, file))
		if err != nil {
			t.Fatal(err)
		}
		report := Run(plan, Options{})
		if report.Violation != nil {
			t.Errorf("%s: %v", file, report.Violation)
		}
		if len(plan.Script.Faults) > 0 && len(report.Plan.Script.Faults) == 0 {
			t.Errorf("%s injects none of its faults: %v", file, report.Skipped)
		}
	}
}

func TestTextRoundTripsPlan(t *testing.T) {
	for seed := range uint64(200) {
		drawn := NewPlan(seed, []Profile{Default, Placement}[seed%2])
		drawn.Script = &Script{}
		read, err := ParsePlan(drawn.Text(""))
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
			continue
		}
		for _, part := range [][2]any{
			{drawn.cluster, read.cluster}, {drawn.link, read.link}, {drawn.disk, read.disk}, {drawn.clock, read.clock},
			{drawn.Chaos, read.Chaos}, {drawn.settle, read.settle}, {drawn.quiet, read.quiet}, {drawn.faultFree, read.faultFree},
			{drawn.batching, read.batching}, {drawn.work.hop, read.work.hop}, {drawn.promptness(), read.promptness()},
		} {
			if !reflect.DeepEqual(part[0], part[1]) {
				t.Errorf("seed %d: %+v is read as %+v", seed, part[0], part[1])
			}
		}
	}
}

func TestParsePlanExplainsErrors(t *testing.T) {
	text := readGolden(t, golden[0])
	for _, c := range []struct{ old, new, want string }{
		{"sqssim plan 2", "sqssim plan 4", `line 1 is "sqssim plan 4", want "sqssim plan 2"`},
		{"sqssim plan 2", "sqssim plan 2\nbackups 1s", `line 2: unknown setting "backups"`},
		{"fault jump n1 skew -12.5ms", "admin add-shards n1 count 3", "admin add-shards at"},
		{"fault jump n1 skew -12.5ms", "admin add-shards n1 count 3", "shards (the final number, now 2) and later-shards"},
		{"nodes 3\n", "", "missing settings: nodes"},
		{"nodes 3\nshards 2\n", "", "missing settings: nodes, shards"},
		{"nodes 3\n", "nodes 3\nnodes 3\n", "nodes is given twice"},
		{"nodes 3\n", "nodes\n", "want a setting and its value"},
		{"nodes 3\n", "nodes 0\n", `nodes "0": want 1 to 9`},
		{"nodes 3\n", "nodes 3\npods 3\n", `unknown setting "pods": want seed, profile,`},
		{"tick 50ms", "tick 50", `tick "50": want 1ms to 10s, with a unit`},
		{"tick 50ms", "tick 1us", "want 1ms to 10s"},
		{"profile default", "profile odd", "unknown profile"},
		{"clock-skew 200ms", "clock-skew 1s", "is more than clock-max-skew"},
		{"fault-free false", "fault-free true", "in a fault-free run"},
		{"nodes 3\n", "nodes 3\nreplicas 5\n", "replicas is 5, but the cluster has 3 nodes"},
		{"-> n3 loses", "-> n4 loses", "step #2: there is no node n4"},
		{"#2 client 0", "#2 client 2", "step #2: there is no client 2"},
		{"#2 client 0", "#2 client x", `client "x"`},
		{"#2 client 0", "#1 client 0", "two steps #1"},
		{"loses request", "loses heart", `unknown loss "heart"`},
		{"timeout 1.2s", "timeout 0s", `timeout "0s": want 1ns to 24h`},
		{"attempt 2 of #1", "attempt 5 of #1", "want a number up to 4"},
		{"attempt 2 of #1", "attempt 2 in #1", "a step such as 2 of #12"},
		{`"#3/1"`, `"#3"`, "#3: want a step and one of its results"},
		{`"#3/1"`, `"#12/1"`, "#12/1 refers to no earlier step"},
		{"SetQueueAttributes", "SetQueue", `unknown action or option "SetQueue"`},
		{`"MessageBody":"m-1-1"`, `"Body":"m-1-1"`, `"Body"`},
		{`"MessageBody":"m-1-1"`, `"MessageBody":""`, "MessageBody"},
		{`"VisibilityTimeout":43200`, `"VisibilityTimeout":43201`, "43200"},
		{"fault crash", "fault crush", `unknown fault "crush`},
		{"crash n1 for 800ms", "crash n1", "missing settings: for"},
		{"crash n1 for 800ms", "crash n9 for 800ms", "no node n9"},
		{"crash n1 for 800ms", "crash for 800ms", `node "for"`},
		{"crash n1 for 800ms", "crash n1 for -1s", "want 0s to 24h"},
		{"times 20ms,100ms,0s", "times 20ms,100ms", "odd number of times"},
		{"restarts 0s,100ms,2s", "restarts 0s,100ms", "a restart time for each of 3 nodes"},
		{"shard 1 frame", "shard 2 frame", "no shard 2"},
		{"frame f00102", "frame f0010", "frame"},
		{"frame f00102", "frame 010102", "begins with f0"},
		{"skew -12.5ms", "skew -201ms", "exceeds clock-skew"},
		{"ppm -100", "ppm -101", "exceeds clock-drift"},
		{"fault jump n1 skew -12.5ms", "fault join n1", "is a bootstrap member"},
		{"fault jump n1 skew -12.5ms", "fault join n4", "no node n4"},
		{"link-latency", "link-farther 2m\nlink-latency", `link-farther "2m": want 0s to 1m0s`},
		{"link-latency", "core n1,n2\nlink-latency", "not allowed in a plan with a core"},
		{"shards 2\n", "shards 2\nspares 5\n", `spares "5": want 0 to 4`},
		{"10ms #0", "10 #0", `time "10"`},
		{"10ms #0", "10ms 0", "want fault, admin, or a step number"},
	} {
		if strings.Count(text, c.old) < 1 {
			t.Fatalf("the golden plan has no %q", c.old)
		}
		_, err := ParsePlan(strings.Replace(text, c.old, c.new, 1))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q in the place of %q gives %v, want %q", c.new, c.old, err, c.want)
		}
	}
}

func FuzzPlanText(f *testing.F) {
	for _, file := range golden {
		f.Add(readGolden(f, file))
	}
	f.Add(readGolden(f, "testdata/short.plan"))
	f.Fuzz(func(t *testing.T, text string) {
		plan, err := ParsePlan(text)
		if err != nil {
			return
		}
		written := plan.Text("")
		again, err := ParsePlan(written)
		if err != nil {
			t.Fatalf("what was read is written as\n%s\nwhich is refused: %v", written, err)
		}
		if again.Text("") != written {
			t.Errorf("%s\nis read and written as\n%s", written, again.Text(""))
		}
	})
}

func TestStepOptionsMayComeInAnyOrder(t *testing.T) {
	const request = `SendMessage {"QueueUrl":"q0","MessageBody":"m"}`
	step, err := parseStep("#2 client 0 -> n1 attempt 2 of #1 size 100 slow 1s timeout 300ms loses response " + request)
	want := "#2 client 0 -> n1 loses response timeout 300ms slow 1s size 100 attempt 2 of #1 " + request
	if err != nil || step.text() != want {
		t.Errorf("got %q, %v; want %q", step.text(), err, want)
	}
}
