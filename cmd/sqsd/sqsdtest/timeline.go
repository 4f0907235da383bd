package sqsdtest

import (
	"flag"
	"strings"
	"time"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
)

// Timeline is the history of one message. It continues in a dead-letter queue.
type Timeline struct {
	// MessageID is empty if every attempt to send the message failed.
	MessageID string
	// Queue is the name of the queue that the message was sent to.
	Queue string
	// Body holds the first 1,024 bytes of the body.
	Body   string
	Events []Event

	line string
}

// String returns the timeline in one line, as in [Server.Report].
func (t Timeline) String() string { return t.line }

// Event is one step in a timeline.
type Event struct {
	// Time is on the server's clock.
	Time time.Time
	// Kind is "sent", "received", "released", "fault", "visibility changed", "visibility expired", "dead-lettered", "redriven", "deleted",
	// "delete ignored", "purged" or "retention expired".
	Kind string
	// Fault names an injected fault: a field of [Rates] in lower case, or "expired" for [Server.ExpireVisibility].
	Fault string
	// Detail is meant for people, and its wording may change.
	Detail string
}

func newTimeline(t *timeline.Timeline) Timeline {
	events := make([]Event, len(t.Events))
	for i, e := range t.Events {
		events[i] = Event{time.UnixMilli(int64(e.Time)), string(e.Kind), e.Fault, e.Detail}
	}
	return Timeline{t.MessageID, t.Queue, t.Body, events, t.String()}
}

// Timelines returns the timelines of the messages that were sent to a queue, oldest first. They include the last 10,000 messages that have
// left their queues. queue is the queue's URL or name, or empty for all queues.
func (s *Server) Timelines(queue string) []Timeline {
	found := s.queues.Timelines(queue)
	all := make([]Timeline, len(found))
	for i := range found {
		all[i] = newTimeline(&found[i])
	}
	return all
}

// Timeline returns the timeline of one message.
func (s *Server) Timeline(messageID string) Timeline {
	s.t.Helper()
	t, found := s.queues.Timeline(messageID)
	if !found {
		s.t.Fatalf("sqsdtest: no message has the ID %q", messageID)
	}
	return newTimeline(&t)
}

// Report returns the seed and the timelines of the messages that faults touched, or "" if no faults were requested or injected. It has at
// most 12 lines, unless the tests run with -v. A test that fails logs it automatically.
func (s *Server) Report() string {
	verbose := flag.Lookup("test.v") // testing.Verbose panics outside go test
	return strings.TrimSpace(s.queues.Faults().Report(verbose != nil && verbose.Value.String() != "false"))
}
