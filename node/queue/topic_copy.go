package queue

import (
	"iter"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A copy goes from a topic to a subscribed queue as a transfer (transfer.go), so it arrives exactly once and in order.
//
// Every copy goes to its queue's entry shard (transfer_reroute.go), even if that is the topic's own. A shortcut would let a message
// overtake earlier ones during a split. A copy names everything that it needs, so it outlives its topic and its subscription.

// copyFields is the part of a [Transfer] that only a copy has.
type copyFields struct {
	// fallback gets the copy if its target refuses it. It is the subscription's dead-letter queue, if any. For a dead letter it is empty,
	// unless only a size limit has refused the copy: then it is the subscribed queue.
	fallback     string
	notification string // see wire.Notification; empty if the subscription has RawMessageDelivery
	// recordAhead lets an outbox store a message once for all recipients. If it is nonzero, the entry that many positions ahead holds the
	// record. Entries are settled in order, so the holder is deleted last. For example, three adjacent copies have 2, 1 and 0.
	recordAhead uint32
	refusal     Cause // the decision of the target shard's leader: NoCause, Denied or Full
}

func (d *copyFields) code(c *codec.Coder) {
	c.String(&d.fallback)
	c.String(&d.notification)
	c.Uint32(&d.recordAhead)
	d.refusal.code(c, Full)
}

// Backlog is the pending copies to one shard, numbered in [First, Next).
type Backlog struct {
	Shard       uint32
	First, Next uint64
}

// End returns the position that covers the whole backlog.
func (b Backlog) End() OutboxPosition { return OutboxPosition{b.Shard | copyLane, b.Next} }

// Backlogs yields the outboxes that hold copies, by shard.
func (m *Machine) Backlogs() iter.Seq[Backlog] {
	return func(yield func(Backlog) bool) {
		for _, b := range m.outboxes.boxes {
			if !b.hasCopies() || b.isHolding() {
				continue
			}
			if end := b.next + m.held(b.to); b.first < end && !yield(Backlog{TargetShard(b.to), b.first, end}) {
				return
			}
		}
	}
}

func (c *Config) firstShard(queueName string) uint32 {
	if c.ShardOf == nil {
		return c.Shard
	}
	return c.ShardOf(queueName)
}

// mayHold reports whether a queue starts on the given shard or can reach it through splits.
func (c *Config) mayHold(shard uint32, queueName string) bool {
	at := c.firstShard(queueName)
	for at < shard && c.NextShard != nil {
		at = c.NextShard(queueName, at)
	}
	return at == shard
}

// loadRecord completes an outbox entry that shares its record. If corruption has destroyed the record, the entry becomes a filler and the
// result is false.
func (m *Machine) loadRecord(o *outboxEntry, to uint32, number uint64) bool {
	if o.recordAhead == 0 {
		return true
	}

	var holder outboxEntry
	if !m.get(keys.ForOutboxEntry(m.key[:0], to, number+uint64(o.recordAhead)), &holder) || holder.record.id != o.record.id {
		*o = *fillerTransfer()
		return false
	}
	o.record = holder.record
	o.recordAhead = 0
	return true
}

// addCopies fills a command with the oldest entries of an outbox. Each gets its own record, so maxBytes bounds the target's work.
func (m *Machine) addCopies(cmd *AcceptCommand, box outbox, maxBytes int) {
	for n, size := box.first, 0; n < box.next && len(cmd.Transfers) < maxTransfers; n++ {
		o, ok := m.outboxEntry(box.to, n)
		size += o.Size()
		if isFull := n > box.first && size > maxBytes; !ok || isFull {
			return
		}
		cmd.Transfers = append(cmd.Transfers, o.Transfer)
	}
}

// Bytes estimates the size of the command's transfers.
func (c *AcceptCommand) Bytes() (bytes int) {
	for i := range c.Transfers {
		bytes += c.Transfers[i].Size() + copyBytes
	}
	return bytes
}

// Judge authorizes each copy on the target shard's leader. The decision depends on that node's settings, so the
// command carries it to the replicas.
func (c *AcceptCommand) Judge(allows func(topic, queue string) bool) {
	for i := range c.Transfers {
		if t := &c.Transfers[i]; t.Reason == TopicCopy {
			t.refusal = NoCause
			if !allows(t.Source, t.Target) {
				t.refusal = Denied
			}
		}
	}
}

// IsRefused reports whether a transfer is a copy that the target shard's leader has denied.
func (v *Transfer) IsRefused() bool { return v.refusal != NoCause }

// Drops reports whether a transfer is a copy that is lost if it is rejected.
func (v *Transfer) Drops() bool { return v.Reason == TopicCopy && v.fallback == "" }

// isDeadLetter reports whether a copy is addressed to its subscription's dead-letter queue.
func (v *Transfer) isDeadLetter() bool { return v.record.source != "" }

// messageFor returns the message that a queue gets.
func (v *Transfer) messageFor(queueName string) message {
	r := v.record
	if v.notification != "" {
		r.system = wire.WithNotification(r.system, v.notification)
	}
	if wire.IsFIFO(v.Source) && !wire.IsFIFO(queueName) {
		r.group, r.dedup = "", ""
	}
	return r
}

// acceptCopy stores a copy as a new message. A FIFO queue does not deduplicate it again: after an outage, messages that were
// published far apart arrive together.
func (m *Machine) acceptCopy(q *queue, v *Transfer, timing Timing, key idKey) Outcome {
	if why := m.refusalOf(q, v); why != NoCause {
		return m.refuse(why)
	}

	r := v.messageFor(q.name)
	size := wire.MessageSize(&wire.NewMessage{MessageBody: r.body, MessageAttributes: r.attributes})
	r.id = m.newMessageID(key)
	r.header = header{group: strings.Clone(r.group), sent: m.now, due: m.now}
	if !q.isFIFO {
		r.due += wire.Time(q.delay) * second
	}

	q.Sent++
	q.SentBytes += uint64(size)

	ordinal := q.next
	m.insert(q, &r, nil)
	m.countLate(q, timing.published(v, m.now), uint64(size))
	m.emitPublished(q, ordinal, v)
	m.touch(q)
	return Accepted
}

// settleCopy handles the outcome of a copy that was removed from its outbox. The copy is complete, dropped, forwarded to the
// queue's next shard, or redirected to its fallback.
func (m *Machine) settleCopy(o *outboxEntry, to uint32, number uint64, outcome Outcome) {
	t, _ := m.topics.Get(o.Source)
	if outcome != Forwarded {
		m.countCopy(t, &o.Transfer, outcome.Cause())
	}

	switch {
	case outcome == Accepted:
		m.countFanOut(t, FanOut{Delivered: 1})
	case outcome.IsRejected() && o.fallback == "", !m.loadRecord(o, to, number):
		m.countFanOut(t, FanOut{Dropped: 1})
	case outcome == Forwarded:
		m.probe(ProbeCopyForwarded)
		m.passOn(o, m.config.NextShard(o.Target, TargetShard(to))|copyLane)
	default:
		m.redirect(t, &o.Transfer, outcome.Cause())
		m.addTransfer(o, m.originalRoute(&o.Transfer, m.entryShard(o.Target)|copyLane))
	}
}

// redirect addresses a refused copy to its fallback. The topic is nil if it has been deleted.
func (m *Machine) redirect(t *queue, v *Transfer, why Cause) {
	refusedBy := v.Target
	v.Target = v.fallback
	v.fallback = ""
	if v.isDeadLetter() {
		m.probe(ProbeOverflowReturned)
		v.record.source = ""
		return
	}

	m.probe(ProbeCopyDeadLettered)
	m.countFanOut(t, FanOut{DeadLettered: 1})
	if m.format >= codec.FormatRefusals {
		v.record.source = refusedBy // where a redrive moves it
	}
	if why == Full && m.format >= codec.FormatKeptOverflow {
		v.fallback = refusedBy
	}
}
