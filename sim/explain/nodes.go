package explain

import (
	"cmp"
	"fmt"
	"slices"

	"sqsd/sim"
)

// nodeLane collects what one node does over time. Its rows are the process and what it leads, shard by shard.
type nodeLane struct {
	up, paused int         // bars of the process that are not closed; -1 if there is none
	leads      map[int]int // by shard, the bar that is not closed
	process    Band
	shards     map[int]*Band
}

// nodeLanes show each node: when it is up, paused or down, what it leads, and its faults.
func (f *failure) nodeLanes() []Lane {
	nodes := map[int]*nodeLane{}
	for i := range f.events {
		e := &f.events[i]
		if e.Node == 0 {
			continue
		}
		n := nodes[int(e.Node)]
		if n == nil {
			n = &nodeLane{up: -1, paused: -1, leads: map[int]int{}, shards: map[int]*Band{}}
			nodes[int(e.Node)] = n
		}
		f.addToNode(n, e)
	}
	f.addAppliedMarkers(nodes)
	var lanes []Lane
	for id := 1; nodes[id] != nil; id++ {
		n := nodes[id]
		lane := Lane{Label: nodeName(id), Kind: "node", Rows: []Band{n.process}}
		for shard := 0; shard < 64; shard++ {
			if n.shards[shard] != nil && (f.shard < 0 || shard == f.shard) {
				lane.Rows = append(lane.Rows, *n.shards[shard])
			}
		}
		lanes = append(lanes, lane)
	}
	return lanes
}

func (f *failure) addToNode(n *nodeLane, e *sim.Event) {
	at := seconds(e.At)
	addMarker := func(class, label, title string) {
		n.process.Markers = append(n.process.Markers, Marker{At: at, Class: class, Label: label, Title: title})
	}
	switch e.Kind {
	case sim.EventStart:
		n.up = len(n.process.Bars)
		label := fmt.Sprintf("up, boot %d", e.Number)
		n.process.Bars = append(n.process.Bars, Bar{From: at, To: seconds(f.end), Class: "up", Label: label, Title: label})
	case sim.EventCrash:
		n.close(at)
		addMarker("crash", "crash", "crashes: "+e.Text)
	case sim.EventPause:
		n.paused = len(n.process.Bars)
		n.process.Bars = append(n.process.Bars, Bar{From: at, To: seconds(min(e.Until, f.end)), Class: "paused",
			Label: "paused", Title: "paused: the node handles no events, but its clock advances"})
	case sim.EventResume:
		if n.paused >= 0 {
			n.process.Bars[n.paused].To, n.paused = at, -1
		}
	case sim.EventLeads:
		label := fmt.Sprintf("leads shard %d, term %d", e.Shard, e.Number)
		n.lead(int(e.Shard), Bar{From: at, To: seconds(f.end), Class: "leads", Label: label, Title: label})
	case sim.EventFollows:
		n.unlead(int(e.Shard), at)
	case sim.EventFault:
		f.addFault(n, e, addMarker)
	case sim.EventRestore:
		if f.shard < 0 || int(e.Shard) == f.shard {
			addMarker("restore", "snapshot", fmt.Sprintf("shard %d: state replaced by a snapshot at entry %d", e.Shard, e.Number))
		}
	case sim.EventFail:
		addMarker("fail", "fails", fmt.Sprintf("shard %d: %s", e.Shard, e.Text))
	}
}

// addFault draws a fault. Crashes, pauses and partitions have events of their own; a slow disk or node is drawn as a bar.
func (f *failure) addFault(n *nodeLane, e *sim.Event, addMarker func(class, label, title string)) {
	switch e.Text {
	case "crash", "power loss", "crash loop", "pause", "clog", "slow link":
		return
	case "stall":
		n.process.Bars = append(n.process.Bars, Bar{From: seconds(e.At), To: seconds(min(e.Until, f.end)), Class: "stalled",
			Label: "slow disk", Title: "disk syncs are slow"})
		return
	case "slow":
		n.process.Bars = append(n.process.Bars, Bar{From: seconds(e.At), To: seconds(min(e.Until, f.end)), Class: "stalled",
			Label: "slow", Title: "the node processes events slowly"})
		return
	}
	addMarker("fault", e.Text, faultText(e.Text))
}

// close ends everything that a crash ends.
func (n *nodeLane) close(at float64) {
	for _, open := range []*int{&n.up, &n.paused} {
		if *open >= 0 {
			n.process.Bars[*open].To, *open = at, -1
		}
	}
	for shard := range n.leads {
		n.unlead(shard, at)
	}
}

func (n *nodeLane) lead(shard int, bar Bar) {
	if n.shards[shard] == nil {
		n.shards[shard] = &Band{}
	}
	n.leads[shard] = len(n.shards[shard].Bars)
	n.shards[shard].Bars = append(n.shards[shard].Bars, bar)
}

func (n *nodeLane) unlead(shard int, at float64) {
	if i, open := n.leads[shard]; open {
		n.shards[shard].Bars[i].To = at
		delete(n.leads, shard)
	}
}

// addAppliedMarkers shows when each node applied the steps around the violation.
func (f *failure) addAppliedMarkers(nodes map[int]*nodeLane) {
	first, _, end := f.window()
	steps := map[position]int{}
	for i := first; i < end; i++ {
		if c := f.steps[i].commit; c != nil {
			steps[position{c.At.Shard, c.At.Sub, c.At.Index}] = i
		}
	}
	for i := range f.events {
		e := &f.events[i]
		if e.Kind != sim.EventApply {
			continue
		}
		step, ok := steps[position{uint32(e.Shard), e.Sub, e.Number}]
		if !ok {
			continue
		}
		class := "apply"
		if step == f.broken {
			class = "apply broken"
		}
		n := nodes[int(e.Node)]
		n.process.Markers = append(n.process.Markers, Marker{At: seconds(e.At), Class: class,
			Title: fmt.Sprintf("%s applies %d/%d.%d: %s", nodeName(int(e.Node)), e.Shard, e.Number, e.Sub,
				f.what(&f.steps[step]))})
	}
	for _, n := range nodes {
		slices.SortStableFunc(n.process.Markers, func(a, b Marker) int { return cmp.Compare(a.At, b.At) })
	}
}
