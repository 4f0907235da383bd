package queue

import (
	"cmp"
	"slices"

	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// BackupTopic is a topic in a backup.
type BackupTopic struct {
	Name          string               `json:"name"`
	Attributes    wire.Pairs           `json:"attributes,omitempty"`
	Tags          wire.Pairs           `json:"tags,omitempty"`
	Subscriptions []BackupSubscription `json:"-"` // each is a record of its own, so that lines stay short
	// Published is the ordinal of a FIFO topic's latest message, which determines its sequence number.
	Published uint64 `json:"published,omitzero"`
}

// Sequence returns the command that makes the topic continue its sequence numbers, or nil if it has used none.
func (t *BackupTopic) Sequence() *RememberCommand {
	if t.Published == 0 {
		return nil
	}
	expired := rememberedSend{acceptedSend: acceptedSend{ordinal: t.Published}}
	return &RememberCommand{QueueName: wire.Topic(t.Name).Key(), sends: []rememberedSend{expired}}
}

// BackupSubscription is a subscription in a backup.
type BackupSubscription struct {
	Topic      string     `json:"topic"`
	ID         string     `json:"id"`
	Endpoint   string     `json:"endpoint"`
	Attributes wire.Pairs `json:"attributes,omitempty"`
	Principal  string     `json:"principal,omitempty"`
}

// BackupTopics calls f with every topic, in name order.
func (m *Machine) BackupTopics(f func(*BackupTopic)) {
	_, topics := m.storedCatalog()
	for _, stored := range topics {
		var c catalog
		m.check(m.coder.Read(stored.catalog, &c))
		t := BackupTopic{Name: wire.ResourceOf(c.name).Name, Attributes: c.attributes, Tags: c.tags}
		t.Published = m.topicToBackUp(&stored).next - 1
		for _, s := range m.storedSubscriptions(c.keyspace) {
			t.Subscriptions = append(t.Subscriptions, BackupSubscription{t.Name, s.id, s.endpoint, s.Attributes, s.principal})
		}
		f(&t)
	}
}

// pendingCopy is a copy in transfer that no queue has accepted.
type pendingCopy struct {
	transferKey
	outcome Outcome // zero if it has not arrived
}

// maxSummaryPolicies bounds the bytes of a shard's policies in its summary, which every node of a backup holds in memory.
const maxSummaryPolicies = 2 << 20

// Policies returns the value of [ShardSummary.Policies].
func (m *Machine) Policies() (all []string) {
	size := 0
	m.BackupQueues(func(q BackupQueue) {
		policy, _ := q.Attributes.Get(wire.AttrPolicy)
		size += len(policy)
		if size <= maxSummaryPolicies {
			all = append(all, policy)
		}
	})
	return all
}

// Enforce makes the backup treat a copy as refused if its queue's policy, as some summaries have it, does not allow its topic.
func (a *Backup) Enforce(shards []ShardSummary, authorize func(topic, queue, policy string) bool) {
	a.policies = shards
	a.authorize = authorize
}

// denies reports whether a queue is known to refuse a topic's copies. A queue that a split is moving has a policy in two shards.
func (a *Backup) denies(topic, queueName string) (isDenied bool) {
	for _, s := range a.policies {
		i, found := slices.BinarySearch(s.Queues, queueName)
		if !found {
			continue
		}
		if i >= len(s.Policies) || s.AwaitsImport || a.authorize(topic, queueName, s.Policies[i]) {
			return false
		}
		isDenied = true
	}
	return isDenied
}

// destination returns the queue that gets a copy, or "" if it is dropped. If the copy is a dead letter, source is its subscribed queue.
func (a *Backup) destination(d pendingCopy, o *outboxEntry) (queueName, source string) {
	accepts := func(name string) bool { return a.mayExist(d.from, name) && !a.denies(o.Source, name) }
	switch {
	case !d.outcome.IsRejected() && accepts(o.Target):
		return o.Target, o.record.source
	case accepts(o.fallback) && o.isDeadLetter():
		return o.fallback, ""
	case accepts(o.fallback):
		return o.fallback, o.Target
	case d.outcome.Cause() == Full && accepts(o.Target):
		return o.Target, o.record.source
	}
	return "", ""
}

// mayExist reports whether a queue is in the backup, or may be in a shard that the backup lacks.
func (a *Backup) mayExist(m *Machine, queueName string) bool {
	mayHold := func(shard uint32) bool { return m.config.mayHold(shard, queueName) }
	if a.has(queueName) {
		return true
	}
	return queueName != "" && slices.ContainsFunc(a.missing, mayHold)
}

// pendingCopies calls f with the copies in publishing order. It must sort them, because a forwarded copy is in a different
// outbox than its successors.
func (a *Backup) pendingCopies(f func(*BackupMessage)) {
	slices.SortStableFunc(a.copies, func(a, b pendingCopy) int { return cmp.Compare(a.serial, b.serial) })
	for _, d := range a.copies {
		o, ok := d.from.outboxEntry(d.to, d.number)
		if !ok {
			continue
		}
		target, source := a.destination(d, &o)
		if target == "" {
			continue
		}

		o.record.source = source
		r := o.messageFor(target)
		r.header = header{group: r.group, sent: d.from.now, due: d.from.now} // its retention period begins on arrival: see acceptCopy
		// Give each copy a distinct message ID.
		r.id = newUUID(deriveToken(&[32]byte{}, 0, d.serial)^keys.LastNumber(r.id[:8]), keys.LastNumber(r.id[:]))

		got := r.toBackup(target, 0, 0, d.from.now)
		got.From = wire.Topic(o.Source).Key()
		f(got)
	}
}
