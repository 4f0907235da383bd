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
	process Band
	unready Band // when it is up, and the load balancer does not use it
	isUp    bool
	isUsed  bool   // by the load balancer
	note    string // its latest node ID, if that is not the machine's number
	shards  map[topology.ShardID]*Band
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
			n = &nodeLane{shards: map[topology.ShardID]*Band{}}
			nodes[int(e.Node)] = n
		}
		f.addBars(n, e)
		f.addMarker(n, e)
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
			if f.concerns(shard) {
				lane.Rows = append(lane.Rows, *n.shards[shard])
			}
		}
		lanes = append(lanes, lane)
	}
	return lanes
}

// addBars begins and ends the bars of a node.
func (f *failure) addBars(n *nodeLane, e *world.Event) {
	switch e.Kind {
	case world.EventStart:
		n.isUp = true
		f.begin(&n.process, e, "up", fmt.Sprintf("up, boot %d", e.Number), "")
		if !n.isUsed {
			f.begin(&n.unready, e, "unready", "not ready", "")
		}
	case world.EventCrash:
		n.isUp = false
		n.process.end(e.At, "up", "paused")
		n.unready.end(e.At, "unready")
		for _, band := range n.shards { // order: the bands are independent
			band.end(e.At, "leads")
		}
	case world.EventPause:
		f.begin(&n.process, e, "paused", "paused", "paused: the node handles no events, but its clock advances")
		n.process.end(e.Until, "paused")
	case world.EventResume:
		n.process.end(e.At, "paused")
	case world.EventLeads:
		n.shards[e.Shard] = cmp.Or(n.shards[e.Shard], &Band{})
		f.begin(n.shards[e.Shard], e, "leads", fmt.Sprintf("leads shard %d, term %d", e.Shard, e.Number), "")
	case world.EventFollows:
		cmp.Or(n.shards[e.Shard], &Band{}).end(e.At, "leads")
	case world.EventFault:
		if label := slowness[e.Text]; label != "" {
			bar := Bar{From: seconds(e.At), To: seconds(min(e.Until, f.end)), Class: "stalled", Label: label, Title: faultText(e)}
			n.process.Bars = append(n.process.Bars, bar)
		}
	case world.EventHealth:
		n.isUsed = e.Number == 1
		n.unready.end(e.At, "unready")
		if n.isUp && !n.isUsed {
			f.begin(&n.unready, e, "unready", e.Text, "")
		}
	case world.EventAssigned:
		if e.Number != uint64(e.Node) {
			n.note = fmt.Sprintf("ID %d from %s", e.Number, since(e.At))
		}
	}
}

var (
	// slowness has the labels of the faults that are drawn as bars.
	slowness = map[string]string{"stall": "slow disk", "slow": "slow"}
	// unmarked are the faults that have a bar, or events of their own.
	unmarked = []string{"stall", "slow", "crash", "power loss", "crash loop", "pause", "clog", "slow link"}
)

// addMarker marks an event that has no duration.
func (f *failure) addMarker(n *nodeLane, e *world.Event) {
	add := func(class, label, title string) {
		n.process.Markers = append(n.process.Markers, Marker{At: seconds(e.At), Class: class, Label: label, Title: title})
	}
	switch {
	case e.Kind == world.EventCrash:
		add("crash", "crash", f.eventText(e))
	case e.Kind == world.EventFault && !slices.Contains(unmarked, e.Text):
		add("fault", e.Text, faultText(e))
	case e.Kind == world.EventManaged:
		add("restore", e.Text+" ok", f.eventText(e))
	case e.Kind == world.EventRestore && f.concerns(e.Shard):
		add("restore", "snapshot", f.eventText(e))
	case e.Kind == world.EventFail:
		add("fail", "fails", f.eventText(e))
	}
}

// addAppliedMarkers shows when each node applied the steps around the violation.
func (f *failure) addAppliedMarkers(nodes map[int]*nodeLane) {
	first, _, end := f.window()
	for i := first; i < end; i++ {
		s := &f.steps[i]
		if s.commit == nil {
			continue
		}

		class := "apply"
		if i == f.broken {
			class = "apply broken"
		}
		for _, e := range f.index.applied[s.commit.At.Location()] {
			title := fmt.Sprintf("%s applies %d/%d.%d: %s", nodeName(int(e.Node)), e.Shard, e.Number, e.Sub, f.what(s))
			band := &nodes[int(e.Node)].process
			band.Markers = append(band.Markers, Marker{At: seconds(e.At), Class: class, Title: title})
		}
	}
}
