package explain

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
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
	bytes := map[string]int{}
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
		bytes[kind] += inspect.SentBytes(req)
	}

	kinds := slices.SortedFunc(maps.Keys(calls), func(a, b string) int { return cmp.Or(len(calls[b])-len(calls[a]), cmp.Compare(a, b)) })
	for _, kind := range kinds[:min(len(kinds), mostLoads)] {
		text := fmt.Sprintf("%d × %s, the oldest since %s", len(calls[kind]), kind, since(time.Duration(calls[kind][0].operation.Call)))
		if bytes[kind] >= 1<<10 {
			text += fmt.Sprintf(", %d KiB in all", bytes[kind]>>10)
		}
		facts = append(facts, Fact{"Pending", text})
	}
	return facts
}

// loadLanes show how many requests were pending at each node over time, and when the node responded with a 503.
func (f *failure) loadLanes() (lanes []Lane) {
	if _, suspect := f.pendingLoad(); !suspect {
		return nil
	}

	byNode := map[int][]call{}
	for _, id := range slices.Sorted(maps.Keys(f.index.calls)) {
		if c := f.index.calls[id]; c.operation != nil && c.node > 0 {
			byNode[c.node] = append(byNode[c.node], c)
		}
	}

	for _, n := range slices.Sorted(maps.Keys(byNode)) {
		rows := []Band{f.loadBand(byNode[n])}
		lanes = append(lanes, Lane{Label: "load on " + nodeName(n), Note: "pending; ▼ is a 503", Kind: "message", Rows: rows})
	}
	return lanes
}

// loadBand has one bar for each period in which the number of pending requests stays between two powers of two.
func (f *failure) loadBand(calls []call) (band Band) {
	changes := map[time.Duration]int{f.end: 0}
	for _, c := range calls {
		changes[time.Duration(c.operation.Call)]++
		changes[cmp.Or(c.ended, f.end)]--
		if c.errorCode == wire.ServiceUnavailable.Query() {
			band.Markers = append(band.Markers, Marker{At: seconds(c.responded), Class: "fault", Title: f.describe(c.operation)})
		}
	}

	level := func(n int) int { return bits.Len(uint(2 * n / manyPending)) }
	var pending, peak int
	var from time.Duration
	for _, at := range slices.Sorted(maps.Keys(changes)) {
		pending += changes[at]
		if level(pending) == level(peak) && at < f.end {
			peak = max(peak, pending)
			continue
		}

		if label := fmt.Sprintf("≤ %d", peak); peak > 0 {
			band.Bars = append(band.Bars, Bar{From: seconds(from), To: seconds(at), Class: "counts", Label: label, Title: label + " pending"})
		}
		peak = pending
		from = at
	}
	return band
}
