package explain

import (
	"fmt"
	"time"

	"sqsd/sim"
)

// before is how far back the background goes, and happenings the most that it lists.
const before, maxEvents = 5 * time.Second, 14

// background lists faults and changes of leaders before it broke.
func (f *failure) background() []ClusterEvent {
	var all []ClusterEvent
	for i := range f.events {
		e := &f.events[i]
		if e.At < f.brokenAt-before || e.At > f.brokenAt || e.Kind == sim.EventViolation {
			continue
		}
		what := f.eventText(e)
		if what == "" {
			continue
		}
		who := "network"
		if e.Node > 0 {
			who = fmt.Sprintf("n%d", e.Node)
		} else if e.Kind == sim.EventPhase {
			who = "run"
		}
		all = append(all, ClusterEvent{since(e.At), who, f.words.plain(what)})
	}
	return all[max(0, len(all)-maxEvents):]
}

// eventText says what an event of the background is, or nothing if it does not belong there.
func (f *failure) eventText(e *sim.Event) string {
	switch e.Kind {
	case sim.EventPhase:
		if e.At > 0 {
			return "phase " + e.Text
		}
	case sim.EventStart:
		if e.Number == 1 {
			return ""
		}
		return fmt.Sprintf("starts, boot %d", e.Number)
	case sim.EventCrash:
		return "crashes: " + e.Text
	case sim.EventPause:
		return "pauses until " + since(e.Until)
	case sim.EventResume:
		return "resumes"
	case sim.EventFault:
		return faultText(e.Text)
	case sim.EventLinks:
		if e.Text == "" {
			return "partition healed"
		}
		return "blocked: " + e.Text
	case sim.EventRestore:
		return fmt.Sprintf("shard %d: installs a snapshot at entry %d", e.Shard, e.Number)
	case sim.EventFail:
		return fmt.Sprintf("shard %d fails: %s", e.Shard, e.Text)
	}
	if f.shard >= 0 && int(e.Shard) != f.shard {
		return ""
	}
	switch e.Kind {
	case sim.EventLeads:
		return fmt.Sprintf("leads shard %d in term %d", e.Shard, e.Number)
	case sim.EventFollows:
		return fmt.Sprintf("steps down as leader of shard %d", e.Shard)
	}
	return ""
}

func faultText(name string) string {
	if text := sim.FaultDescription(name); text != "" {
		return "fault " + name + ": " + text
	}
	return "fault: " + name
}
