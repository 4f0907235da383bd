package explain

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/follow"
	"sqsd/sim/world"
)

// routing is the only topic of a node's decisions that is not about readiness.
const routing = "routing"

// latestOfEach keeps the last step with each key.
func latestOfEach(steps []follow.Step, key func(*follow.Step) string) (latest []follow.Step) {
	seen := map[string]bool{}
	for _, step := range slices.Backward(steps) {
		if k := key(&step); !seen[k] {
			seen[k] = true
			latest = append(latest, step)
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
func (r *Recording) decisionsOf(machine topology.NodeID, at time.Duration, selects func(topic string) bool) []Fact {
	var all []follow.Step
	for _, step := range r.log.Steps {
		switch {
		case step.At > at || step.Machine != machine || step.Operation != NoOperation:
		case topicOf(&step) == "crashes":
			all = nil
		case step.Kind == replica.StepDecision && selects(topicOf(&step)):
			all = append(all, step)
		}
	}

	return lists.Map(latestOfEach(all, topicOf), func(step follow.Step) Fact { return factOf("Decision", step, "") })
}

// readiness returns the state and the decisions of the nodes that were not ready at the violation, and of those that it names.
// If it names any, the others' decisions would only distract.
func (f *failure) readiness(r *Recording) (facts []Fact) {
	latest := map[topology.NodeID]follow.Step{}
	for _, step := range r.log.Steps {
		if step.At <= f.brokenAt && (step.Text == "is ready" || topicOf(&step) == "is not ready") {
			latest[step.Machine] = step
		}
	}

	named := f.namedMachines()
	for _, id := range slices.Sorted(maps.Keys(latest)) {
		step := latest[id]
		isNamed := slices.Contains(named, int(id))
		isSpare := !slices.ContainsFunc(r.log.Steps, func(s follow.Step) bool { // it has never started
			return s.Machine == id && s.At <= f.brokenAt && s.Kind == replica.StepDecision
		}) && strings.HasSuffix(step.Text, "connection refused")

		if isNamed || (step.Text != "is ready" && !isSpare) {
			facts = append(facts, Fact{"Readiness", fmt.Sprintf("n%d at %s %s", id, since(step.At), step.Text)})
		}
		if isNamed || (step.Text != "is ready" && named == nil) {
			facts = append(facts, r.decisionsOf(id, f.brokenAt, isAboutReadiness)...)
		}
	}
	return facts
}

func isAboutReadiness(topic string) bool { return topic != routing }

var nodeNumber = regexp.MustCompile(`\bnode (\d+)`)

// namedMachines returns the machines that the violation names.
func (f *failure) namedMachines() []int { return f.numbersInText(nodeNumber) }

// numbersInText returns the numbers that a pattern captures in the first line of the violation.
func (f *failure) numbersInText(pattern *regexp.Regexp) []int {
	text, _, _ := strings.Cut(f.violation.Text.String(), "\n")
	return lists.Map(pattern.FindAllStringSubmatch(text, -1), func(m []string) int {
		n, _ := strconv.Atoi(m[1]) // digits
		return n
	})
}

// otherRoutes returns the routes of the violation's operations other than the followed one, such as a retry that took another route.
func (f *failure) otherRoutes(r *Recording) (facts []Fact) {
	for _, id := range f.evidence()[1:] {
		facts = append(facts, lists.Filter(r.Waits(id), func(fact Fact) bool { return strings.Contains(fact.Text, ": is routed") })...)
	}
	return facts
}

// evidence returns the followed operation, and then the others that the violation names.
func (f *failure) evidence() []int {
	ids := []int{f.followed()}
	if len(f.violation.Operations) > most { // porcupine names all operations of its partition
		return ids
	}

	for _, id := range f.violation.Operations {
		ids = lists.AppendNew(ids, world.ClientOperation(id))
	}
	return ids
}
