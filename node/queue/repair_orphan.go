package queue

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Orphan is a readable message that a repair or an export has found outside the queues that it keeps.
type Orphan struct {
	queue  string
	at     keys.Position // when it entered the queue, and its ordinal or noOrdinal
	record message
}

const noOrdinal = math.MaxUint64

// Message returns the orphan as a message that was never received.
func (s *Orphan) Message() *BackupMessage { return s.record.toBackup(s.queue, 0, 0, s.record.enqueued) }

func newOrphan(queueName string, ordinal uint64, r *message) Orphan {
	return Orphan{queueName, keys.At(uint64(r.enqueued), ordinal), *r}
}

// orphanedTransfer assigns an outbox entry to the queue that it left, or to its target if it left none. ok is false for a filler.
func (m *Machine) orphanedTransfer(to uint32, number uint64) (s Orphan, ok bool) {
	var o outboxEntry
	if !m.get(keys.ForOutboxEntry(nil, to, number), &o) || !m.loadRecord(&o, to, number) || o.Target == "" {
		return s, false
	}
	if o.Reason == DeadLetter || o.Reason == Redrive {
		return newOrphan(o.Source, o.ordinal, &o.record), true
	}
	return newOrphan(o.Target, noOrdinal, new(o.messageFor(o.Target))), true
}

func (m *Machine) eachOrphanedTransfer(f func(Orphan)) {
	for _, b := range m.outboxes.boxes {
		for n := b.first; n < b.next; n++ {
			if s, ok := m.orphanedTransfer(b.to, n); ok {
				f(s)
			}
		}
	}
}

// arrivalName stands in for the name of a migrating queue, which only its final chunk states.
func arrivalName(shard uint32, migration uint64, isFIFO bool) string {
	name := fmt.Sprintf("recovered-split-%d-%d", shard, migration)
	if isFIFO {
		name += ".fifo"
	}
	return name
}

// Definition returns a queue's attributes and tags. If no shard has the queue, the attributes keep messages for as long as possible.
func Definition(shards []*Machine, name string) BackupQueue {
	if m, q := holder(shards, name); q != nil {
		return m.backupQueue(&q.catalog)
	}
	attributes := defaultAttributes[wire.IsFIFO(name)]
	changes := wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: fmt.Sprint(wire.MaxRetentionSeconds)}}
	if wire.IsFIFO(name) {
		changes = changes.With(wire.AttrFIFOQueue, "true")
	}
	return BackupQueue{Name: name, Attributes: wire.MergeAttributes(attributes, changes)}
}

// holder finds a queue or topic by its key. During a split two shards can have a queue, and the later one counts.
func holder(shards []*Machine, key string) (*Machine, *queue) {
	for _, m := range slices.Backward(shards) {
		if q, ok := m.find(wire.ResourceOf(key)); ok {
			return m, q
		}
	}
	return nil, nil
}

// digest identifies a message without holding its body.
type digest [16]byte

func digestOf(parts ...any) digest {
	h := sha256.New()
	fmt.Fprintln(h, parts...)
	return digest(h.Sum(nil))
}

// extractor finds the messages that logged commands carry, without executing the commands. It omits retries.
type extractor struct {
	now     wire.Time
	format  codec.Format
	seed    [32]byte
	command int
	// Before format 6, random yields the original IDs unless an earlier command of the entry was rejected or drew other numbers.
	random *rand.ChaCha8
	seen   map[digest]wire.Time
	wants  func(queueName string) bool // nil for all queues
	found  []Orphan
}

func (x *extractor) beginEntry(at Stamp) {
	x.now = at.Time
	x.format = codec.Format(at.Format)
	x.seed = at.key()
	x.random = rand.NewChaCha8(at.key())
}

func (x *extractor) newID(key idKey) messageID {
	return drawID(x.random, &x.seed, x.format, x.command, key)
}

// extract returns the messages in the next command of the entry, whose number counts from 1. m supplies delays and subscriptions.
func (x *extractor) extract(m *Machine, number int, cmd wire.Request) []Orphan {
	x.command = number
	x.found = nil
	switch c := cmd.(type) {
	case *wire.SendMessageRequest:
		x.send(m, c.Name, &c.Caller, &c.NewMessage, keyOfEntry(0))
	case *wire.SendMessageBatchRequest:
		for i := range c.Entries {
			if e := &c.Entries[i]; e.Err == nil {
				x.send(m, c.Name, &c.Caller, &e.NewMessage, keyOfEntry(i))
			}
		}
	case *wire.PublishRequest:
		for i := range c.Entries {
			x.publish(m, c, &c.Entries[i], keyOfEntry(i))
		}
	case *wire.UndeleteRequest:
		x.undelete(m, c)
	case *AcceptCommand:
		for i := range c.Transfers {
			x.accept(&c.Transfers[i], c.First+uint64(i), keyOfTransfer(i))
		}
	case *IngestCommand:
		for _, k := range c.Keys {
			if r := new(message); k.Key != "" && k.Key[0] == keys.Message && codec.Read([]byte(k.Value), r) == nil {
				name := cmp.Or(c.QueueName(), arrivalName(m.config.Shard, c.Number, r.dedup != ""))
				x.add(newOrphan(name, keys.LastNumber([]byte(k.Key)), r))
			}
		}
	}
	return x.found
}

// add adds a message, unless its queue has recently got the same body under the same retry key.
func (x *extractor) add(s Orphan, retryKey ...any) {
	if x.wants != nil && !x.wants(s.queue) {
		return
	}

	if len(retryKey) > 0 {
		key := digestOf(s.queue, retryKey, s.record.body)
		if first, ok := x.seen[key]; ok && max(x.now-first, first-x.now) < dedupInterval {
			return
		}
		if x.seen == nil {
			x.seen = map[digest]wire.Time{}
		}
		x.seen[key] = x.now
	}

	x.found = append(x.found, s)
}

func (x *extractor) newMessage(o *wire.NewMessage, isFIFO bool, key idKey) *message {
	r := &message{
		header: header{group: o.MessageGroupID, enqueued: x.now, sent: x.now, due: x.now}, id: x.newID(key),
		attributes: o.MessageAttributes, system: o.MessageSystemAttributes, body: o.MessageBody,
	}
	if isFIFO {
		r.dedup, _ = wire.DeduplicationID(o, true) // cannot fail with content-based deduplication allowed
	}
	return r
}

func (x *extractor) send(m *Machine, name string, by *wire.Caller, o *wire.NewMessage, key idKey) {
	r := x.newMessage(o, wire.IsFIFO(name), key)
	r.sender = senderOf(by)
	if wire.IsFIFO(name) {
		x.add(newOrphan(name, noOrdinal, r), r.group, r.dedup)
		return
	}

	delay := o.DelaySeconds.Or(0)
	if q, ok := m.names.Get(name); ok {
		delay = o.DelaySeconds.Or(q.delay)
	}
	r.due += wire.Time(delay) * second
	x.add(newOrphan(name, noOrdinal, r))
}

// undelete adds the named messages that m still keeps. No backup has those, so the command is all that shows that they are needed.
func (x *extractor) undelete(m *Machine, req *wire.UndeleteRequest) {
	q, exists := m.names.Get(req.Name)
	if !exists {
		return
	}
	for _, ref := range req.Messages {
		if k, _, found := m.findKept(q, ref); found {
			x.add(newOrphan(q.name, k.ordinal, &k.message))
		}
	}
}

// publish adds a copy for each subscription that is known to accept the message.
func (x *extractor) publish(m *Machine, req *wire.PublishRequest, e *wire.PublishEntry, key idKey) {
	t, ok := m.topics.Get(req.Name)
	if !ok {
		return
	}

	r := x.newMessage(&e.NewMessage, t.isFIFO, key)
	isJudged := t.filterDigest(x.format) == req.Filters
	filters := uint32(0)
	n := wire.Notification{TopicARN: cmp.Or(req.TopicARN, m.topicARN(t)), Published: x.now, MessageID: r.id.String()}
	if version, _ := t.attributes.Get(wire.AttrSignatureVersion); !t.isFIFO {
		n.SignatureVersion = cmp.Or(version, "1")
	}

	for _, s := range t.subscriptions {
		if s.filter.Policy != "" {
			index := filters
			filters++
			if !isJudged || slices.Contains(e.Excluded, index) {
				continue
			}
		}

		v := Transfer{Source: req.Name, record: *r}
		n.SubscriptionID = s.id
		if !s.raw {
			v.notification = n.Encode()
		}
		if !s.dropsForAttributes(e, x.format) {
			x.add(newOrphan(s.queue, noOrdinal, new(v.messageFor(s.queue))), r.id)
		}
	}
}

func (x *extractor) accept(v *Transfer, number uint64, key idKey) {
	if v.Target == "" || v.IsRefused() {
		return
	}

	r := v.messageFor(v.Target)
	retryKey := []any{v.record.id, number}
	if v.isScheduled() && r.due <= x.now {
		r.endLongDelay(r.due)
	}
	r.enqueued = x.now

	switch v.Reason {
	case TopicCopy:
		r.id = x.newID(key)
		r.sent = x.now
		retryKey = retryKey[:1] // the same key as in publish
	case Redrive:
		r.id = x.newID(key)
		r.sent = x.now
		r.firstSent = 0
		r.source = ""
	case DeadLetter:
		r.source = v.Source
		if wire.IsFIFO(v.Target) {
			r.firstSent = cmp.Or(r.firstSent, r.sent)
			r.sent = x.now
		}
	}

	x.add(newOrphan(v.Target, noOrdinal, &r), retryKey...)
}
