package timeline

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/wire"
)

// Timeline is the history of one message. It continues in a dead-letter queue. A redrive starts a new one, with a new message ID.
type Timeline struct {
	MessageID string `json:"MessageId"` // empty if every send has failed
	Queue     string // the queue that the message was sent to
	Body      string // truncated to maxBody bytes
	Events    []Event
	Omitted   int `json:",omitzero"` // events dropped from the middle of a long timeline
}

// Event is one step in a timeline.
type Event struct {
	Time   wire.Time
	Kind   Kind
	Fault  string `json:",omitzero"` // the name of the fault, if Kind is Fault
	Detail string `json:",omitzero"`
}

// Kind says what happened. The values appear in JSON and in package sqsdtest.
type Kind string

// The kinds of events.
const (
	Sent              Kind = "sent"
	Received          Kind = "received"
	Released          Kind = "released"
	Fault             Kind = "fault"
	VisibilityChanged Kind = "visibility changed"
	VisibilityExpired Kind = "visibility expired"
	DeadLettered      Kind = "dead-lettered"
	Redriven          Kind = "redriven"
	Deleted           Kind = "deleted"
	DeleteIgnored     Kind = "delete ignored"
	Purged            Kind = "purged"
	RetentionExpired  Kind = "retention expired"
)

// Limits of a timeline. Without maxEvents, a message that is received in a loop would fill the memory.
const (
	maxBody   = 1024
	maxEvents = 200
)

// add appends an event. A full timeline drops one from its middle, but never a fault.
func (t *Timeline) add(e Event) {
	if len(t.Events) >= maxEvents {
		const middle = maxEvents / 2
		if i := slices.IndexFunc(t.Events[middle:], func(e Event) bool { return e.Kind != Fault }); i >= 0 {
			t.Events = slices.Delete(t.Events, middle+i, middle+i+1)
			t.Omitted++
		}
	}
	t.Events = append(t.Events, e)
}

func (e Event) String() string {
	switch {
	case e.Kind == Fault:
		return fmt.Sprintf("[%s: %s]", e.Fault, e.Detail)
	case e.Detail != "":
		return string(e.Kind) + " " + e.Detail
	}
	return string(e.Kind)
}

// Summary returns the events in one line. It shows pauses of a second or more, and only the faults from the middle of a long timeline.
func (t *Timeline) Summary() string {
	const atEachEnd = 6
	var steps []string
	for i, e := range t.Events {
		if e.Kind != Fault && i >= atEachEnd && i < len(t.Events)-atEachEnd {
			if steps[len(steps)-1] != "…" {
				steps = append(steps, "…")
			}
			continue
		}
		step := e.String()
		if pause := between(t.Events[max(0, i-1)].Time, e.Time); pause >= time.Second {
			step = fmt.Sprintf("+%v %s", pause.Round(time.Second), step)
		}
		steps = append(steps, step)
	}
	return strings.Join(steps, ", ")
}

// String returns the message and its events in one line.
func (t *Timeline) String() string {
	const shownBody = 40
	body, id := truncate(t.Body, shownBody), ShortID(t.MessageID)
	if len(body) < len(t.Body) {
		body += "…"
	}
	if id == "" {
		id = "(not stored)"
	}
	return fmt.Sprintf("%s %s %q: %s", t.Queue, id, body, t.Summary())
}

// ShortID abbreviates a message ID.
func ShortID(id string) string { return id[:min(len(id), 8)] }

func between(from, to wire.Time) time.Duration { return time.Duration(to-from) * time.Millisecond }

// truncate copies the start of text, up to a character boundary.
func truncate(text string, bytes int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(len(text), bytes)], ""))
}
