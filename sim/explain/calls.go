package explain

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/sim/calls"
	"sqsd/sim/world"
)

// CallQuery selects the calls that [Calls] lists. It is passed to another process, so it has only plain data.
type CallQuery struct {
	From, To time.Duration
	// Pattern selects functions by a regular expression for their names or files.
	Pattern          string
	Machines, Shards []int
}

// The limits of a list of calls.
const (
	maxOutcomes = 40
	maxCallees  = 30
	callDepth   = 3 // levels of captured calls, including the listed one
)

// Calls runs a plan twice, and returns the latest calls of the selected functions and the run's trace hash. The binary must be
// [calls.Instrumented].
func Calls(plan func() world.Plan, q CallQuery) (lines []TraceLine, hash uint64, err error) {
	pattern, err := regexp.Compile("(?i)" + q.Pattern)
	if err != nil {
		return nil, 0, err
	}

	r := &calls.Recorder{From: q.From, To: q.To}
	run := func() { hash = world.Run(plan(), world.Options{Calls: r}).Hash }
	r.Record(run)
	all := slices.DeleteFunc(slices.Collect(maps.Values(r.Outcomes)), func(o *calls.Outcome) bool { return o.Count == 0 })
	slices.SortFunc(all, calls.LatestFirst)

	shown, note := q.match(all, pattern)
	r.Capture(shown, callDepth, run)
	return append(listCalls(shown), TraceLine{Text: note}), hash, nil
}

// match returns the latest outcomes of the functions that match a pattern, grouped by function. If there are too many, each function has
// an equal share.
func (q *CallQuery) match(all []*calls.Outcome, pattern *regexp.Regexp) (shown []*calls.Outcome, note string) {
	matching := lists.Filter(all, func(o *calls.Outcome) bool {
		isNamed := pattern.MatchString(o.Name) || pattern.MatchString(o.File)
		return isNamed && isAmong(q.Machines, o.Machine, 0) && isAmong(q.Shards, o.Shard, -1)
	})
	if len(matching) == 0 {
		return nil, "No matching function was called."
	}

	functions := lists.GroupBy(matching, func(o *calls.Outcome) *calls.Function { return o.Function })
	each := min(max(1, maxOutcomes/len(functions)), maxOutcomes/3)
	for _, outcomes := range functions[:min(len(functions), maxOutcomes)] {
		shown = append(shown, outcomes[:min(len(outcomes), each)]...)
	}
	return shown, fmt.Sprintf("These are the latest %d of %d different calls. Select others with --node, --shard, --from and --to.",
		len(shown), len(matching))
}

// isAmong reports whether a machine or shard is selected. An empty selection and an unknown value always match.
func isAmong(selected []int, value, unknown int) bool {
	return len(selected) == 0 || value == unknown || slices.Contains(selected, value)
}

// listCalls formats outcomes that are grouped by function.
func listCalls(outcomes []*calls.Outcome) (lines []TraceLine) {
	add := func(indent int, text string) {
		lines = append(lines, TraceLine{Text: strings.Repeat("  ", indent) + text})
	}

	var addCallees func(c *calls.Call, indent int)
	addCallees = func(c *calls.Call, indent int) {
		omitted := max(0, len(c.Callees)-maxCallees)
		if omitted > 0 {
			add(indent, fmt.Sprintf("(%d earlier steps)", omitted))
		}
		for _, callee := range c.Callees[omitted:] {
			add(indent, clip(describeCall(callee), 25*maxCallees))
			if indent <= callDepth {
				addCallees(callee, indent+1)
			}
		}
	}

	for i, o := range outcomes {
		if i == 0 || o.Function != outcomes[i-1].Function {
			heading := strings.TrimSuffix(fmt.Sprintf("%s (%s): %s", o.Name, o.File, clip(o.Doc, 320)), ": ")
			add(0, heading)
		}
		add(1, describeOutcome(o))
		add(2, describeCall(o.Call))
		addCallees(o.Call, 3)
	}
	return lines
}

func describeOutcome(o *calls.Outcome) string {
	text := "at " + since(o.Last)
	if o.Shard >= 0 {
		text = fmt.Sprintf("shard %d %s", o.Shard, text)
	}
	if o.Machine != 0 {
		text = nodeName(o.Machine) + " " + text
	}

	if o.Count > 1 {
		text += fmt.Sprintf(", %d times since %s", o.Count, since(o.First))
	}

	var callers []string
	for _, f := range o.Callers {
		if f != nil {
			callers = append(callers, f.Name)
		}
	}
	if callers != nil {
		text += ", from " + strings.Join(callers, " < ")
	}
	return text
}

func describeCall(c *calls.Call) string {
	if c.Function == nil {
		return fmt.Sprintf("sets %s = %s", c.Args, c.Results)
	}

	// The results come first, because long arguments are clipped.
	text := c.Name + " has not returned"
	if c.Line != 0 {
		text = fmt.Sprintf("%s at %s:%d", strings.TrimSpace(c.Name+" returns "+c.Results), path.Base(c.File), c.Line)
	}
	if c.Count > 1 {
		text += fmt.Sprintf(", %d times", c.Count)
	}
	if c.Args != "" {
		text += " for (" + c.Args + ")"
	}
	return text
}
