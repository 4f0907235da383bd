package explain

import (
	"fmt"
	"slices"
	"time"

	"sqsd/sim/world"
)

// A check that waits for an outcome fails long after the event that decided it. Unless a request shows the way, the page therefore also
// covers the last fault of the nodes that the violation names.

// lastFault returns that fault if it is in the violation's phase, or nil. Any node counts if the violation names none.
func (f *failure) lastFault() *world.Event {
	if len(f.violation.Operations) > 0 || f.violation.Message != "" {
		return nil
	}

	named := f.namedMachines()
	for i := range slices.Backward(f.events) {
		e := &f.events[i]
		isNamed := named == nil || slices.Contains(named, int(e.Node))
		switch {
		case e.At > f.brokenAt:
		case e.Kind == world.EventPhase:
			return nil
		case e.Kind != world.EventFault && e.Kind != world.EventCrash:
		case isNamed && f.eventText(e) != "":
			return e
		}
	}
	return nil
}

// addEarlierFault adds the steps around the last fault, if that precedes the steps that the page has.
func (f *failure) addEarlierFault(page *Page, r *Recording, shownFrom time.Duration) {
	const leadUp, aftermath, maxLines = time.Second, 10 * time.Millisecond, 100

	e := f.lastFault()
	if e == nil || e.At >= shownFrom {
		return
	}

	s := Selection{Operation: NoOperation, Shards: f.shards, From: max(0, e.At-leadUp), To: min(e.At+aftermath, shownFrom-1)}
	page.Lead = append(page.Lead, Fact{"Last fault", fmt.Sprintf("at %s, %s before the violation: %s\nits steps: %s", since(e.At),
		elapsed(f.brokenAt-e.At), f.eventText(e), s.flags())})

	lines, _ := r.Follow(s) // fails only for an operation
	if len(page.Steps) > headerLines {
		page.Steps[headerLines].Gap = true
	}
	page.Steps = slices.Insert(page.Steps, headerLines, lines[max(headerLines, len(lines)-maxLines):]...)
}
