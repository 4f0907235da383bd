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
	// Pattern selects functions by a regular expression for their names or files. Without it, they are ranked by the other fields.
	Pattern string
	// Text is that of the violation, and Context has what else the page leads with.
	Text, Context    string
	Machines, Shards []int
	// Events are those of the failing request.
	Events []uint64
}

// The limits of a list of calls.
const (
	rankedFunctions = 16
	rankedTwice     = 6 // the first functions also have a second outcome, for comparison
	rankedCallees   = 10
	matchedOutcomes = 40
	rankedDepth     = 2 // levels of captured calls, including the listed one
	matchedDepth    = 3
)

// Calls runs a plan twice, and returns the latest calls of the selected functions and the run's trace hash. The binary must be
// [calls.Instrumented].
func Calls(plan func() world.Plan, q CallQuery) (lines []TraceLine, hash uint64, err error) {
	pattern, err := regexp.Compile("(?i)" + q.Pattern)
	if err != nil {
		return nil, 0, err
	}

	r := &calls.Recorder{From: q.From, To: q.To, Focus: slices.Sorted(slices.Values(q.Events))}
	run := func() { hash = world.Run(plan(), world.Options{Calls: r}).Hash }
	r.Record(run)
	all := slices.DeleteFunc(slices.Collect(maps.Values(r.Outcomes)), func(o *calls.Outcome) bool { return o.Count == 0 })
	slices.SortFunc(all, calls.LatestFirst)

	if q.Pattern == "" {
		c := checkOf(q.Text)
		shown := q.rank(all, c)
		r.Capture(shown, rankedDepth, run)
		if c.doc != "" {
			lines = []TraceLine{{Text: fmt.Sprintf("The check is in %s: %s", c.file, c.doc)}}
		}
		return append(lines, listCalls(shown, rankedDepth-1, rankedCallees)...), hash, nil
	}

	shown, note := q.match(all, pattern)
	r.Capture(shown, matchedDepth, run)
	return append(listCalls(shown, matchedDepth-1, 3*rankedCallees), TraceLine{Text: note}), hash, nil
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
	each := min(max(1, matchedOutcomes/len(functions)), matchedOutcomes/3)
	for _, outcomes := range functions[:min(len(functions), matchedOutcomes)] {
		shown = append(shown, outcomes[:min(len(outcomes), each)]...)
	}
	return shown, fmt.Sprintf("These are the latest %d of %d different calls. Select others with --node, --shard, --from and --to.",
		len(shown), len(matching))
}

// isAmong reports whether a machine or shard is selected. An empty selection and an unknown value always match.
func isAmong(selected []int, value, unknown int) bool {
	return len(selected) == 0 || value == unknown || slices.Contains(selected, value)
}

// listCalls formats outcomes that are grouped by function. Subject marks the headings.
func listCalls(outcomes []*calls.Outcome, levels, maxCallees int) (lines []TraceLine) {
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
			if indent-2 < levels {
				addCallees(callee, indent+1)
			}
		}
	}

	for i, o := range outcomes {
		if i == 0 || o.Function != outcomes[i-1].Function {
			heading := strings.TrimSuffix(fmt.Sprintf("%s (%s): %s", o.Name, o.File, clip(o.Doc, 320)), ": ")
			lines = append(lines, TraceLine{Text: heading, Subject: true})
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
	if o.InFocus {
		text += ", during the failing request"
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

// callQuery returns the query for the functions that are most relevant to the violation.
func (f *failure) callQuery(page *Page, r *Recording) CallQuery {
	text, _, _ := strings.Cut(f.violation.Text.String(), "\n")
	q := CallQuery{To: f.brokenAt, Text: text, Machines: f.namedMachines(), Shards: f.shards}
	if at := f.violation.Location; at != nil && at.Read && len(f.violation.Operations) == 0 {
		q.To = f.end // a backup or a repair is wrong about that position, but ran later
	}

	for _, fact := range page.Lead {
		q.Context += fact.Text + "\n"
	}

	for _, id := range f.evidence() {
		for _, step := range r.stepsOf(id) {
			if step.At <= q.To {
				q.Events = append(q.Events, step.Event)
			}
		}
	}
	return q
}
