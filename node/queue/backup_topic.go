package queue

import (
	"cmp"
	"slices"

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
			t.Subscriptions = append(t.Subscriptions, BackupSubscription{t.Name, s.id, s.endpoint, s.Attributes})
		}
		f(&t)
	}
}

// pendingDelivery is a copy in transfer that a backup lists as a message of a queue.
type pendingDelivery struct {
	transferKey
	queue  string
	source string // the subscribed queue, if the message is its dead letter
}

// addDelivery assigns a copy that has not arrived to its queue or, if that will not accept it, to its dead-letter queue.
func (a *Backup) addDelivery(key transferKey, o *outboxEntry, outcome Outcome) {
	target, source := o.Target, o.record.source
	if outcome.IsRejected() || !a.mayExist(key.from, target) {
		target, source = o.deadLetterQueue, o.Target
	}
	if a.mayExist(key.from, target) {
		a.deliveries = append(a.deliveries, pendingDelivery{key, target, source})
	}
}

// mayExist reports whether a queue is in the backup, or may be in a shard that the backup lacks.
func (a *Backup) mayExist(m *Machine, queueName string) bool {
	mayHold := func(shard uint32) bool { return m.config.mayHold(shard, queueName) }
	if a.has(queueName) {
		return true
	}
	return queueName != "" && slices.ContainsFunc(a.missing, mayHold)
}

// pendingDeliveries calls f with the copies in publishing order. It must sort them, because a forwarded copy is in a different
// outbox than its successors.
func (a *Backup) pendingDeliveries(f func(*BackupMessage)) {
	slices.SortStableFunc(a.deliveries, func(a, b pendingDelivery) int { return cmp.Compare(a.serial, b.serial) })
	for _, d := range a.deliveries {
		if o, ok := d.from.outboxEntry(d.to, d.number); ok {
			o.record.source = d.source
			r := o.deliveredTo(d.queue)
			// Give each copy a distinct message ID.
			r.id = newUUID(deriveToken(&[32]byte{}, 0, d.serial)^lastNumber(r.id[:8]), lastNumber(r.id[:]))

			got := r.toBackup(d.queue, 0, 0, d.from.now)
			got.From = wire.Topic(o.Source).Key()
			f(got)
		}
	}
}
