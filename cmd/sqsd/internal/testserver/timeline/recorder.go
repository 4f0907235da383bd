package timeline

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"sqsd/node/queue"
	"sqsd/wire"
)

// maxEnded is the number of timelines that are kept of messages that are no longer in a queue.
const maxEnded = 10_000

// Recorder keeps the timelines of a server's messages. It is safe for concurrent use.
type Recorder struct {
	now func() wire.Time // takes the replica's lock, under which Apply runs, so it is never called under mu

	mu       sync.Mutex
	logs     map[wire.Resource]*resourceLog
	byID     map[string]*Message
	byHandle map[string]*Message // the latest receipt handle of each stored message
	ended    []*Message          // oldest first
	begun    int                 // number of timelines so far
	moving   *Message            // has left its queue, and is the subject of the next event
}

// resourceLog is what a recorder knows about one queue or topic, since it was created or purged.
type resourceLog struct {
	stored map[uint64]*Message   // by position
	sends  int                   // messages that clients have stored
	bodies map[uint64]int        // the same, by body hash
	unsent map[uint64]*Message   // by body hash: messages whose sends have all failed so far
	resent map[uint64][]*Message // by body hash: duplicates that are about to be stored
}

// Message is a message that has a timeline. Its fields belong to the recorder: read them with [Recorder.State].
type Message struct {
	Timeline
	state  State
	number int  // in order of creation
	muted  bool // visibility changes are not the client's
	holds  int  // reference count: 1, plus 1 per copy, so that a published message is kept as long as any copy

	copies    []*Message             // of a published message
	published *Message               // of a copy
	system    wire.MessageAttributes // of a copy
}

// State is what fault injection needs to know about a message.
type State struct {
	ID       string
	Key      Key
	Queue    string // the queue that holds the message; empty if none does
	Handle   string // of the latest receive
	Receives int
	InFlight bool
}

// Key identifies a message across runs of a test, in which message IDs and queue names differ. It is zero for a message that no
// client sent: a duplicate or a redriven message.
type Key struct {
	Body       uint64 // a hash
	Occurrence int    // among the messages with this body in the queue or topic, from 1
	Order      int    // among all messages in the queue or topic, from 1
}

// NewRecorder returns an empty recorder that timestamps faults with now.
func NewRecorder(now func() wire.Time) *Recorder {
	return &Recorder{now: now, logs: map[wire.Resource]*resourceLog{}, byID: map[string]*Message{}, byHandle: map[string]*Message{}}
}

func (r *Recorder) log(of wire.Resource) *resourceLog {
	if r.logs[of] == nil {
		r.logs[of] = &resourceLog{
			stored: map[uint64]*Message{}, bodies: map[uint64]int{}, unsent: map[uint64]*Message{}, resent: map[uint64][]*Message{},
		}
	}
	return r.logs[of]
}

func hash(body string) uint64 {
	sum := sha256.Sum256([]byte(body))
	return binary.BigEndian.Uint64(sum[:])
}

func (r *Recorder) begin(to wire.Resource, body string) *Message {
	r.begun++
	m := &Message{Timeline: Timeline{Queue: to.Name, Body: truncate(body, maxBody)}, number: r.begun, holds: 1}
	if to.Kind == wire.TopicKind {
		m.Queue = ""
		m.Topic = to.Name
	}
	return m
}

// Apply records an event of the state machine. It implements [queue.Config.OnEvent].
func (r *Recorder) Apply(e queue.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()

	q := r.log(wire.ResourceOf(e.Queue))
	moved := r.moving
	r.moving = nil
	switch m := q.stored[e.Position]; {
	case e.Kind == queue.Stored:
		r.store(q, &e, moved)
	case e.Kind == queue.Undeleted:
		r.undelete(q, &e)
	case e.Kind == queue.Acknowledged:
		r.publish(&e)
	case e.Kind == queue.MissedCopy:
		r.withhold(&e)
	case e.Kind == queue.Cleared:
		r.clear(q, &e)
	case m != nil:
		r.change(q, m, &e)
	case moved != nil: // it is too old for its dead-letter queue
		moved.add(Event{Time: e.At, Kind: RetentionExpired})
		r.end(moved)
	}
}

// store starts or continues the timeline of a message that enters a queue. moved is the message that has just left another queue, or nil.
func (r *Recorder) store(q *resourceLog, e *queue.Event, moved *Message) {
	var m *Message
	switch {
	case moved != nil && moved.MessageID == e.ID:
		m = moved
	case moved != nil:
		moved.Events[len(moved.Events)-1].Detail += " as " + ShortID(e.ID)
		r.end(moved)
		m = r.begin(wire.Queue(e.Queue), e.Body)
		m.add(Event{Time: e.At, Kind: Sent, Detail: "by the redrive of " + ShortID(moved.MessageID)})
	default:
		m = r.accept(wire.Queue(e.Queue), e, Sent)
	}
	r.place(q, m, e)
}

// undelete continues the timeline of a restored message, or starts one if that has been forgotten.
func (r *Recorder) undelete(q *resourceLog, e *queue.Event) {
	m := r.byID[e.ID]
	if i := slices.Index(r.ended, m); i >= 0 {
		r.ended = slices.Delete(r.ended, i, i+1)
	} else {
		m = r.begin(wire.Queue(e.Queue), e.Body)
	}

	m.add(Event{Time: e.At, Kind: Undeleted})
	r.place(q, m, e)
}

// place records that a queue holds a message.
func (r *Recorder) place(q *resourceLog, m *Message, e *queue.Event) {
	m.MessageID = e.ID
	m.state.ID = e.ID
	m.state.Queue = e.Queue
	q.stored[e.Position] = m
	r.byID[e.ID] = m
}

// accept returns the timeline of a message that was sent or published. A fault may have started it already.
func (r *Recorder) accept(to wire.Resource, e *queue.Event, kind Kind) (m *Message) {
	q := r.log(to)
	body := hash(e.Body)
	if len(q.resent[body]) > 0 {
		m, q.resent[body] = q.resent[body][0], q.resent[body][1:]
		return m
	}

	m = q.unsent[body]
	if m == nil {
		m = r.begin(to, e.Body)
	}
	delete(q.unsent, body)

	q.sends++
	q.bodies[body]++
	m.state.Key = Key{body, q.bodies[body], q.sends}
	m.add(Event{Time: e.At, Kind: kind})
	return m
}

func (r *Recorder) change(q *resourceLog, m *Message, e *queue.Event) {
	switch e.Kind {
	case queue.Published:
		r.linkCopy(q, m, e)
	case queue.Received:
		delete(r.byHandle, m.state.Handle)
		r.byHandle[e.Handle] = m
		m.state.Handle = e.Handle
		m.state.InFlight = e.Until > e.At
		m.state.Receives++
		m.add(Event{Time: e.At, Kind: Received})
	case queue.Released:
		delete(r.byHandle, m.state.Handle)
		m.state.Handle = ""
		m.state.InFlight = false
		m.state.Receives--
		detail := "(response not delivered)"
		if e.ByConsumer {
			detail = "by its consumer"
		}
		m.add(Event{Time: e.At, Kind: Released, Detail: detail + backoffAfter(e)})
	case queue.VisibilityChanged:
		m.state.InFlight = e.Until > e.At
		if !m.muted {
			m.add(Event{Time: e.At, Kind: VisibilityChanged, Detail: newTimeout(e)})
		}
	case queue.VisibilityExpired:
		m.state.InFlight = false
		m.add(Event{Time: e.At, Kind: VisibilityExpired})
	case queue.StaleDelete:
		m.add(Event{Time: e.At, Kind: DeleteIgnored, Detail: "(old receipt handle)"})
	case queue.Deleted:
		r.end(r.remove(q, e.Position, Event{Time: e.At, Kind: Deleted}))
	case queue.RetentionExpired:
		r.end(r.remove(q, e.Position, Event{Time: e.At, Kind: RetentionExpired}))
	case queue.DeadLettered:
		r.moving = r.remove(q, e.Position, Event{Time: e.At, Kind: DeadLettered, Detail: "to " + e.Target})
	case queue.LongDelayEnded:
		delete(q.stored, e.Position)
		r.moving = m
	case queue.Redriven:
		r.moving = r.remove(q, e.Position, Event{Time: e.At, Kind: Redriven, Detail: "to " + e.Target})
	}
}

func newTimeout(e *queue.Event) string {
	return "to " + between(e.At, e.Until-e.Backoff).String() + backoffAfter(e)
}

func backoffAfter(e *queue.Event) string {
	if e.Backoff == 0 {
		return ""
	}
	return ", then a retry backoff of " + between(0, e.Backoff).String()
}

func (r *Recorder) clear(q *resourceLog, e *queue.Event) {
	for _, position := range slices.Sorted(maps.Keys(q.stored)) {
		r.end(r.remove(q, position, Event{Time: e.At, Kind: Purged}))
	}
	for _, m := range q.unsent {
		r.end(m)
	}
	delete(r.logs, wire.ResourceOf(e.Queue))
}

// remove takes a message out of its queue.
func (r *Recorder) remove(q *resourceLog, position uint64, why Event) *Message {
	m := q.stored[position]
	delete(q.stored, position)
	delete(r.byHandle, m.state.Handle)
	m.state = State{ID: m.MessageID, Key: m.state.Key}
	m.add(why)
	return m
}

// end keeps the timeline of a message that is gone, and forgets the oldest such timeline if there are too many.
func (r *Recorder) end(m *Message) {
	r.ended = append(r.ended, m)
	if len(r.ended) > maxEnded {
		r.forget(r.ended[0])
		r.ended = r.ended[1:]
	}
}

// forget releases one hold on a timeline.
func (r *Recorder) forget(m *Message) {
	m.holds--
	if m.holds <= 0 {
		delete(r.byID, m.MessageID)
	}
	if m.published != nil {
		r.forget(m.published)
	}
}

// Timelines returns the timelines of the selected queues and topics, oldest first. A queue's include the copies that it has stored.
func (r *Recorder) Timelines(selects func(wire.Resource) bool) []Timeline {
	return r.list(func(m *Message) bool { return selects(m.Resource()) })
}

// History returns all timelines, oldest first. Copies appear only within their published message.
func (r *Recorder) History() []Timeline {
	return r.list(func(m *Message) bool { return m.published == nil })
}

func (r *Recorder) list(keep func(*Message) bool) []Timeline {
	r.mu.Lock()
	defer r.mu.Unlock()

	messages := slices.Collect(maps.Values(r.byID))
	for _, m := range r.ended {
		if m.MessageID == "" && m.published == nil {
			messages = append(messages, m)
		}
	}
	for _, q := range r.logs {
		messages = slices.AppendSeq(messages, maps.Values(q.unsent))
	}

	messages = slices.DeleteFunc(messages, func(m *Message) bool { return !keep(m) })
	slices.SortFunc(messages, func(a, b *Message) int { return cmp.Compare(a.number, b.number) })
	all := make([]Timeline, len(messages))
	for i, m := range messages {
		all[i] = m.clone()
	}
	return all
}

// Timeline returns a copy of one message's timeline.
func (r *Recorder) Timeline(messageID string) (_ Timeline, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.byID[messageID]; m != nil {
		return m.clone(), true
	}
	return Timeline{}, false
}

func (m *Message) clone() Timeline {
	t := m.Timeline
	t.Events = slices.Clone(t.Events)
	for _, c := range m.copies {
		t.Copies = append(t.Copies, c.clone())
	}
	slices.SortStableFunc(t.Copies, func(a, b Timeline) int { return cmp.Compare(a.Queue, b.Queue) })
	return t
}
