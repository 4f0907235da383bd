package queue

import "sqsd/wire"

// Event is a change to a message, as reported to [Config.OnEvent]. Transfers to other shards are not reported.
type Event struct {
	Kind     EventKind
	At       wire.Time
	Queue    string
	Position uint64 // the message's ordinal; 0 for Cleared

	ID, Body string    // Body is for Stored and Acknowledged; in an event with a Topic, ID is the one that Publish returned
	Handle   string    // for Received
	Until    wire.Time // for Received and VisibilityChanged: the end of the visibility timeout and any retry backoff
	Backoff  wire.Time // for VisibilityChanged: the part of the time until then that is retry backoff; for Released: the wait
	Topic    string    // for Acknowledged, Published and MissedCopy
	// Target is, for DeadLettered and Redriven, the queue in which the message is stored next. For Published and MissedCopy in a
	// subscription's dead-letter queue, it is the subscribed queue.
	Target string
	Cause  Cause                   // for MissedCopy
	Filter wire.Filter             // for MissedCopy: the subscription's
	System *wire.MessageAttributes // for Published: the copy's system attributes; a pointer, so that events are comparable
	// ByConsumer is set if a message was Released at its consumer's request, and not because a response was lost.
	ByConsumer bool
}

// EventKind is the type of an [Event].
type EventKind uint8

// The kinds of events. DeadLettered and Redriven are followed at once by Stored for the target queue, or by RetentionExpired with
// position 0 if the message is too old for that queue.
const (
	Stored EventKind = iota + 1
	Received
	VisibilityChanged
	VisibilityExpired
	Deleted
	StaleDelete // a delete with the handle of an earlier receive, which has no effect
	DeadLettered
	Redriven
	RetentionExpired
	Cleared      // the queue was purged or deleted
	Published    // follows Stored if the message comes from a topic
	Released     // the latest receive was undone, because its response did not reach the client
	MissedCopy   // a queue, which may not exist, did not get its copy of a published message; the position is 0
	Acknowledged // a topic accepted a message, or a duplicate of the one with this ID; precedes the events of its copies

	LongDelayEnded // followed at once by Stored, with the message's new position
	Undeleted      // a kept message has returned to its position, with its ID and Body
)

// emit reports an event, by default at the current time.
func (m *Machine) emit(q *queue, ordinal uint64, e Event) {
	if m.config.OnEvent == nil {
		return
	}
	if e.At == 0 {
		e.At = m.now
	}
	e.Queue = q.name
	e.Position = ordinal
	m.config.OnEvent(e)
}

// The following events have fields that are too costly to compute when nothing listens.

func (m *Machine) emitStored(q *queue, ordinal uint64, r *message) {
	if m.config.OnEvent != nil {
		m.emit(q, ordinal, Event{Kind: Stored, ID: r.id.String(), Body: r.body})
	}
}

func (m *Machine) emitAcknowledged(t *queue, r *message) {
	if m.config.OnEvent != nil {
		m.emit(t, 0, Event{Kind: Acknowledged, Topic: t.resource().Name, ID: r.id.String(), Body: r.body})
	}
}

func (m *Machine) emitPublished(q *queue, ordinal uint64, v *Transfer) {
	if m.config.OnEvent != nil {
		system := v.messageFor(q.name).system
		m.emit(q, ordinal, Event{Kind: Published, Topic: v.Source, ID: v.MessageID(), Target: v.record.source, System: &system})
	}
}

func (m *Machine) emitMissedCopy(v *Transfer, why Cause, filter wire.Filter) {
	if m.config.OnEvent != nil {
		m.config.OnEvent(Event{
			Kind: MissedCopy, At: m.now, Queue: v.Target, Topic: v.Source, ID: v.MessageID(), Target: v.record.source, Cause: why, Filter: filter,
		})
	}
}

func (m *Machine) emitReceived(q *queue, taken []*state) {
	if m.config.OnEvent != nil {
		for _, s := range taken {
			r := m.readMessage(q, s.ordinal)
			m.emit(q, s.ordinal, Event{Kind: Received, Handle: handleOf(q.nonce, s, &r).String(), Until: s.visibleAt()})
		}
	}
}

func (m *Machine) emitStaleDelete(q *queue, text string) {
	if m.config.OnEvent != nil {
		h, _ := parseHandle(text)
		m.emit(q, h.ordinal, Event{Kind: StaleDelete})
	}
}
