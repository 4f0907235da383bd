package spec

import (
	"slices"

	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// corruptions are ways to corrupt a server's state. Each returns the name of the affected queue, or "" if it does not apply.
var corruptions = []struct {
	name string
	kind kind
	harm func(w *world) string
	// blackBox is the minimum percentage of corrupted histories in which the checkers must find a violation without the log.
	blackBox int
}{
	{"message is dropped", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored }, func(m *message) { w.server.spec.remove(m, expired) })
	}, 60},
	{"message is duplicated", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.receives == 0 }, func(m *message) {
			again := *m
			again.id += "-again"
			m.queue.messages = append(m.queue.messages, &again)
			w.server.spec.ids[again.id] = &again
		})
	}, 60},
	{"in-flight message becomes visible", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.fate == stored && m.receives > 0 && m.visibleAt > w.server.spec.now+2000
		},
			func(m *message) { m.visibleAt = 0 })
	}, 60},
	{"delayed message becomes visible", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.fate == stored && m.receives == 0 && m.visibleAt > w.server.spec.now+1500
		},
			func(m *message) { m.visibleAt = 0 })
	}, 10},
	{"deleted message is resurrected", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == deleted && w.server.spec.queue(m.queue.name) == m.queue }, resurrect)
	}, 60},
	{"purged message is resurrected", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == purged && w.server.spec.queue(m.queue.name) == m.queue }, resurrect)
	}, 60},
	{"receive is counted twice", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.receives == 0 }, func(m *message) { m.receives++ })
	}, 40},
	{"visible message is hidden", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.receives == 0 && m.visibleAt <= w.server.spec.now },
			func(m *message) { m.visibleAt = w.server.spec.now + 10_000 })
	}, 5},
	{"two messages are swapped", kind{}, func(w *world) string {
		return w.pick(func(m *message) bool {
			i := slices.Index(m.queue.messages, m)
			return i > 0 && m.receives == 0 && m.visibleAt <= w.server.spec.now && m.queue.messages[i-1].visibleAt <= w.server.spec.now &&
				m.queue.messages[i-1].receives == 0
		}, func(m *message) {
			i := slices.Index(m.queue.messages, m)
			all := m.queue.messages
			all[i-1], all[i] = all[i], all[i-1]
		})
	}, 0},
	{"two messages of a group are swapped", kind{fifo: true}, func(w *world) string {
		fits := func(m *message) bool { return m.receives == 0 && m.fate == stored }
		return w.pick(func(m *message) bool {
			before := beforeInGroup(m)
			return before != nil && fits(m) && fits(before)
		}, func(m *message) {
			all, before := m.queue.messages, beforeInGroup(m)
			i, j := slices.Index(all, m), slices.Index(all, before)
			all[i], all[j] = all[j], all[i]
			m.position, before.position = before.position, m.position
		})
	}, 60},
	{"successor is delivered past a hidden head", kind{fifo: true}, func(w *world) string {
		return w.pick(func(m *message) bool {
			before := beforeInGroup(m)
			now := w.server.spec.now
			return m.fate == stored && m.hiddenUntil() <= now && before != nil && before.hiddenUntil() > now+2000
		}, func(m *message) { w.server.first = m })
	}, 60},
	{"group is never unlocked", kind{fifo: true}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.fate == stored && m.hiddenUntil() <= w.server.spec.now && m.queue.messages[0] == m
		}, func(m *message) { w.server.locked = m.content.MessageGroupID })
	}, 60},
	{"deduplication IDs are lost in a restart", kind{fifo: true}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.fate == stored && m.receives == 0 && m.queue.fifo.sends[dedupKey{id: m.dedupID}] == m
		},
			func(m *message) {
				m.queue.fifo.forget()
				w.run(&wire.SendMessageRequest{QueueRef: Ref(m.queue.name), NewMessage: *m.content})
			})
	}, 60},
	{"batch skips deduplication", kind{fifo: true}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.queue.fifo.sends[dedupKey{id: m.dedupID}] == m },
			func(m *message) {
				w.server.skipsBatchDedup = true
				m.queue.fifo.forget()
				w.run(&wire.SendMessageBatchRequest{QueueRef: Ref(m.queue.name),
					Entries: []wire.SendMessageBatchEntry{{ID: "a", NewMessage: *m.content}}})
			})
	}, 60},
	{"moved message is duplicated", kind{redrive: true}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.source != "" }, func(m *message) {
			again := *m
			m.queue.messages = append(m.queue.messages, &again)
		})
	}, 60},
	{"moved message is lost", kind{redrive: true}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.source != "" },
			func(m *message) { w.server.spec.remove(m, expired) })
	}, 40},
	{"moved message is visible in both queues", kind{redrive: true}, func(w *world) string {
		return w.pick(func(m *message) bool { return m.fate == stored && m.source != "" && w.home() != nil }, func(m *message) {
			again := *m
			again.queue, again.source, again.deliverFirst, again.visibleAt = w.home(), "", true, 0
			w.home().messages = append([]*message{&again}, w.home().messages...)
		})
	}, 60},
	{"message moves before the limit", kind{redrive: true}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.fate == stored && m.queue == w.home() && m.receives < 2 && m.hiddenUntil() <= w.server.spec.now &&
				w.server.spec.deadLetters(m.queue) != ""
		}, w.server.spec.moveDead)
	}, 60},
	{"message is delivered beyond the limit", kind{redrive: true}, func(w *world) string {
		return w.pick(func(m *message) bool {
			return m.queue == w.home() && m.fate == stored && w.server.spec.isDead(m) && m.visibleAt <= w.server.spec.now
		},
			func(m *message) { m.deliverFirst = true })
	}, 0},
	{"attribute change is lost", kind{}, func(w *world) string {
		for _, q := range w.server.spec.queues {
			if q.number(wire.AttrVisibilityTimeout) == 5 {
				q.attributes = q.attributes.With(wire.AttrVisibilityTimeout, "6")
				return q.name
			}
		}
		return ""
	}, 60},
}

// pick corrupts the oldest matching message and returns the name of its queue, or "" if no message matches.
func (w *world) pick(fits func(*message) bool, harm func(*message)) string {
	var best *message
	for _, m := range w.server.spec.ids {
		if fits(m) && (best == nil || m.sentAt < best.sentAt || (m.sentAt == best.sentAt && m.id < best.id)) {
			best = m
		}
	}
	if best == nil {
		return ""
	}
	harm(best)
	return best.queue.name
}

// beforeInGroup returns a message's predecessor in its group, or nil.
func beforeInGroup(m *message) (before *message) {
	for _, other := range m.queue.messages {
		if other == m {
			return before
		}
		if other.content.MessageGroupID == m.content.MessageGroupID {
			before = other
		}
	}
	return nil
}

// home returns the queue with the redrive policy, or nil if it does not exist.
func (w *world) home() *queueState { return w.server.spec.queue(w.kind.queues()[0]) }

func resurrect(m *message) {
	m.fate, m.visibleAt = stored, 0
	m.queue.messages = append([]*message{m}, m.queue.messages...)
}
