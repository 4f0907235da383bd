package timeline

import (
	"slices"
	"strings"
	"unicode"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/queue"
	"sqsd/wire"
)

// This file records published messages. Each has a timeline of its own, and one for every subscription's copy.

// maxShownPolicy limits the filter policy in an event, in bytes.
const maxShownPolicy = 120

// publish records a message that a topic has acknowledged.
func (r *Recorder) publish(e *queue.Event) {
	if original := r.byID[e.ID]; original != nil {
		original.add(Event{Time: e.At, Kind: Deduplicated})
		return
	}

	m := r.accept(wire.Topic(e.Topic), e, Published)
	m.MessageID = e.ID
	m.state.ID = e.ID
	r.byID[e.ID] = m
	r.end(m) // a topic stores nothing
}

// linkCopy links a message that a queue has just stored to the published message of which it is a copy.
func (r *Recorder) linkCopy(q *resourceLog, m *Message, e *queue.Event) {
	m.Events[len(m.Events)-1].Detail = "by topic " + e.Topic
	m.system = *e.System
	published := r.byID[e.ID]
	if published == nil {
		return
	}

	if published.state.Key == (Key{}) && m.state.Key != (Key{}) { // a fault published it; see Recorder.Resend
		q.sends--
		q.bodies[m.state.Key.Body]--
		m.state.Key = Key{}
	}

	if i := slices.IndexFunc(published.copies, func(c *Message) bool { return c.Queue == e.Target }); i >= 0 {
		events := published.copies[i].Events
		events[len(events)-1] = Event{Time: e.At, Kind: DeadLettered, Detail: "to " + e.Queue}
	}
	published.adopt(m)
}

// withhold records a copy that its queue did not get. A refused copy counts as dropped until it reaches a dead-letter queue.
func (r *Recorder) withhold(e *queue.Event) {
	published := r.byID[e.ID]
	if published == nil {
		return
	}

	m := &Message{Timeline: Timeline{Queue: e.Queue, Body: published.Body}}
	if e.Cause == queue.Filtered {
		m.add(Event{Time: e.At, Kind: Filtered, Detail: mismatch(e.Filter)})
	} else {
		m.add(Event{Time: e.At, Kind: Refused, Detail: "(the queue " + e.Cause.String() + ")"})
		m.add(Event{Time: e.At, Kind: Dropped})
	}

	published.adopt(m)
	r.end(m)
}

// mismatch describes a filter in one line that is safe to print.
func mismatch(f wire.Filter) string {
	policy := jsontext.Value(f.Policy)
	policy.Compact() // it was validated
	shown := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, abbreviate(string(policy), maxShownPolicy))

	if f.OnBody {
		return "(the body does not match " + shown + ")"
	}
	return "(the attributes do not match " + shown + ")"
}

func (m *Message) adopt(c *Message) {
	c.published = m
	m.copies = append(m.copies, c)
	m.holds++
}

// InQueues returns the messages that queues have stored under an ID: that message, or the copies of a published one.
func (r *Recorder) InQueues(id string) []*Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch m := r.byID[id]; {
	case m == nil:
		return nil
	case m.Topic == "":
		return []*Message{m}
	default:
		return slices.DeleteFunc(slices.Clone(m.copies), func(c *Message) bool { return c.MessageID == "" })
	}
}

// Destination returns the queue that got a copy, and the copy's system attributes, from which its envelope is built.
func (r *Recorder) Destination(c *Message) (queueName string, system wire.MessageAttributes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return c.Queue, c.system
}
