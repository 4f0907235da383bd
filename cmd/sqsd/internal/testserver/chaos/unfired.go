package chaos

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Unfired describes each aimed fault that has not fired once, with the likely reason. A test with such a fault may pass without having
// exercised the path that it was written for.
func (in *Injector) Unfired() (lines []string) {
	known := in.node.Resources()
	in.mu.Lock()
	defer in.mu.Unlock()
	for at := range in.succeeded { // a test may have deleted its resources by now
		known = append(known, at.resource())
	}

	for _, a := range in.aims {
		if !a.fired {
			lines = append(lines, fmt.Sprintf("%v never fired: %s", a, in.whyUnfired(a, known)))
		}
	}

	for _, id := range slices.Sorted(maps.Keys(in.duplicated)) {
		if !slices.ContainsFunc(in.duplicated[id], func(m *timeline.Message) bool { return in.owed[m] == 0 }) {
			lines = append(lines, "deliver twice for message "+timeline.ShortID(id)+" never fired: no consumer received the duplicate")
		}
	}
	return lines
}

func (a *aim) String() string {
	text := [...]string{failCall: "fail ", loseResponse: "lose the response to ", storeTwice: "store twice"}[a.effect] + a.Action
	if a.To.Name != "" {
		text += fmt.Sprintf(" for %q", a.To.Name)
	}
	return text
}

func (in *Injector) whyUnfired(a *aim, known []wire.Resource) string {
	if a.Action != "" && a.To.HasKind && !isAction(a.To.Kind, a.Action) {
		return fmt.Sprintf("%s is not an action on a %v", a.Action, a.To.Kind)
	}
	if a.To.Name != "" && !slices.ContainsFunc(known, a.To.Matches) {
		return whyUnknown(a.To, known)
	}
	if a.effect == storeTwice {
		return "no message was sent or published afterwards"
	}

	sibling, isBatch := strings.CutSuffix(a.Action, "Batch")
	if !isBatch {
		sibling += "Batch"
	}
	for at := range in.succeeded {
		if at.action == sibling && a.To.Matches(at.resource()) {
			return "no such call followed, but " + sibling + " was called"
		}
	}

	if a.effect == loseResponse {
		return "no such call took effect afterwards"
	}
	return "no such call followed"
}

// whyUnknown explains a selector that matches no known resource.
func whyUnknown(s Selector, known []wire.Resource) string {
	var names []string
	for _, r := range known {
		if r.Name == s.Name {
			return fmt.Sprintf("that is a %v, not a %v", r.Kind, s.Kind)
		}
		if r.Name != "" && (!s.HasKind || r.Kind == s.Kind) {
			names = append(names, r.Name)
		}
	}

	slices.Sort(names)
	return "no " + s.noun() + " has that name" + spelling.DidYouMean("", s.Name, slices.Compact(names))
}
