package explain

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/follow"
	"sqsd/sim/world"
)

// NoOperation selects no operation.
const NoOperation = follow.NoOperation

// Selection chooses the steps that [Recording.Follow] lists.
type Selection struct {
	// Operation selects the steps of an operation, and provides the defaults for the shards and the window.
	Operation int
	Shards    []int
	From, To  time.Duration
	// Frames adds the frames that do not carry the operation, and routine events.
	Frames bool
}

// flags returns the flags that select a window and its shards.
func (s Selection) flags() string {
	flags := fmt.Sprintf("--from %.3f --to %.3f", s.From.Seconds(), (s.To + time.Millisecond).Seconds())
	for _, shard := range s.Shards {
		flags += fmt.Sprintf(" --shard %d", shard)
	}
	return flags
}

// headerLines precede the steps that [Recording.Follow] lists.
const headerLines = 2

// Check returns an error if a selection has a shard or a start that the run lacks.
func (r *Recording) Check(s Selection) error {
	shards := map[int]bool{}
	end := time.Duration(0)
	for _, step := range r.log.Steps {
		shards[step.Shard] = true
		end = step.At
	}
	delete(shards, follow.NoShard)

	for _, shard := range s.Shards {
		if !shards[shard] {
			return fmt.Errorf("the run has no shard %d: want one of %v", shard, slices.Sorted(maps.Keys(shards)))
		}
	}
	if s.From > end {
		return fmt.Errorf("the run has no steps from %v on: its last one is at %s", s.From, since(end))
	}
	return nil
}

// Follow lists the selected steps in order, among the events of their shards and of the machines. Subject marks those of the operation.
func (r *Recording) Follow(s Selection) (lines []TraceLine, err error) {
	if s.Operation != NoOperation {
		own := r.stepsOf(s.Operation)
		if len(own) == 0 {
			return nil, fmt.Errorf("the run has no operation %d: want the number of a request, such as 12 for #12 in its plan", s.Operation)
		}
		s.From, s.To = cmp.Or(s.From, own[0].At), cmp.Or(s.To, r.endOf(own))
		if s.Shards == nil {
			s.Shards = lists.Map(own, func(step follow.Step) int { return step.Shard })
		}
	}

	lines = []TraceLine{{Text: r.nodeIDs()}, {Text: fmt.Sprintf("  %10s %8s %-6s %-5s", "time", "event", "where", "shard")}}
	for _, step := range r.selected(s) {
		own := s.Operation != NoOperation && step.Operation == s.Operation

		mark := " "
		who := "client"
		shard := ""
		code := step.Code(3)
		if own {
			mark = "*"
		}
		if step.Machine != 0 {
			who = nodeName(int(step.Machine))
		} else if !own {
			who = "world"
		}
		if step.Shard != follow.NoShard {
			shard = fmt.Sprint(step.Shard)
		}
		if code != "" {
			code = "  @ " + code
		}

		text, _, _ := strings.Cut(step.Text, "\n")
		text = fmt.Sprintf("%s %10.6f %8d %-6s %-5s %s%s", mark, step.At.Seconds(), step.Event, who, shard, clip(text, 480), code)
		lines = append(lines, TraceLine{Text: text, Subject: own})
	}
	return lines, nil
}

// chatter matches routine steps. They are listed with the frames, or if the followed operation has a step in the same event.
var chatter = regexp.MustCompile(`^(probe: queue|hook |membership: handled|raft: .*(VoteResp|Vote request|ignor))`)

// selected returns the steps of a selection, with decoded frames. Of a repeated event it keeps the first and the last.
func (r *Recording) selected(s Selection) (steps []follow.Step) {
	counts := map[string]int{}
	latest := map[string]int{}
	ownEvents := map[uint64]bool{}
	waiting := follow.Step{}
	for _, step := range r.stepsOf(s.Operation) {
		ownEvents[step.Event] = true
	}

	for _, step := range r.log.Steps {
		if step.At < s.From || (s.To != 0 && step.At > s.To) {
			continue
		}
		if step.Frame != nil {
			r.decode(&step, s.Operation)
		}

		inShard := step.Shard == follow.NoShard || s.Shards == nil || slices.Contains(s.Shards, step.Shard)
		switch {
		case step.Operation != NoOperation:
			if step.Operation != s.Operation {
				continue
			}
		case !inShard, !s.Frames && (step.Frame != nil || (chatter.MatchString(step.Text) && !ownEvents[step.Event])):
			continue
		}

		if step.Kind == replica.StepWait && step.Operation != NoOperation {
			if isSameWait(step, waiting) {
				continue
			}
			waiting = step
		}

		if step.Frame == nil && (step.Operation == NoOperation || step.Kind == replica.StepDecision) {
			key := fmt.Sprint(step.Machine, step.Shard, step.Text)
			counts[key]++
			if counts[key] > 2 {
				steps[latest[key]].Text = ""
				step.Text += fmt.Sprintf(" (%d times)", counts[key])
			}
			latest[key] = len(steps)
		}

		steps = append(steps, step)
	}

	return slices.DeleteFunc(steps, func(step follow.Step) bool { return step.Text == "" })
}

// decode sets the text of a frame's step, and attributes it to the operation if it carries that.
func (r *Recording) decode(step *follow.Step, operation int) {
	f := step.Frame
	text, operations := r.log.Decode(f)
	text = fmt.Sprintf("-> %s %s, %d bytes", nodeName(int(f.To)), text, len(f.Bytes))

	if f.Left > step.At {
		text += ", is queued for " + elapsed(f.Left-step.At)
	}
	switch {
	case f.To == step.Machine:
	case f.Left == 0:
		text += ", is never transmitted"
	case f.Arrived == 0:
		text += ", never arrives"
	default:
		text += fmt.Sprintf(", arrives at %.6f", f.Arrived.Seconds())
	}

	if slices.Contains(operations, operation) {
		step.Operation = operation
	} else if len(operations) > 0 {
		text += fmt.Sprint(", operations ", operations)
	}
	step.Text = text
}

func elapsed(d time.Duration) string { return d.Round(10 * time.Microsecond).String() }

func (r *Recording) stepsOf(operation int) []follow.Step {
	return lists.Filter(r.log.Steps, func(step follow.Step) bool { return step.Operation == operation && operation != NoOperation })
}

// endedAt returns when the client of an operation stopped waiting, or else when its node responded, or else when the run ended.
func (r *Recording) endedAt(operation int) time.Duration {
	if i := slices.IndexFunc(r.Events, func(e world.Event) bool { return e.Kind == world.EventEnd && e.Operation == operation }); i >= 0 {
		return r.Events[i].At
	}
	for _, step := range r.stepsOf(operation) {
		if strings.HasPrefix(step.Text, "responds to ") {
			return step.At
		}
	}
	return r.log.Steps[len(r.log.Steps)-1].At
}

// endOf returns the end of an operation's window. It includes a late response, but not the replay of the command after every restart.
func (r *Recording) endOf(own []follow.Step) time.Duration {
	const aftermath = 2 * time.Second
	ended := r.endedAt(own[0].Operation)
	for _, step := range slices.Backward(own) {
		if step.At <= ended+aftermath {
			return max(ended, step.At)
		}
	}
	return ended
}

// nodeIDs maps the simulator's machines to the IDs that the nodes use.
func (r *Recording) nodeIDs() string {
	ids := map[topology.NodeID]string{}
	for _, e := range r.Events {
		if e.Kind == world.EventAssigned {
			ids[e.Node] += fmt.Sprintf("; n%d is node %d from %s", e.Node, e.Number, since(e.At))
		}
	}

	text := "Machine nX is node X"
	for _, machine := range slices.Sorted(maps.Keys(ids)) {
		text += ids[machine]
	}
	return text
}

// Waits summarizes an operation until its client stopped waiting: what it waited for last and longest, and where it failed.
func (r *Recording) Waits(operation int) (facts []Fact) {
	own := r.stepsOf(operation)
	end := r.endedAt(operation)
	if len(own) == 0 {
		return nil
	}

	var waits, decisions, failures, frames []follow.Step
	for _, step := range r.selected(Selection{Operation: operation, From: own[0].At, To: end}) {
		switch {
		case step.Operation == NoOperation:
		case step.Frame != nil:
			frames = append(frames, step)
		case step.Kind == replica.StepWait && (failures == nil || step.Machine == failures[len(failures)-1].Machine): // only that node can retry
			waits = append(waits, step)
			failures = nil
		case step.Kind == replica.StepDecision:
			decisions = append(decisions, step)
		case step.Kind == replica.StepFailure:
			failures = append(failures, step)
		}
	}

	add := func(name string, s follow.Step, duration string) {
		text := fmt.Sprintf("operation %d on n%d at %s%s: %s", operation, s.Machine, since(s.At), duration, s.Text)
		facts = append(facts, Fact{name, strings.TrimSuffix(text+"\n"+s.Code(4), "\n")})
	}
	if failures != nil {
		end = failures[0].At
	}

	// A request frame that had not arrived by the end is a wait too.
	for _, s := range frames {
		if f := s.Frame; replica.IsRequestFrame(f.Bytes) && s.At < end && (f.Arrived == 0 || f.Arrived > end) {
			waits = append(waits, s)
		}
	}
	slices.SortStableFunc(waits, func(a, b follow.Step) int { return cmp.Compare(a.At, b.At) })

	var longest time.Duration
	for i, s := range slices.Backward(waits) {
		if took := end - s.At; i == len(waits)-1 {
			add("Last wait", s, ", for "+elapsed(took))
		} else if took > longest {
			facts = facts[:1]
			add("Longest wait", s, ", for "+elapsed(took))
		}
		longest = max(longest, end-s.At)
		end = s.At
	}

	for _, s := range latestOfEach(decisions, func(s *follow.Step) string { name, _, _ := strings.Cut(s.Code(1), " "); return name }) {
		if strings.HasPrefix(s.Text, "is routed") {
			facts = append(facts, r.decisionsOf(s.Machine, s.At, func(topic string) bool { return topic == routing })...)
		}
		add("Decision", s, "")
	}

	if failures != nil {
		add("Failure", failures[0], "")
	}
	return facts
}

// isSameWait reports whether a step only continues a wait, as that of a parked call does at every tick.
func isSameWait(a, b follow.Step) bool {
	stage := func(s follow.Step) string {
		text, _, _ := strings.Cut(s.Text, "; its deadline")
		return text
	}
	return a.Machine == b.Machine && a.Shard == b.Shard && stage(a) == stage(b)
}

// followed returns the operation that exposed the violation, or NoOperation.
func (f *failure) followed() int {
	if f.broken >= 0 && f.steps[f.broken].operation != nil {
		return world.ClientOperation(f.steps[f.broken].operation.ID)
	}
	if ids := f.violation.Operations; len(ids) > 0 {
		return world.ClientOperation(ids[len(ids)-1])
	}
	return NoOperation
}

// clues returns what a page leads with if no failing request has reached a node. Unrelated facts would mislead, so the violation's text
// selects them.
func (f *failure) clues(r *Recording) (facts []Fact) {
	mentions := func(words string) bool { return regexp.MustCompile(words).MatchString(f.violation.Text.String()) }
	switch {
	case f.violation.Scenario != "":
		exchanges := lists.Filter(r.log.Steps, func(s follow.Step) bool { return topicOf(&s) == "request" || topicOf(&s) == "response" })
		return lists.Map(latestOfEach(exchanges, topicOf), func(s follow.Step) Fact { return factOf("Latest", s, "") })
	case mentions(`\b(un)?ready|its clients|rollout|load balancer`):
		return f.readiness(r)
	case mentions(`admin command|voters|learners|\bjoin|\bremov|replace`):
		return append(r.controlPlane(f.brokenAt), f.readiness(r)...)
	case mentions("repair"):
		for _, text := range r.log.Differences[f.violation.Queue] {
			facts = append(facts, Fact{"Replay differs", clip(text, 900)})
		}
	}
	return facts
}

// isWrongResult reports whether the specification disagrees with a response. The request's waits then say nothing about the cause, and
// would mislead the reader.
func (f *failure) isWrongResult() bool {
	isAboutTime := f.violation.Guarantee == model.Live || f.violation.Guarantee == model.GracefulOverload
	return f.violation.Check == model.ByReplay && !isAboutTime
}

// addFollowed adds the steps of the failing operation to a page, or else the latest events of the violation's shards.
func (f *failure) addFollowed(page *Page, r *Recording) {
	const window, maxLines = 3 * time.Second, 300
	if len(r.log.Steps) == 0 {
		return
	}

	s := Selection{Operation: f.followed()}
	end := f.brokenAt
	var stall []Fact
	if s.Operation != NoOperation {
		page.FollowFlags = fmt.Sprintf("--follow %d", s.Operation)
		if !f.isWrongResult() {
			page.Lead = r.Waits(s.Operation)
		}
		page.Lead = append(page.Lead, f.otherRoutes(r)...)
	} else {
		if f.violation.Guarantee == model.Live {
			end, stall = r.stall(end)
		}
		s = Selection{Operation: NoOperation, Shards: f.shards, From: max(0, end-window), To: end}
		page.FollowFlags = s.flags()
	}

	if page.Lead == nil {
		s.From, s.To = max(0, end-window), end
		page.Lead = append(stall, f.clues(r)...)
	} else if strings.Contains(fmt.Sprint(page.Lead), "is not ready") {
		page.Lead = append(page.Lead, f.readiness(r)...)
	}

	lines, _ := r.Follow(s) // no client has sent the operations of an import
	gap := false
	for i, line := range lines {
		line.Gap = gap
		gap = i >= headerLines && i < len(lines)-maxLines && !line.Subject
		if !gap {
			page.Steps = append(page.Steps, line)
		}
	}

	if s.Operation == NoOperation {
		f.addEarlierFault(page, r, s.From)
	}
}
