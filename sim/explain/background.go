package explain

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/world"
)

// before is how long before the failing request the background begins, and maxEvents the most that it lists.
const before, maxEvents = 5 * time.Second, 24

// background lists the events of the cluster before the violation.
func (f *failure) background() []ClusterEvent {
	var all []ClusterEvent
	from := f.began() - before
	started := map[topology.NodeID]bool{}
	hooksFrom := f.latestHooks()

	for i := range f.events {
		e := &f.events[i]
		started[e.Node] = started[e.Node] || e.Kind == world.EventStart
		if e.At < from || e.At > f.brokenAt || (e.Kind == world.EventHealth && !started[e.Node]) {
			continue
		}

		what := f.eventText(e)
		if f.isHook(e) && i >= hooksFrom {
			what = hookText(e)
		}
		if what == "" {
			continue
		}

		who := "cluster"
		switch {
		case e.Node > 0:
			who = nodeName(int(e.Node))
		case e.Kind == world.EventLinks:
			who = "network"
		case e.Kind == world.EventPhase:
			who = "run"
		}

		row := ClusterEvent{since(e.At), who, f.words.plain(what)}
		if e.Kind == world.EventCommand { // retries would crowd out the faults
			all = slices.DeleteFunc(all, func(old ClusterEvent) bool { return old.Who == row.Who && old.What == row.What })
		}
		all = append(all, row)
	}

	return all[max(0, len(all)-maxEvents):]
}

// latestHooks returns the index of the first event whose hook is listed. Hooks fire so often that they would displace all other events.
func (f *failure) latestHooks() int {
	i := len(f.events)
	for left := maxEvents / 3; i > 0 && left > 0; i-- {
		if e := &f.events[i-1]; e.At <= f.brokenAt && f.isHook(e) {
			left--
		}
	}
	return i
}

func (f *failure) isHook(e *world.Event) bool {
	return e.Kind == world.EventHold || (e.Kind == world.EventHook && f.concerns(e.Shard))
}

func hookText(e *world.Event) string {
	if e.Kind == world.EventHold {
		return e.Text
	}
	return fmt.Sprintf("shard %d: hook %s forces a rare branch", e.Shard, e.Text)
}

// eventText describes a background event, or returns "" if the event should not be listed.
func (f *failure) eventText(e *world.Event) string {
	switch e.Kind {
	case world.EventPhase:
		if e.At > 0 {
			return "phase " + e.Text
		}
	case world.EventStart:
		if e.At == 0 {
			return ""
		}
		return fmt.Sprintf("starts, boot %d", e.Number)
	case world.EventCrash:
		return "crashes: " + e.Text
	case world.EventPause:
		if e.Until > f.end {
			return "pauses until all faults end"
		}
		return "pauses until " + since(e.Until)
	case world.EventResume:
		return "resumes"
	case world.EventFault:
		if world.FaultDescription(e.Text) != "" { // the others are the links of a fault that is listed
			return faultText(e)
		}
	case world.EventHealth:
		return "is " + healthText(e)
	case world.EventAssigned:
		return fmt.Sprintf("is assigned node ID %d", e.Number)
	case world.EventCommand:
		return "admin command " + e.Text
	case world.EventManaged:
		return "the command to " + e.Text + " this node is acknowledged"
	case world.EventLinks:
		if e.Text == "" {
			return "no link is blocked"
		}
		return "blocked: " + e.Text
	case world.EventFail:
		return fmt.Sprintf("shard %d fails: %s", e.Shard, e.Text)
	}

	if !f.concerns(e.Shard) {
		return ""
	}
	switch e.Kind {
	case world.EventRestore:
		return fmt.Sprintf("shard %d: installs a snapshot at entry %d", e.Shard, e.Number)
	case world.EventMembers, world.EventSplit:
		return fmt.Sprintf("shard %d: %s", e.Shard, e.Text)
	case world.EventLeads:
		return fmt.Sprintf("leads shard %d in term %d", e.Shard, e.Number)
	case world.EventFollows:
		return fmt.Sprintf("steps down as leader of shard %d", e.Shard)
	}
	return ""
}

func faultText(e *world.Event) string {
	text := cmp.Or(e.Step, "fault "+e.Text)
	if about := world.FaultDescription(e.Text); about != "" {
		return text + ": " + about
	}
	return text
}

// isAvailability reports whether the violation is about how requests were served, and not about their results.
func (f *failure) isAvailability() bool {
	v := f.violation
	return v.Guarantee == model.Live || (v.Guarantee == model.GracefulOverload && v.Message == "")
}

// isStall reports whether the violation is that something never happened, long after its cause.
func (f *failure) isStall() bool {
	v := f.violation
	return v.Guarantee == model.Live && v.Queue == "" && len(v.Operations) == 0
}

// began returns when the failed or late request was sent, or when the cluster last changed before a stall. For other violations it returns
// their time. It is never after lastFault.
func (f *failure) began() time.Duration {
	at := f.brokenAt
	for _, o := range f.namedOperations() {
		if f.isAvailability() {
			at = min(at, time.Duration(o.Call))
		}
	}

	for i := 0; f.isStall() && i < len(f.events) && f.events[i].At < f.brokenAt; i++ {
		if e := &f.events[i]; e.Kind != world.EventCommand && f.eventText(e) != "" {
			at = e.At
		}
	}

	if e := f.lastFault(); e != nil {
		return min(at, e.At)
	}
	return at
}
