package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
	"sqsd/wire/units"
)

// Statistics holds the cumulative counters of a queue since its creation.
type Statistics struct {
	// Sent, Received and Deleted count messages, like the corresponding SQS metrics.
	Sent, Received, Deleted uint64
	// SentBytes is the size of the messages that were sent, with their attributes.
	SentBytes uint64
	// Duplicates counts the sends that a FIFO queue deduplicated.
	Duplicates uint64
	// Expired counts messages that reached the end of their retention.
	Expired uint64
	// DeadLettered counts messages that the redrive policy moved to the dead-letter queue, and Moved those that move
	// tasks moved to other queues.
	DeadLettered, Moved uint64
}

func (s *Statistics) all() [8]*uint64 {
	return [...]*uint64{&s.Sent, &s.Received, &s.Deleted, &s.SentBytes, &s.Duplicates, &s.Expired, &s.DeadLettered, &s.Moved}
}

func (s *Statistics) code(c *codec.Coder) {
	for _, n := range s.all() {
		c.Uint(n)
	}
}

func (s *Statistics) add(other *Statistics) {
	for i, n := range other.all() {
		*s.all()[i] += *n
	}
}

func (s *Statistics) subtract(other *Statistics) {
	for i, n := range other.all() {
		*s.all()[i] -= *n
	}
}

// Status is the current size and the cumulative counters of a queue.
type Status struct {
	Name string // empty for the sum over all queues
	// Visible counts messages that are neither in flight nor delayed.
	Visible, InFlight, Delayed int
	// Bytes estimates the size of the messages, and SizeLimit is the result of [wire.SizeLimitOf].
	Bytes     uint64
	SizeLimit string
	// Retention, DeadLetterQueue and Policy are the queue's retention period, dead-letter queue and access policy. They are zero in a sum.
	Retention               wire.Time
	DeadLetterQueue, Policy string
	// EmptyReceives counts the receives that returned no message. They are not logged, so a replica counts only those that
	// it served as leader.
	EmptyReceives uint64
	// Next is the position of the next message; 0 in a sum.
	Next uint64
	// MaximumSize is the MaximumMessageSize. It is 0 in a sum.
	MaximumSize int
	// PauseEnd is when the queue's pause ends: 0 if it is not paused, and [wire.Forever] if it waits to be resumed. Backoff is the retry
	// backoff in effect.
	PauseEnd wire.Time
	Backoff  units.Backoff
	Statistics
	// Kept and KeptBytes measure the deleted messages that can be restored. Bytes does not include them.
	Kept, KeptBytes uint64 `json:",omitzero"`
	// KeptEvicted counts those that gave way before the end of their period, the latest at KeptEvictedAt. Both are 0 in a sum.
	KeptEvicted   uint64    `json:",omitzero"`
	KeptEvictedAt wire.Time `json:",omitzero"`
	// InBackoff is the part of InFlight that waits for a retry.
	InBackoff int `json:",omitzero"`
	// Rate and MaxInFlight are the delivery limits in effect, or zero.
	Rate        units.Rate `json:",omitzero"`
	MaxInFlight int        `json:",omitzero"`
	// Throttled is set while the rate allows no delivery.
	Throttled bool `json:",omitzero"`
	// ThrottledPoll is set if the latest receive was a short poll that the rate left empty. Only the leader sees every receive.
	ThrottledPoll bool `json:",omitzero"`
	// AtQuota is set while InFlight has reached [Limits.MaxInFlight].
	AtQuota bool `json:",omitzero"`
	// ReadyGroups counts the groups of a FIFO queue that have a receivable message.
	ReadyGroups int `json:",omitzero"`
	// GroupsBlocked is set if a FIFO queue has visible messages, but each waits for an earlier one of its group.
	GroupsBlocked bool `json:",omitzero"`
	// WaitingTenantHolds is set while others keep passing a tenant because of the messages that it holds. It is their number.
	WaitingTenantHolds int `json:",omitzero"`
	// MaxReceives is the maxReceiveCount of the redrive policy, or 0.
	MaxReceives int `json:",omitzero"`
	// UnknownTag is the first tag for which [wire.IsUnknownTag] holds.
	UnknownTag string `json:",omitzero"`
	// Settings lists the settings that have a tag or a value; use [Status.Setting]. It is a pointer, so that Status stays comparable.
	Settings *[]SettingStatus `json:",omitzero"`
}

// CountEmptyReceive counts a receive that returned no message.
func (m *Machine) CountEmptyReceive(queueName string) {
	if q, ok := m.names.Get(queueName); ok {
		q.emptyReceives++
		m.emptyReceives++
	}
}

// Statuses calls f with every queue whose name sorts after the given one, in name order, until f returns false.
func (m *Machine) Statuses(after string, f func(Status) (more bool)) {
	m.names.Ascend(after, func(name string, q *queue) bool {
		return name == after || f(m.statusOf(q))
	})
}

// StatusOf returns the status of one queue, if the shard has it.
func (m *Machine) StatusOf(queueName string) (_ Status, found bool) {
	q, found := m.names.Get(queueName)
	if !found {
		return Status{}, false
	}
	return m.statusOf(q), true
}

func (m *Machine) statusOf(q *queue) Status {
	s := q.status()
	s.Next = q.next
	s.MaximumSize = q.maximumSize
	s.AtQuota = s.InFlight >= m.limits.MaxInFlight
	if q.isFIFO {
		s.ReadyGroups = int(q.readyGroups())
	}
	return s
}

// Total returns the sum over all queues, and their number. The cumulative counters include deleted queues. Its cost does not depend on the
// number of queues.
func (m *Machine) Total() (sum Status, queues int) {
	for _, q := range m.changes.queues { // not flushed yet
		m.retally(q)
	}

	t := &m.indexes.sum
	sum = Status{
		Visible: int(t.visible), InFlight: int(t.inFlight), InBackoff: int(t.inBackoff), Delayed: int(t.delayed), Bytes: t.bytes,
		Kept: t.kept, KeptBytes: t.keptBytes, EmptyReceives: m.emptyReceives, Statistics: m.past,
	}
	sum.add(&t.Statistics)
	return sum, m.names.Len()
}

func (q *queue) status() Status {
	policy, _ := q.attributes.Get(wire.AttrPolicy)
	s := Status{
		Name: q.name, Visible: int(q.visible), InFlight: q.inFlight.len(), InBackoff: q.inFlight.inBackoff.Len(), Delayed: int(q.delayed.Len()),
		Bytes: q.bytes(), Retention: q.retention, DeadLetterQueue: q.redrive.target, MaxReceives: int(q.redrive.maxReceives), Policy: policy,
		PauseEnd: q.pauseEnd, Backoff: q.backoff, Rate: q.rate, MaxInFlight: q.maxHeld, Throttled: q.isThrottled(),
		ThrottledPoll: q.throttledPoll, GroupsBlocked: q.visible > 0 && q.ready == 0, EmptyReceives: q.emptyReceives, Statistics: q.Statistics,
	}

	s.Kept, s.KeptBytes = q.kept.total()
	s.KeptEvicted, s.KeptEvictedAt = q.kept.evicted, q.kept.evictedAt
	s.WaitingTenantHolds = q.waitingTenantHolds()
	s.Settings = q.settingStatuses()
	s.SizeLimit = q.sizeLimit()

	if i := slices.IndexFunc(q.tags, func(tag wire.Pair) bool { return wire.IsUnknownTag(tag.Name) }); i >= 0 {
		s.UnknownTag = q.tags[i].Name
	}
	return s
}

// Oldest returns the earliest start of a retention period in a queue, or 0 if it has only scheduled messages or none. Unlike
// [Machine.Statuses], it reads the store.
func (m *Machine) Oldest(queueName string) wire.Time {
	q, ok := m.names.Get(queueName)
	if !ok || q.entered() == 0 {
		return 0
	}

	first, ok := m.storedFrom(q, q.oldest.ordinal)
	if !ok {
		return 0
	}
	if q.ages.Len() > 0 {
		return min(first.sent, q.ages.At(0).sent)
	}
	return first.sent
}
