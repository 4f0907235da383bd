package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/sim/internal/inspect"
)

const (
	mostLoads   = 5  // kinds of pending requests that the page lists
	manyPending = 16 // requests that make load a suspect for any loss of availability
)

// pendingLoad returns the requests that were pending at the violation, oldest first, and reports whether load may be its cause.
func (f *failure) pendingLoad() (pending []call, suspect bool) {
	for _, c := range f.index.calls { // order: sorted below
		if o := c.operation; o != nil && o.Call <= int64(f.brokenAt) && (c.ended == 0 || c.ended >= f.brokenAt) {
			pending = append(pending, c)
		}
	}
	slices.SortFunc(pending, func(a, b call) int { return cmp.Compare(a.operation.Call, b.operation.Call) })
	return pending, f.violation.Guarantee == model.GracefulOverload || (f.isAvailability() && len(pending) >= manyPending)
}

// loadFacts lists the most common kinds of pending requests, and what they wait for.
func (f *failure) loadFacts() (facts []Fact) {
	pending, suspect := f.pendingLoad()
	if !suspect {
		return nil
	}

	calls := map[string][]call{}
	for _, c := range pending {
		req := c.operation.Request
		kind := req.Action()
		if r := req.Resource(); r.Name != "" {
			kind += fmt.Sprintf(" on %v", r)
		}
		kind += c.via()
		if c.responded > 0 && c.responded <= f.brokenAt {
			kind += ", whose clients have yet to read the response"
		}

		calls[kind] = append(calls[kind], c)
	}

	kinds := slices.SortedFunc(maps.Keys(calls), func(a, b string) int { return cmp.Or(len(calls[b])-len(calls[a]), cmp.Compare(a, b)) })
	for _, kind := range kinds[:min(len(kinds), mostLoads)] {
		text := fmt.Sprintf("%d × %s, the oldest since %s", len(calls[kind]), kind, since(time.Duration(calls[kind][0].operation.Call)))
		if bytes := lists.Sum(calls[kind], func(c call) int { return inspect.SentBytes(c.operation.Request) }); bytes >= 1<<10 {
			text += fmt.Sprintf(", %d KiB in all", bytes>>10)
		}
		facts = append(facts, Fact{"Pending", text})
	}
	return facts
}
