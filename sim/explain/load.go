package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsd/model"
)

// mostLoads is how many kinds of pending requests the page lists.
const mostLoads = 4

// loadFacts lists the most common kinds of requests that were pending at a violation of graceful overload.
func (f *failure) loadFacts() (facts []Fact) {
	if f.violation.Guarantee != model.GracefulOverload {
		return nil
	}
	sent := map[string][]int64{}
	for _, c := range f.index.calls { // order: sorted below
		if o := c.operation; o != nil && o.Call <= int64(f.brokenAt) && (c.ended == 0 || c.ended >= f.brokenAt) {
			kind := o.Request.Action()
			if r := o.Request.Resource(); r.Name != "" {
				kind += fmt.Sprintf(" on %v", r)
			}
			sent[kind+c.via()] = append(sent[kind+c.via()], o.Call)
		}
	}
	kinds := slices.SortedFunc(maps.Keys(sent), func(a, b string) int { return cmp.Or(len(sent[b])-len(sent[a]), cmp.Compare(a, b)) })
	for _, kind := range kinds[:min(len(kinds), mostLoads)] {
		oldest := time.Duration(slices.Min(sent[kind]))
		facts = append(facts, Fact{"Pending", fmt.Sprintf("%d × %s, the oldest since %s", len(sent[kind]), kind, since(oldest))})
	}
	return facts
}
