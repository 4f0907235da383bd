package explain

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/sim/internal/follow"
)

// A liveness check fails minutes after its cause. The nodes spend that time repeating themselves, so the page shows where that began.

// minStall is how long the nodes must have done nothing new.
const minStall = 10 * time.Second

var numbers = regexp.MustCompile(`\d+(\.\d+)?`)

// stall returns when a node last did something for the first time, and what the nodes have repeated since. It returns no facts if they
// made progress until shortly before end.
func (r *Recording) stall(end time.Duration) (began time.Duration, facts []Fact) {
	var last, mostRepeated follow.Step
	seen := map[string]bool{}
	repeats := map[string]int{}
	most := 0
	for _, step := range r.log.Steps {
		if step.At >= end || !mayBeProgress(step) {
			continue
		}

		key := fmt.Sprint(step.Machine, step.Shard, numbers.ReplaceAllString(step.Text, ""))
		if !seen[key] {
			seen[key] = true
			last = step
			most = 0
			clear(repeats)
			continue
		}

		repeats[key]++
		if repeats[key] > most {
			mostRepeated = step
			most = repeats[key]
		}
	}

	if last.Machine == 0 || end-last.At < minStall {
		return end, nil
	}

	facts = append(facts, factOf("Last progress", last, ""))
	if most > 0 {
		facts = append(facts, factOf("Repeated since", mostRepeated, fmt.Sprintf(", %d times in all", most)))
	}
	return last.At, facts
}

// mayBeProgress reports whether a step is a node's own activity, and not routine.
func mayBeProgress(step follow.Step) bool {
	switch {
	case step.Machine == 0: // a client or the simulator took it
		return false
	case step.Operation != NoOperation, step.Frame != nil: // requests and frames continue during a stall
		return false
	}
	return !chatter.MatchString(step.Text) && !strings.HasPrefix(step.Text, "probe: ")
}

// controlPlane returns the faults of an outage, the latest node registry and the controller's latest decision up to an instant.
func (r *Recording) controlPlane(end time.Duration) (facts []Fact) {
	for _, step := range r.log.Steps {
		switch {
		case step.At > end:
		case step.Text == "phase: heal":
			facts = nil
		case strings.HasPrefix(step.Text, "fault: "):
			facts = append(facts, factOf("Lasting fault", step, ""))
		}
	}

	for _, kind := range []struct{ name, prefix string }{{"Registry", "node registry "}, {"Controller", "membership: the controller "}} {
		for _, step := range slices.Backward(r.log.Steps) {
			if step.At <= end && strings.HasPrefix(step.Text, kind.prefix) {
				facts = append(facts, factOf(kind.name, step, ""))
				break
			}
		}
	}
	return facts
}

func factOf(name string, s follow.Step, detail string) Fact {
	text := fmt.Sprintf("at %s%s: %s\n%s", since(s.At), detail, s.Text, s.Code(4))
	if s.Machine != 0 {
		text = fmt.Sprintf("n%d %s", s.Machine, text)
	}
	return Fact{name, strings.TrimSuffix(text, "\n")}
}
