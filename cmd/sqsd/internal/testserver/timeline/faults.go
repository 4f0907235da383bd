package timeline

import (
	"slices"

	"sqsd/wire"
)

// This file has the recorder's methods for fault injection.

// ByID returns the message with an ID, or nil.
func (r *Recorder) ByID(id string) *Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byID[id]
}

// ByHandle returns the message whose latest receipt handle this is, or nil.
func (r *Recorder) ByHandle(handle string) *Message {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byHandle[handle]
}

// State returns the state of m, which is zero if m is nil.
func (r *Recorder) State(m *Message) State {
	if m == nil {
		return State{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return m.state
}

// NextKey returns the key that a message would get if it were sent now, as the given entry of a batch.
func (r *Recorder) NextKey(to wire.Resource, body string, entry int) Key {
	sum := hash(body)
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.log(to)
	return Key{sum, q.bodies[sum] + 1, q.sends + 1 + entry}
}

// Unsent returns the message of a send that is about to fail. The next message with that body and destination continues its timeline.
func (r *Recorder) Unsent(to wire.Resource, body string) *Message {
	sum := hash(body)
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.log(to)
	if q.unsent[sum] == nil {
		q.unsent[sum] = r.begin(to, body)
	}
	return q.unsent[sum]
}

// Resend calls store, which must send or publish body once more, and returns the new message. That message does not count as a client's
// send, so it does not shift the keys of later ones. Its timeline starts with first.
func (r *Recorder) Resend(to wire.Resource, body string, first Event, store func()) *Message {
	sum := hash(body)
	first.Time = r.now()
	r.mu.Lock()
	q := r.log(to)
	m := r.begin(to, body)
	m.add(first)
	q.resent[sum] = append(q.resent[sum], m)
	r.mu.Unlock()

	store()

	r.mu.Lock()
	defer r.mu.Unlock()
	q.resent[sum] = slices.DeleteFunc(q.resent[sum], func(c *Message) bool { return c == m })
	if len(q.resent[sum]) == 0 {
		delete(q.resent, sum)
	}
	return m
}

// Add appends an event to the timeline of m, at the current time.
func (r *Recorder) Add(m *Message, e Event) {
	e.Time = r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	m.add(e)
}

// AddOnce is like Add, unless the timeline already has such an event. It reports whether it added the event.
func (r *Recorder) AddOnce(m *Message, e Event) bool {
	e.Time = r.now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(m.Events, func(old Event) bool { old.Time = e.Time; return old == e }) {
		return false
	}
	m.add(e)
	return true
}

// Muted calls change, whose visibility change is part of a fault and must not appear as the client's.
func (r *Recorder) Muted(m *Message, change func()) {
	set := func(muted bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		m.muted = muted
	}
	set(true)
	defer set(false)
	change()
}
