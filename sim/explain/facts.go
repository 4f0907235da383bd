package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/wire"
)

// facts returns where and when the violation occurred, and which requests were involved.
func (f *failure) facts() []Fact {
	const maxFacts = 7 // further evidence is omitted
	phase := cmp.Or(f.index.phase(f.brokenAt), "start")
	facts := []Fact{{"When", fmt.Sprintf("%s, in the %s phase", since(f.brokenAt), phase)}}
	if where := f.where(); where != "" {
		facts = append(facts, Fact{"Where", where})
	}

	for _, o := range f.namedOperations() {
		if len(facts) < maxFacts {
			facts = append(facts, Fact{"Evidence", f.describe(o)})
		}
	}

	facts = slices.Concat(facts, f.loadFacts(), f.recoveryFacts())
	return append(facts, Fact{"Found by", checkers[f.violation.Check]}, Fact{"Run", f.report.Plan.String()})
}

// checkers describes each checker.
var checkers = map[model.Checker]string{
	model.ByReplay:     "replaying the log against the specification, after the run",
	model.ByInvariants: "the invariant checks on the client history, after the run",
	model.BySearch:     "porcupine, which found no linearization of the client history",
	model.ByMonitor:    "the simulator, during the run",
	model.ByFinalCheck: "the simulator, after the run",
}

// where describes the queue, the log position, and the leaders at that time.
func (f *failure) where() string {
	var parts []string
	if f.violation.Queue != "" {
		parts = append(parts, fmt.Sprint(wire.ResourceOf(f.violation.Queue)))
	}

	state := f.stateAt(f.brokenAt)
	for _, shard := range f.shards {
		text := fmt.Sprintf("shard %d", shard)
		if at := f.violation.Location; at != nil && int(at.Shard) == shard && at.Index > 0 {
			text = at.String()
		}
		if f.violation.Scenario == "" {
			text += ", " + state.leaders(topology.ShardID(shard))
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

// describe formats an operation on one line.
func (f *failure) describe(o *model.Operation) string {
	text := fmt.Sprintf("%s, %s (operation %d%s): sent at %s", f.client(o.Client), o.Request.Action(), o.ID, f.index.call(o).via(),
		since(time.Duration(o.Call)))
	switch {
	case o.Unknown:
		return text + ", " + f.index.outcome(o)
	case o.Err != nil:
		return text + ", failed with " + codeOf(o.Err) + " at " + since(time.Duration(o.Return))
	}

	if r, ok := o.Response.(*wire.ReceiveMessageResponse); ok {
		return fmt.Sprintf("%s, returned at %s, messages: %d", text, since(time.Duration(o.Return)), len(r.Messages))
	}
	return text + ", succeeded at " + since(time.Duration(o.Return))
}
