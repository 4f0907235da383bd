package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/follow"
	"sqsd/sim/world"
)

// followedPlan sends a request through two nodes, so that one is forwarded whichever node leads.
const followedPlan = `sqssim plan 3

2s #0 client 1 -> n1 CreateQueue {"QueueName":"q"}
3s #2 client 1 -> n1 SendMessage {"QueueUrl":"q","MessageBody":"m-1-1"}
3.2s #3 client 1 -> n2 SendMessage {"QueueUrl":"q","MessageBody":"m-1-2"}
3.4s #4 client 1 -> n1 ListQueues {}
3.6s #5 client 1 -> n1 CreateQueue {"QueueName":"empty"}
4s #6 client 1 -> n1 timeout 500ms ReceiveMessage {"QueueUrl":"empty","WaitTimeSeconds":5}

seed 1
nodes 3
clients 2
queues q
election-ticks 5
shards 2
chaos 5s
`

func runFollowed(t *testing.T, r *Recording) *world.Report {
	t.Helper()
	plan, err := world.ParsePlan(followedPlan)
	if err != nil {
		t.Fatal(err)
	}
	var options world.Options
	r.Watch(&options)
	return world.Run(plan, options)
}

func TestFollowListsSteps(t *testing.T) {
	r := &Recording{}
	runFollowed(t, r)
	sends := []Selection{{Operation: 2}, {Operation: 3}}
	window := []Selection{{Operation: NoOperation, Shards: []int{1}, From: 3 * time.Second, To: 4 * time.Second, Frames: true}}
	for _, c := range []struct {
		name        string
		anyOf       []Selection
		want, never string
	}{
		{"forwarded send", sends, `arrives.*is forwarded to node.*@ forward \(node/replica/call.go:\d+\).*is in the log.*MsgApp.*responds to`,
			"MsgAppResp"},
		{"first operation", []Selection{{Operation: 0}}, `\*[^\n]*CreateQueue.*succeeds`, `\*.*probe:`},
		{"apply on every node", sends, `(is committed, and applied.*){3}`, "fails"},
		{"cross-shard call", []Selection{{Operation: 4}}, `cross-shard call from.*waits until reads are safe.*cross-shard response`, "fails"},
		{"frames of a shard", window, `MsgHeartbeat term=\d+[^\n]*arrives at`, `\n +[0-25-9]\.| n\d +0 `},
	} {
		matches, text := false, ""
		for _, s := range c.anyOf {
			lines, err := r.Follow(s)
			text = ""
			for _, line := range lines {
				text += line.Text + "\n"
			}
			if err == nil && regexp.MustCompile("(?s)"+c.want).MatchString(text) && !regexp.MustCompile(c.never).MatchString(text) {
				matches = true
			}
		}
		if !matches {
			t.Errorf("%s: want %s and not %s in\n%s", c.name, c.want, c.never, text)
		}
	}
	if _, err := r.Follow(Selection{Operation: 999_999}); err == nil {
		t.Error("an unknown operation is accepted")
	}
}

func TestPageSummaryShowsLastWait(t *testing.T) {
	r := &Recording{}
	report := runFollowed(t, r)
	report.Violation = model.NewViolation(model.ByMonitor, model.Live, "empty", "", "operation %d got no response", model.OperationID(6))
	page, err := New(report, r)
	if err != nil {
		t.Fatal(err)
	}
	if !regexp.MustCompile(`^\[\{Last wait operation 6 .* waits for messages.*\nstartWaiting `).MatchString(fmt.Sprint(page.Lead)) {
		t.Errorf("the page leads with %v", page.Lead)
	}
	if !slices.ContainsFunc(page.Steps, func(l TraceLine) bool { return l.Subject && strings.Contains(l.Text, "times out") }) {
		t.Errorf("the steps lack the client's timeout: %v", page.Steps)
	}
}

func TestPageOfWrongResultOmitsTheWaits(t *testing.T) {
	r := &Recording{}
	report := runFollowed(t, r)
	report.Violation = model.NewViolation(model.ByReplay, model.Linearizable, "empty", "", "operation %d is wrong", model.OperationID(6))
	page, err := New(report, r)
	if err != nil {
		t.Fatal(err)
	}
	if shown := fmt.Sprint(page.Lead); strings.Contains(shown, "startWaiting") {
		t.Errorf("the page leads with %s", shown)
	}
}

func TestBreakpointFiresBeforeEventAndAtEachStep(t *testing.T) {
	first, second := &Recording{}, &Recording{}
	runFollowed(t, first)
	event := first.stepsOf(2)[1].Event
	var want, got []int // the number of steps so far
	for i, step := range first.log.Steps {
		if step.Event == event {
			want = append(want, i+1)
		}
	}
	want = slices.Insert(want, 0, want[0]-1)
	second.BreakAt(event, func() { got = append(got, len(second.log.Steps)) })
	if runFollowed(t, second); !slices.Equal(got, want) {
		t.Errorf("stopped after steps %v, want %v", got, want)
	}
}

func TestPageSummaryShowsCluesRelevantToViolation(t *testing.T) {
	r := &Recording{}
	r.log.Differences = map[string][]string{"q": {"another result"}, "other": {"unrelated"}}
	for _, text := range []string{"is not ready: x", "is not ready: new"} {
		r.log.Steps = append(r.log.Steps, follow.Step{Machine: 1, Operation: NoOperation, Text: text})
	}
	for violation, want := range map[string]string{
		"found no ready node":       `^\[\{Readiness [^}]*new\}\]$`,
		"the repair lost a message": `^\[\{Replay differs another result\}\]$`,
		"it was already deleted":    `^\[\]$`,
	} {
		f := &failure{violation: model.NewViolation(model.ByMonitor, model.Live, "q", "", "%s", violation)}
		if got := fmt.Sprint(f.clues(r)); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%s: got %s", violation, got)
		}
	}
}

func TestRepeatedStepsCountAsOneWait(t *testing.T) {
	r := &Recording{}
	for i, text := range []string{"waits for a leader; its deadline is in 3s", "waits for a leader; its deadline is in 2s", "fails"} {
		r.log.Steps = append(r.log.Steps, follow.Step{At: time.Duration(i) * time.Second, Operation: 1, Kind: replica.StepWait, Text: text})
	}
	r.log.Steps[2].Kind = replica.StepFailure
	if got := fmt.Sprint(r.Waits(1)); !regexp.MustCompile(`^\[\{Last wait [^}]*for 2s: [^}]*\} \{Failure `).MatchString(got) {
		t.Errorf("the summary is %s, want one wait of 2s", got)
	}
}

func TestPageReachesBackToTheLastFaultOfTheNamedNode(t *testing.T) {
	r := &Recording{Events: []world.Event{
		{At: 20 * time.Second, Kind: world.EventFault, Node: 2, Text: "stall"}, {At: 29 * time.Second, Kind: world.EventCrash, Node: 1},
	}}
	r.log.Steps = []follow.Step{
		{At: 19900 * time.Millisecond, Machine: 2, Operation: NoOperation, Text: "stores a chunk"},
		{At: 29 * time.Second, Machine: 2, Operation: NoOperation, Text: "gives up"},
	}
	v := model.NewViolation(model.ByMonitor, model.Live, "", "", "node 2 filled its disk")
	page, err := New(&world.Report{Virtual: 30 * time.Second, Violation: v}, r)
	if err != nil {
		t.Fatal(err)
	}
	wantTexts(t, page.Lead, "Last fault at 20.000 s", "--from 19.000")
	wantTexts(t, page.Steps, "stores a chunk", "gives up")
	wantTexts(t, page.Background, "fault stall")
}
