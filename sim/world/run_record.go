package world

import (
	"fmt"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Event is a structured record of something that happened in a run. Each kind uses some of the fields.
type Event struct {
	At   time.Duration
	Kind EventKind
	Node topology.NodeID // a machine; 0 is the world, or the load balancer
	// Shard is the replica's shard. Number is a term, a boot, or an entry index; Sub is a command within that entry.
	Shard  topology.ShardID
	Number uint64
	Sub    uint32
	// Operation is the ID of a client's operation.
	Operation int
	// Until is when a fault will end, or 0 if that is not known in advance.
	Until time.Duration
	// Text is a short description.
	Text string
	// Step is a fault or admin command in plan file syntax.
	Step string
	// Request is set for EventRequest. The history omits requests that had no effect.
	Request *model.Operation
}

// EventKind is the type of an [Event].
type EventKind string

// The kinds of events.
const (
	EventPhase    EventKind = "phase"    // the phase that Text names begins
	EventStart    EventKind = "start"    // a node boots
	EventCrash    EventKind = "crash"    // Text is the reason
	EventPause    EventKind = "pause"    // a node pauses until Until
	EventResume   EventKind = "resume"   // a paused node resumes
	EventFault    EventKind = "fault"    // Text names the fault
	EventHook     EventKind = "hook"     // a replica takes the rare branch that Text names
	EventHold     EventKind = "hold"     // a hook holds a task; Text names the task and what it waits for
	EventLinks    EventKind = "links"    // Text lists the links that are blocked from now on; empty if none is
	EventLeads    EventKind = "leads"    // a node leads a shard in term Number
	EventFollows  EventKind = "follows"  // a node stops leading a shard
	EventRequest  EventKind = "call"     // a client sends a request
	EventResponse EventKind = "answer"   // the node responds; Text is the error code, if any. The response may be lost
	EventEnd      EventKind = "end"      // the client stops waiting: it has a response, or timed out
	EventApply    EventKind = "apply"    // a node applies a command; the first to do so shows that it is committed
	EventRestore  EventKind = "restore"  // a replica's state is replaced by a snapshot at index Number
	EventFail     EventKind = "fail"     // a replica stops permanently; Text is the reason
	EventHealth   EventKind = "health"   // Text is a new readiness result; Number is 1 if the load balancer sends requests to the node
	EventAssigned EventKind = "assigned" // a machine that joins or rejoins is assigned the node ID Number
	EventMembers  EventKind = "members"  // Text lists the machines of a shard's voters and learners
	EventSplit    EventKind = "split"    // Text is the progress of the split that adds a shard
	EventManaged  EventKind = "managed"  // the "sqsd members" command in Text succeeds; Node is its subject
	EventCommand  EventKind = "command"  // an admin command fails at a node; Text has its name and the error
)

func (w *World) record(e Event) {
	if w.watch != nil {
		e.At = w.Now()
		w.watch(e)
	}
}

// recordEvents forwards bus events to the trace and to Options.Watch.
func recordEvents(w *World) {
	w.findings.Found.Subscribe(func(v *model.Violation) { w.Trace.Printf(0, "%v", v) })

	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		kind := EventFollows
		if e.Status.Leading {
			kind = EventLeads
			w.machine(e.Machine).printf("leads shard %d in term %d", e.Shard, e.Status.Term)
		}
		w.record(Event{Kind: kind, Node: e.Machine, Shard: e.Shard, Number: e.Status.Term})
	})
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		w.record(Event{Kind: EventMembers, Shard: e.Shard, Text: membersText(w, e.After)})
	})
}

func membersText(w *World, now topology.Members) string {
	name := func(id topology.NodeID) string {
		switch p := w.machineOf(id); {
		case p == nil:
			return fmt.Sprintf("ID %d", id)
		case p.id != id:
			return fmt.Sprintf("n%d (ID %d)", p.id, id)
		}
		return nodeText(id)
	}

	text := "voters " + strings.Join(lists.Map(now.Voters, name), ", ")
	if len(now.Learners) > 0 {
		text += "; learners " + strings.Join(lists.Map(now.Learners, name), ", ")
	}
	return text
}

// ClientOperation maps the ID of an operation in the history to its ID in events and the trace. The two differ for an attempt that the node
// itself retried.
func ClientOperation(id int) int {
	if id >= importOperations {
		return id
	}
	return id % serverRetries
}

// errorCode returns the code of an error response, or "" for nil.
func errorCode(err *wire.Error) string {
	if err == nil {
		return ""
	}
	return err.Code.Query()
}

// recordLink records a fault of a link.
func (n *network) recordLink(from, to int, what string, until time.Duration) {
	if from != to {
		text := fmt.Sprintf("to n%d %s", to+1, what)
		n.world.record(Event{Kind: EventFault, Node: topology.NodeID(from + 1), Text: text, Until: until})
	}
}

// recordLinks records which links are blocked.
func (n *network) recordLinks() {
	if n.world.watch == nil {
		return
	}

	var blocked []string
	for from := range n.Links {
		var to []string
		for other := range n.Links[from] {
			if n.Links[from][other].Blocked {
				to = append(to, fmt.Sprintf("n%d", other+1))
			}
		}
		if len(to) > 0 {
			blocked = append(blocked, fmt.Sprintf("n%d to %s", from+1, strings.Join(to, ", ")))
		}
	}

	n.world.record(Event{Kind: EventLinks, Text: strings.Join(blocked, "; ")})
}
