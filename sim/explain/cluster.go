package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"sqsd/node/topology"
	"sqsd/sim/world"
)

// clusterState is the state of the cluster at one instant, derived from the earlier events.
type clusterState struct {
	process, health, assigned map[topology.NodeID]*world.Event  // the latest of each kind
	members, splits           map[topology.ShardID]*world.Event // the latest of each kind
	links                     *world.Event
	leading, faults           []*world.Event
}

func (f *failure) stateAt(at time.Duration) *clusterState {
	s := &clusterState{
		process: map[topology.NodeID]*world.Event{}, health: map[topology.NodeID]*world.Event{}, assigned: map[topology.NodeID]*world.Event{},
		members: map[topology.ShardID]*world.Event{}, splits: map[topology.ShardID]*world.Event{}, links: &world.Event{},
	}

	for i := 0; i < len(f.events) && f.events[i].At <= at; i++ {
		s.take(&f.events[i])
	}
	s.faults = slices.DeleteFunc(s.faults, func(e *world.Event) bool { return e.Until <= at })
	return s
}

func (s *clusterState) take(e *world.Event) {
	switch e.Kind {
	case world.EventCrash:
		s.leading = slices.DeleteFunc(s.leading, func(l *world.Event) bool { return l.Node == e.Node })
		s.process[e.Node] = e
	case world.EventStart, world.EventPause, world.EventResume:
		s.process[e.Node] = e
	case world.EventHealth:
		s.health[e.Node] = e
	case world.EventAssigned:
		s.assigned[e.Node] = e
	case world.EventMembers:
		s.members[e.Shard] = e
	case world.EventSplit:
		s.splits[e.Shard] = e
	case world.EventLinks:
		s.links = e
	case world.EventLeads:
		s.leading = append(s.leading, e)
	case world.EventFollows:
		s.leading = slices.DeleteFunc(s.leading, func(l *world.Event) bool { return l.Node == e.Node && l.Shard == e.Shard })
	case world.EventFault:
		s.faults = append(s.faults, e)
	case world.EventPhase:
		if e.Text == "heal" { // a sync that hangs already is not cut short
			s.faults = slices.DeleteFunc(s.faults, func(fault *world.Event) bool { return fault.Text != "hang" })
		}
	}
}

// leaders names the leader of a shard, or all nodes that believe they lead it.
func (s *clusterState) leaders(shard topology.ShardID) string {
	var all []string
	for _, e := range s.leading {
		if e.Shard == shard {
			all = append(all, fmt.Sprintf("n%d in term %d since %s", e.Node, e.Number, since(e.At)))
		}
	}
	if len(all) == 0 {
		return "no leader"
	}
	return "led by " + strings.Join(all, " and by ")
}

// cluster describes every node and shard at the time of the violation. Unlike the recent events, it shows faults that began long before.
func (f *failure) cluster() (rows []ClusterRow) {
	s := f.stateAt(f.brokenAt)

	for _, id := range slices.Sorted(maps.Keys(s.process)) {
		row := ClusterRow{Name: nodeName(int(id)), State: s.processText(id)}
		if e := s.assigned[id]; e != nil && e.Number != uint64(id) {
			row.Name += fmt.Sprintf(" (ID %d)", e.Number)
		}
		if zone := f.report.Plan.Zone(id); zone != "" {
			row.Name += " in zone " + zone
		}
		if e := s.health[id]; e != nil && s.process[id].Kind != world.EventCrash {
			row.Detail = healthText(e) + ", since " + since(e.At)
			if start := s.process[id]; start.Kind == world.EventStart && start.At > e.At {
				row.Detail += " (the load balancer's view, from before this start)"
			}
		}
		rows = append(rows, row)
	}

	if s.links.Text != "" {
		rows = append(rows, ClusterRow{Name: "network", State: "partitioned since " + since(s.links.At), Detail: "blocked: " + s.links.Text})
	}

	shards := slices.AppendSeq(slices.Collect(maps.Keys(s.members)), maps.Keys(s.splits))
	slices.Sort(shards)
	for _, shard := range slices.Compact(shards) {
		var details []string
		if shard == topology.ControlShard {
			details = append(details, "the control group")
		}
		for _, e := range []*world.Event{s.members[shard], s.splits[shard]} {
			if e != nil {
				details = append(details, fmt.Sprintf("%s (%s)", e.Text, age(e)))
			}
		}

		rows = append(rows, ClusterRow{
			Name: fmt.Sprintf("shard %d", shard), State: s.leaders(shard), Detail: strings.Join(details, "; "),
			Subject: slices.Contains(f.shards, int(shard)),
		})
	}
	return rows
}

// activeFaults summarizes the faults in effect at the violation, for the text report, which lacks the page's table of the cluster.
func (f *failure) activeFaults() []Fact {
	s := f.stateAt(f.brokenAt)
	var all []string

	if s.links.Text != "" {
		all = append(all, fmt.Sprintf("partitioned since %s (blocked: %s)", since(s.links.At), clip(s.links.Text, 60)))
	}

	// Skip the per-link events of network faults, which have no description, and pauses, which the process state shows.
	s.faults = slices.DeleteFunc(s.faults, func(e *world.Event) bool { return world.FaultDescription(e.Text) == "" || e.Text == "pause" })
	for _, id := range slices.Sorted(maps.Keys(s.process)) {
		if text := strings.TrimPrefix(s.processText(id), "up since "+since(s.process[id].At)); text != "" {
			all = append(all, nodeName(int(id))+" "+strings.TrimPrefix(text, "; "))
		}
	}

	if all == nil {
		return nil
	}
	return []Fact{{"Faults in effect", clip(strings.Join(all, "; "), 240)}}
}

func (s *clusterState) processText(id topology.NodeID) string {
	e := s.process[id]
	text := "up since " + since(e.At)
	switch e.Kind {
	case world.EventCrash:
		return fmt.Sprintf("down since %s (%s)", since(e.At), e.Text)
	case world.EventPause:
		text = "paused since " + since(e.At)
	}

	for _, fault := range s.faults {
		if fault.Node == id {
			text += fmt.Sprintf("; %s since %s", fault.Text, since(fault.At))
		}
	}
	return text
}

func age(e *world.Event) string {
	if e.At < time.Millisecond {
		return "from the start"
	}
	return "since " + since(e.At)
}

// healthText describes the result of a readiness check.
func healthText(e *world.Event) string {
	if e.Number == 1 && e.Text != "ready" {
		return e.Text + " (the load balancer still uses it)"
	}
	return e.Text
}
