package explain

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"sqsd/model"
	"sqsd/sim/world"
)

// decidingPlan has a split and a client that stalls.
const decidingPlan = `sqssim plan 3

2s #0 client 1 -> n1 CreateQueue {"QueueName":"q"}
2.5s admin add-shards n1 count 2
19s #1 client 1 -> n1 SendMessage {"QueueUrl":"q","MessageBody":"m-1-1"}
19s #2 client 0 -> n1 timeout 1m slow 3m size 16384 SendMessage {"QueueUrl":"q","MessageBody":"m-0-1"}

seed 1
nodes 3
clients 2
queues q
election-ticks 5
shards 2
later-shards 1
budget 4194304
call-timeout 1s
chaos 25s
`

func TestPageSummaryShowsDecisionsAndInputs(t *testing.T) {
	plan, err := world.ParsePlan(decidingPlan)
	if err != nil {
		t.Fatal(err)
	}
	r, options := &Recording{}, world.Options{}
	r.Watch(&options)
	report := world.Run(plan, options)
	if plain := world.Run(plan, world.Options{}); plain.Hash != report.Hash {
		t.Errorf("the recording changes the trace hash from %x to %x", plain.Hash, report.Hash)
	}
	violation := func(words string, values ...any) *model.Violation {
		return model.NewViolation(model.ByMonitor, model.Linearizable, "", "", words, values...)
	}
	for _, c := range []struct {
		violation *model.Violation
		want      string
	}{
		{violation("%d", model.OperationID(1)), `2 shards are settled; .*window: true.*\nSettle \(.*is routed to shard . \(attempt .*\nroute \(`},
		{violation("%d", model.OperationID(2)), `as too slow \(size: 16384.*others wait: false\)\nabort .* < abortSlowBodies `},
		{violation("node 2 is ready"), `n2 at [^}]*readiness: ready \(verdict.Serve with.*IsPartitioned: false.*\nserve \(node/daemon/`},
		{violation("%v", model.Compare("Body", "a", "b")), `^\[\{Compared Body\} \{Expected "b"\} \{Actual "a"\}`},
	} {
		report.Violation = c.violation
		page, err := New(report, r)
		if got := fmt.Sprint(page.Lead); err != nil || !regexp.MustCompile("(?s)"+c.want).MatchString(got) || strings.Contains(got, "trace.go") {
			t.Errorf("%v: got %s and %v, want %s", c.violation, got, err, c.want)
		}
	}
}
