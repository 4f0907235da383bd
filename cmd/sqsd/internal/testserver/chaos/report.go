package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
)

// A short report leaves space on one screen for the test's own output.
const (
	shortReport = 9 // lines of timelines
	shortCopies = 4 // copies of one published message
)

// bySuspicion orders the faults by how often they expose a bug. After them come the failures of a handler, and the reasons why a
// published message missed a queue.
var bySuspicion = []string{
	expired, resent.name, twice.name, undeleted.name, lost.name, partial.name, unavailable.name, throttled.name, reordered.name,
	string(timeline.HandlerFailed),
	string(timeline.Refused), noSubscribers, string(timeline.Deduplicated), string(timeline.Filtered),
}

const noSubscribers = "no subscriptions"

// Report explains a failed test. It has the aimed faults that never fired, the seed, and the timelines of the messages that a fault touched
// or that missed a subscriber. Unless all is set, it has only the most suspicious messages. It is empty if there is none of these.
func (in *Injector) Report(all bool) string {
	var b strings.Builder
	in.reportMessages(&b, all)
	for _, line := range in.Unfired() {
		fmt.Fprintf(&b, "sqsd: %s\n", line)
	}
	return b.String()
}

// reportMessages writes a summary and the timelines of the suspect messages. Unless all is set, it shortens the list.
func (in *Injector) reportMessages(b *strings.Builder, all bool) {
	timelines := in.timelines.History()
	total := len(timelines)
	suspects := slices.DeleteFunc(timelines, func(t timeline.Timeline) bool { return suspicion(&t) == len(bySuspicion) })
	sortBySuspicion(suspects)

	in.mu.Lock()
	plan := in.seeded
	callFaults := maps.Clone(in.callFaults)
	in.mu.Unlock()
	if plan == nil && len(suspects) == 0 && len(callFaults) == 0 {
		return
	}

	// before counts the suspects that rank above a kind of event in bySuspicion.
	before := func(kind timeline.Kind) int {
		return sort.Search(len(suspects), func(i int) bool { return suspicion(&suspects[i]) >= slices.Index(bySuspicion, string(kind)) })
	}
	touched := before(timeline.HandlerFailed)
	missed := len(suspects) - before(timeline.Refused)

	fmt.Fprintf(b, "sqsd: faults touched %d of %s", touched, english.Plural(total, "message", ""))
	if plan != nil {
		fmt.Fprintf(b, " (seed %v)", plan)
	}
	if failed := len(suspects) - touched - missed; failed > 0 {
		fmt.Fprintf(b, "; the handler failed on %s", english.Plural(failed, "untouched message", ""))
	}
	if missed > 0 {
		fmt.Fprintf(b, "; %s missed a queue", english.Plural(missed, "published message", ""))
	}
	b.WriteString("\n")

	for _, line := range describe(suspects, all) {
		fmt.Fprintf(b, "  %s\n", line)
	}
	if len(callFaults) > 0 {
		fmt.Fprintf(b, "  other faults: %s\n", tally(callFaults))
	}
}

// describe returns the lines of all timelines, or of those that fit into a short report.
func describe(timelines []timeline.Timeline, all bool) (lines []string) {
	for i, t := range timelines {
		sortBySuspicion(t.Copies)
		own := strings.Split(t.String(), "\n")
		if more := len(t.Copies) - shortCopies; !all && more > 1 {
			own = append(own[:1+shortCopies], fmt.Sprintf("  and %d more copies", more))
		}

		if !all && len(lines)+len(own) > shortReport {
			omitted := map[string]int{}
			for _, t := range timelines[i:] {
				omitted[bySuspicion[suspicion(&t)]]++
			}
			return append(lines, fmt.Sprintf("and %d more: %s", len(timelines)-i, tally(omitted)))
		}
		lines = append(lines, own...)
	}
	return lines
}

func sortBySuspicion(timelines []timeline.Timeline) {
	slices.SortStableFunc(timelines, func(a, b timeline.Timeline) int { return cmp.Compare(suspicion(&a), suspicion(&b)) })
}

// suspicion returns the lowest index in bySuspicion that applies to a timeline or its copies, or the length of that list if none does.
func suspicion(t *timeline.Timeline) int {
	lowest := len(bySuspicion)
	if t.HasNoSubscribers() {
		lowest = slices.Index(bySuspicion, noSubscribers)
	}

	for _, e := range t.Events {
		if i := slices.Index(bySuspicion, cmp.Or(e.Fault, string(e.Kind))); i >= 0 {
			lowest = min(lowest, i)
		}
	}
	for i := range t.Copies {
		lowest = min(lowest, suspicion(&t.Copies[i]))
	}
	return lowest
}

func tally(counts map[string]int) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s (%d)", name, counts[name]))
	}
	return strings.Join(parts, ", ")
}
