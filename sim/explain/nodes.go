package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sqsd/node/topology"
	"sqsd/sim/world"
)

// nodeLane collects one node's activity over time. It has a row for the process, and one for each shard that the node leads.
type nodeLane struct {
	up, paused int         // the indexes of the open process bars, or -1
	leads      map[int]int // by shard: the index of the open bar
	process    Band
	unready    Band   // when the load balancer does not use it
	used       bool   // the load balancer uses it now
	note       string // its latest node ID, if that is not the machine's number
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
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		n := nodes[id]
		if len(n.process.Bars) == 0 { // a spare that never started
			continue
		}

		lane := Lane{Label: nodeName(id), Note: n.note, Kind: "node", Rows: []Band{n.process}}
		if len(n.unready.Bars) > 0 {
			lane.Rows = append(lane.Rows, n.unready)
		}
		for _, shard := range slices.Sorted(maps.Keys(n.shards)) {
			if f.concerns(topology.ShardID(shard)) {
				lane.Rows = append(lane.Rows, *n.shards[shard])
			}
		}
		lanes = append(lanes, lane)
	}
	return lanes
}

func (f *failure) addToNode(n *nodeLane, e *world.Event) {
	at := seconds(e.At)
	addMarker := func(class, label, title string) {
		n.process.Markers = append(n.process.Markers, Marker{At: at, Class: class, Label: label, Title: title})
	}
	switch e.Kind {
	case world.EventStart:
		n.up = len(n.process.Bars)
		if !n.used {
			n.unready.Bars = append(n.unready.Bars, Bar{From: at, To: seconds(f.end), Class: "unready", Label: "not ready", Title: "not ready"})
		}
		label := fmt.Sprintf("up, boot %d", e.Number)
		n.process.Bars = append(n.process.Bars, Bar{From: at, To: seconds(f.end), Class: "up", Label: label, Title: label})
	case world.EventCrash:
		n.close(at)
		n.endUnready(at, seconds(f.end))
		addMarker("crash", "crash", "crashes: "+e.Text)
	case world.EventPause:
		n.paused = len(n.process.Bars)
		n.process.Bars = append(n.process.Bars, Bar{From: at, To: seconds(min(e.Until, f.end)), Class: "paused",
			Label: "paused", Title: "paused: the node handles no events, but its clock advances"})
	case world.EventResume:
		if n.paused >= 0 {
			n.process.Bars[n.paused].To = at
			n.paused = -1
		}
	case world.EventLeads:
		label := fmt.Sprintf("leads shard %d, term %d", e.Shard, e.Number)
		n.lead(int(e.Shard), Bar{From: at, To: seconds(f.end), Class: "leads", Label: label, Title: label})
	case world.EventFollows:
		n.unlead(int(e.Shard), at)
	case world.EventFault:
		f.addFault(n, e, addMarker)
	case world.EventManaged:
		addMarker("restore", e.Text+" ok", f.eventText(e))
	case world.EventRestore:
		if f.concerns(e.Shard) {
			addMarker("restore", "snapshot", fmt.Sprintf("shard %d: state replaced by a snapshot at entry %d", e.Shard, e.Number))
		}
	case world.EventHealth:
		n.addHealth(e, seconds(f.end))
	case world.EventAssigned:
		if e.Number != uint64(e.Node) {
			n.note = fmt.Sprintf("ID %d from %s", e.Number, since(e.At))
		}
	case world.EventFail:
		addMarker("fail", "fails", fmt.Sprintf("shard %d: %s", e.Shard, e.Text))
	}
}

// addFault draws a fault. Crashes, pauses and partitions have events of their own; a slow disk or node is drawn as a bar.
func (f *failure) addFault(n *nodeLane, e *world.Event, addMarker func(class, label, title string)) {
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
	addMarker("fault", e.Text, faultText(e))
}

// addHealth ends the bar of the previous readiness result, and begins one if the node is up but not ready.
func (n *nodeLane) addHealth(e *world.Event, end float64) {
	n.endUnready(seconds(e.At), end)
	n.used = e.Number == 1
	if !n.used && n.up >= 0 {
		n.unready.Bars = append(n.unready.Bars, Bar{From: seconds(e.At), To: end, Class: "unready", Label: e.Text, Title: e.Text})
	}
}

// endUnready ends the bar that would last until the end of the run, if there is one.
func (n *nodeLane) endUnready(at, end float64) {
	if last := len(n.unready.Bars) - 1; last >= 0 && n.unready.Bars[last].To == end {
		n.unready.Bars[last].To = at
	}
}

// close ends all bars that a crash ends.
func (n *nodeLane) close(at float64) {
	for _, open := range []*int{&n.up, &n.paused} {
		if *open >= 0 {
			n.process.Bars[*open].To = at
			*open = -1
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
		if e.Kind != world.EventApply {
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
