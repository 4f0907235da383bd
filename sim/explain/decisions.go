package explain

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/node"
	"sqsd/sim/internal/follow"
)

// routing is the only topic of a node's decisions that is not about readiness.
const routing = "routing"

// latestOfEach keeps the last step with each key.
func latestOfEach(steps []follow.Step, key func(*follow.Step) string) (latest []follow.Step) {
	seen := map[string]bool{}
	for _, step := range slices.Backward(steps) {
		if k := key(&step); !seen[k] {
			seen[k], latest = true, append(latest, step)
		}
	}
	slices.Reverse(latest)
	return latest
}

func topicOf(s *follow.Step) string {
	topic, _, _ := strings.Cut(s.Text, ":")
	return topic
}

// decisionsOf returns the latest decision of a running node on each selected topic, up to an instant.
func (r *Recording) decisionsOf(machine node.NodeID, at time.Duration, selects func(topic string) bool) (facts []Fact) {
	var all []follow.Step
	for _, step := range r.log.Steps {
		switch {
		case step.At > at || step.Machine != machine || step.Operation != NoOperation:
		case topicOf(&step) == "crashes":
			all = nil
		case step.Kind == node.StepDecision && selects(topicOf(&step)):
			all = append(all, step)
		}
	}
	for _, step := range latestOfEach(all, topicOf) {
		facts = append(facts, factOf("Decision", step, ""))
	}
	return facts
}

// readiness returns the state and the decisions of the nodes that were not ready at the violation, and of those that it names.
func (f *failure) readiness(r *Recording) (facts []Fact) {
	latest := map[node.NodeID]follow.Step{}
	for _, step := range r.log.Steps {
		if step.At <= f.brokenAt && (step.Text == "is ready" || topicOf(&step) == "is not ready") {
			latest[step.Machine] = step
		}
	}
	for _, id := range slices.Sorted(maps.Keys(latest)) {
		isNamed := regexp.MustCompile(fmt.Sprintf(`\bnode %d\b`, id)).MatchString(f.violation.Text.String())
		if step := latest[id]; step.Text != "is ready" || isNamed {
			facts = append(facts, Fact{"Readiness", fmt.Sprintf("n%d at %s %s", id, since(step.At), step.Text)})
			facts = append(facts, r.decisionsOf(id, f.brokenAt, func(topic string) bool { return topic != routing })...)
		}
	}
	return facts
}
