package explain

import (
	"cmp"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"sqsd/sim/calls"
)

// A check describes a failure in the words that the responsible code uses too. So functions are ranked like the results of a text search,
// and then by how close to the violation they ran.

var (
	word   = regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+`)
	suffix = regexp.MustCompile(`(ing|ed|es|s|e|ly|iness|ies|y)$`)
	filler = regexp.MustCompile(`^(a|an|the|of|to|in|on|at|by|as|is|are|be|was|were|it|its|has|had|have|not|no|and|or|but|for|if|that|` +
		`this|with|which|although|than|so|from|go|node|true|false|s|ms|n)$`)
)

// The weights of a word, by where it occurs. Those of the violation's text and of a function's comment and fields are 1.
const (
	checkWeight   = 0.6 // in the check that reported the violation
	contextWeight = 0.3 // in the other facts that the page leads with
	nameWeight    = 1.5 // in a function's name or file
	errorWeight   = 0.7 // in an error that a function returned
)

// What a function's relevance gains from the page and from its neighbors in the call graph.
const (
	topOfStackBonus = 8 // a stack on the page begins with it
	inStackBonus    = 3 // it is further down in such a stack
	calleeShare     = 0.6
	callerShare     = 0.3
)

// What an outcome's closeness gains or loses. It starts at 1.
const (
	recentCallBonus    = 0.3 // at most, for a latest call shortly before the violation
	newPathBonus       = 0.5 // at most, for a first call shortly before the violation
	sameInstantBonus   = 0.3
	inFocusBonus       = 0.7 // it ran during the failing request
	otherMachineFactor = 0.6
	otherShardFactor   = 0.7
)

// addTerms adds the stems of the words and identifiers in a text to a set, unless they have a greater weight there.
func addTerms(terms map[string]float64, text string, weight float64) {
	for _, w := range word.FindAllString(text, -1) {
		w = strings.ToLower(w)
		if !filler.MatchString(w) {
			if stem := suffix.ReplaceAllString(w, ""); len(stem) >= 3 {
				w = stem
			}
			terms[w] = max(terms[w], weight)
		}
	}
}

// checkSource describes a function of the simulator or the model that may report a violation.
type checkSource struct {
	file, doc string
	uses      string // the names of fields and methods
	messages  []string
}

// checks is filled in an instrumented binary.
var checks []checkSource

var formatVerb = regexp.MustCompile(`%[-+#.\d\[\]]*[a-zA-Z]`)

// checkOf returns the check that has most of a violation's text, or the zero value.
func checkOf(text string) (found checkSource) {
	const shortMatch = 12 // characters; so little text could match by accident
	longest := shortMatch
	for _, c := range checks {
		for _, message := range c.messages {
			parts := formatVerb.Split(message, -1)
			n := len(strings.Join(parts, ""))
			if n > longest && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) }) {
				found = c
				longest = n
			}
		}
	}
	return found
}

// suspect is a function that ran.
type suspect struct {
	*calls.Function
	outcomes         []*calls.Outcome
	callers, callees map[*suspect]bool
	relevance, score float64
}

func shortName(f *calls.Function) string { return f.Name[strings.Index(f.Name, ".")+1:] }

// suspectsOf groups outcomes by function, and builds the call graph.
func suspectsOf(all []*calls.Outcome) (suspects []*suspect) {
	byFunction := map[*calls.Function]*suspect{}
	for _, o := range all {
		if byFunction[o.Function] == nil {
			suspects = append(suspects, &suspect{Function: o.Function, callers: map[*suspect]bool{}, callees: map[*suspect]bool{}})
			byFunction[o.Function] = suspects[len(suspects)-1]
		}
		byFunction[o.Function].outcomes = append(byFunction[o.Function].outcomes, o)
	}

	for _, o := range all {
		if s, caller := byFunction[o.Function], byFunction[o.Callers[0]]; caller != nil {
			s.callers[caller] = true
			caller.callees[s] = true
		}
	}
	return suspects
}

// search sets the relevance of each suspect to the query's words. Rare words count more, and long descriptions less.
func (q *CallQuery) search(suspects []*suspect, c checkSource) {
	query := map[string]float64{}
	frequency := map[string]float64{}
	addTerms(query, q.Text, 1)
	addTerms(query, c.doc+" "+path.Base(c.file)+" "+c.uses, checkWeight)
	addTerms(query, q.Context, contextWeight)

	terms := make([]map[string]float64, len(suspects))
	for i, s := range suspects {
		terms[i] = map[string]float64{}
		addTerms(terms[i], s.Name+" "+s.File, nameWeight)
		addTerms(terms[i], s.Doc+" "+strings.Join(s.Fields, " "), 1)
		for _, o := range s.outcomes {
			addTerms(terms[i], o.Error, errorWeight)
		}
		for term := range terms[i] {
			frequency[term]++
		}
	}

	sorted := slices.Sorted(maps.Keys(query))
	for i, s := range suspects {
		length := math.Pow(float64(len(terms[i])+10), 0.3)
		for callee := range s.callees {
			addTerms(terms[i], shortName(callee.Function), 1)
		}
		for _, term := range sorted {
			s.relevance += query[term] * terms[i][term] * math.Log(float64(len(suspects))/(1+frequency[term])) / length
		}

		if named := shortName(s.Function) + " (" + s.File; strings.Contains(q.Context, "\n"+named) {
			s.relevance += topOfStackBonus
		} else if strings.Contains(q.Context, named) {
			s.relevance += inStackBonus
		}
	}
}

// rank returns the most relevant outcomes, grouped by function. all must have the latest first.
func (q *CallQuery) rank(all []*calls.Outcome, c checkSource) (shown []*calls.Outcome) {
	suspects := suspectsOf(all)
	q.search(suspects, c)

	for _, s := range suspects {
		// A function that omits a step may lack its words, but its neighbors have them. A helper with many callers inherits little.
		var callee, caller float64
		for other := range s.callees {
			callee = max(callee, other.relevance)
		}
		for other := range s.callers {
			caller = max(caller, other.relevance/math.Sqrt(float64(len(s.callers))))
		}

		slices.SortStableFunc(s.outcomes, func(a, b *calls.Outcome) int { return cmp.Compare(q.closeness(b), q.closeness(a)) })
		s.score = (s.relevance + calleeShare*callee + callerShare*caller) * q.closeness(s.outcomes[0])
	}

	slices.SortStableFunc(suspects, func(a, b *suspect) int { return cmp.Compare(b.score, a.score) })
	for i, s := range suspects[:min(len(suspects), rankedFunctions)] {
		shown = append(shown, s.outcomes[0])
		if i < rankedTwice && len(s.outcomes) > 1 {
			shown = append(shown, s.outcomes[1])
		}
	}
	return shown
}

// closeness weighs an outcome by its place and time. A path that is new counts more than one that has been taken all along.
func (q *CallQuery) closeness(o *calls.Outcome) float64 {
	recency := func(at time.Duration) float64 { return 1 / (1 + (q.To - at).Seconds()) }
	weight := 1.0
	if o.Line != 0 || o.Began == o.Ended { // else it is a task that ends with its node
		weight += recentCallBonus*recency(o.Last) + newPathBonus*recency(o.First)
		if o.Last == q.To {
			weight += sameInstantBonus
		}
	}

	if o.InFocus {
		weight += inFocusBonus
	}

	if !isAmong(q.Machines, o.Machine, 0) {
		weight *= otherMachineFactor
	}
	if !isAmong(q.Shards, o.Shard, -1) {
		weight *= otherShardFactor
	}
	return weight
}
