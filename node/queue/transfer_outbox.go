package queue

import (
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// outboxes holds the messages in transfer to other shards.
type outboxes struct {
	transfers uint64   // total number of transfers started, and so the next serial number
	boxes     []outbox // sorted by route
	fanOut    FanOut
	droppedAt wire.Time // when fanOut.Dropped last grew; 0 before format 5
	settled   uint32    // the splits up to this shard count are complete; see transfer_reroute.go
}

// outbox has the unsettled transfers to one shard. Their numbers are in [first, next).
type outbox struct {
	to          uint32 // the target, as a Route
	first, next uint64
	detour      detour
}

func (b outbox) len() uint64 { return b.next - b.first }

// Code implements codec.Record.
func (p *outboxes) Code(c *codec.Coder) {
	layout := p.layout()
	c.FormatUpTo((*byte)(&layout), byte(codec.FormatDirectTransfers))
	if layout >= codec.FormatTopics {
		p.fanOut.code(c)
	}
	if layout >= codec.FormatDropTime {
		c.Time(&p.droppedAt)
	}
	if layout >= codec.FormatDirectTransfers {
		c.Uint32(&p.settled)
	}
	if layout != p.layout() {
		c.Fail(codec.ErrNumber)
	}

	c.Uint(&p.transfers)
	codec.List(c, &p.boxes, 3, math.MaxInt, func(c *codec.Coder, b *outbox) {
		c.Uint32(&b.to)
		c.Uint(&b.first)
		c.Uint(&b.next)
		if layout >= codec.FormatDirectTransfers {
			b.detour.code(c)
		}
	})
}

// layout returns the oldest format that can encode the record.
func (p *outboxes) layout() codec.Format {
	switch {
	case p.settled != 0:
		return codec.FormatDirectTransfers
	case p.droppedAt != 0:
		return codec.FormatDropTime
	case p.fanOut != FanOut{}:
		return codec.FormatTopics
	}
	return codec.OldestFormat
}

// pending is the number of unsettled transfers between queues.
func (p *outboxes) pending() (n uint64) {
	for _, b := range p.boxes {
		if !b.hasCopies() {
			n += b.next - b.first
		}
	}
	return n
}

func compareOutbox(b outbox, to uint32) int { return int(int64(b.to) - int64(to)) }

// outboxEntry is a transfer, together with what is needed to return the message if the target shard rejects it.
type outboxEntry struct {
	serial       uint64 // outboxes.transfers when the transfer started
	origin       ID     // the source queue
	ordinal      uint64
	deliverFirst bool   // see state.deliverFirst
	isNew        bool   // its standard queue has never delivered it; false before codec.FormatReturnAsNew
	task         uint64 // number of the move task; 0 if there is none
	Transfer
}

// Code implements codec.Record.
func (o *outboxEntry) Code(c *codec.Coder) {
	if isNew := c.Extension(codec.FormatReturnAsNew, o.isNew); c.Reading() {
		o.isNew = isNew
	}
	c.Uint(&o.serial)
	c.Uint((*uint64)(&o.origin))
	c.Uint(&o.ordinal)
	c.Bool(&o.deliverFirst)
	c.Uint(&o.task)
	o.Transfer.code(c)
}

// startTransfer appends a detached message to the outbox for the target's shard. In a FIFO queue the message blocks its group until the
// transfer is settled. From format 2, the move task that sent it may still send the group's next message.
func (m *Machine) startTransfer(q *queue, g *group, s *state, o outboxEntry) {
	m.probe(ProbeTransferStarted)

	o.serial = m.outboxes.transfers
	o.origin = q.id
	o.ordinal = s.ordinal
	o.Source = q.name
	o.first = s.first
	o.receives = s.receives
	o.isNew = s.token == 0 && !q.isFIFO && m.format >= codec.FormatReturnAsNew

	m.erase(q, s, o.record.size())
	switch {
	case !q.isFIFO:
	case o.task != 0 && m.format >= codec.FormatTaskGroupTransfers:
		g.inTransfer++
	default:
		g.block(s.ordinal)
	}

	to := m.originalRoute(&o.Transfer, m.shardFor(o.Target))
	m.replay.noteMove(m, &o.Transfer, to)
	m.addTransfer(&o, to)
	m.outboxes.transfers++
	if o.Reason == DeadLetter {
		m.departure = m.endOf(to)
	}
}

// Settled reports whether all transfers before an outbox position are settled, so that each message has arrived or returned.
func (m *Machine) Settled(d OutboxPosition) bool {
	return m.outboxTo(d.To).first >= d.Next
}

// outboxTo returns a copy of the outbox to a shard.
func (m *Machine) outboxTo(to uint32) outbox {
	if i, found := slices.BinarySearchFunc(m.outboxes.boxes, to, compareOutbox); found {
		return m.outboxes.boxes[i]
	}
	return outbox{to: to}
}

// outbox returns the outbox for a target, creating it if necessary. Creating an outbox invalidates earlier results.
func (m *Machine) outbox(to uint32) *outbox {
	i, found := slices.BinarySearchFunc(m.outboxes.boxes, to, compareOutbox)
	if !found {
		m.outboxes.boxes = slices.Insert(m.outboxes.boxes, i, outbox{to: to})
	}
	return &m.outboxes.boxes[i]
}

// Transfers counts the unsettled transfers to all shards, including copies from topics.
func (m *Machine) Transfers() (n int) {
	for _, b := range m.outboxes.boxes {
		n += int(b.next - b.first)
	}
	return n
}

// TransferTargets returns the outboxes with unsettled transfers, in ascending order; see [TargetShard].
func (m *Machine) TransferTargets() (shards []uint32) {
	for _, b := range m.outboxes.boxes {
		if b.first < b.next && !b.isHolding() && !m.isCuttingOver(TargetShard(b.to)) {
			shards = append(shards, b.to)
		}
	}
	return shards
}

// NextTransfers returns a command with the oldest unsettled transfers to a shard, or nil if there are none. The command has at least one
// message, and otherwise at most maxBytes. The caller must retry it until it gets a response, and settle that response before it asks
// for more.
func (m *Machine) NextTransfers(to uint32, maxBytes int) *AcceptCommand {
	box := m.outboxTo(to)
	if m.err != nil || box.first == box.next {
		return nil
	}

	cmd := &AcceptCommand{From: m.config.Shard, To: to, Barrier: m.barrier, First: m.recovery.base() + box.first}
	if box.hasCopies() {
		cmd.From |= copyLane
		m.addCopies(cmd, box, maxBytes)
	} else {
		m.addMoves(cmd, box, maxBytes)
	}

	if m.err != nil {
		return nil
	}
	return cmd
}

// addMoves fills a command with the oldest entries of an outbox between queues.
func (m *Machine) addMoves(cmd *AcceptCommand, box outbox, maxBytes int) {
	size := 0
	m.each(keys.ForOutboxEntry(nil, box.to, box.first), keys.ForOutboxEntry(nil, box.to, box.next), func(_, value []byte) (bool, error) {
		size += len(value)
		if isFull := len(cmd.Transfers) > 0 && size > maxBytes; isFull || len(cmd.Transfers) == maxTransfers {
			return false, nil
		}

		var o outboxEntry
		err := m.coder.Read(string(value), &o)
		if m.isWithdrawn(&o) {
			m.probe(ProbeWithdrawn)
			o.Target = "" // no queue has this name, so the target shard rejects the transfer
		}
		m.deferral.restart(&o.record.header)
		cmd.Transfers = append(cmd.Transfers, o.Transfer)
		return true, err
	})
}

// isWithdrawn reports whether a transfer must return to its source because an earlier transfer of the same move task was rejected. The
// target queue may have been created since, and would otherwise get the messages out of order.
func (m *Machine) isWithdrawn(o *outboxEntry) bool {
	q := m.queues[o.origin]
	if q == nil || o.task == 0 {
		return false
	}
	t := q.activeTask()
	return t != nil && t.number == o.task && t.failure == failedNoDestination
}

// settle removes transfers from an outbox and applies the outcomes that the target shard reported. It is idempotent.
func (m *Machine) settle(cmd *SettleCommand) Result {
	if len(cmd.Outcomes) == 0 || epochOf(cmd.First) < m.recovery.epoch {
		return done()
	}

	box := m.outbox(cmd.To)
	first := cmd.First - m.recovery.base()
	if first > box.first || first+uint64(len(cmd.Outcomes)) > box.next {
		m.failInvariant("cannot settle transfers to shard %d from number %d with %d outcomes: the outbox holds [%d, %d)", cmd.To, first,
			len(cmd.Outcomes), box.first, box.next)
		return stopped()
	}

	for i, outcome := range cmd.Outcomes {
		if first+uint64(i) < box.first {
			m.probe(ProbeDuplicateSettle)
			continue
		}

		o, ok := m.oldestEntry(cmd.To)
		if !ok {
			return stopped()
		}
		m.removeOldest(cmd.To)
		if m.replay != nil && outcome == Forwarded && o.Target == "" { // a filler has no next shard
			continue
		}

		if box.hasCopies() {
			m.settleCopy(&o, cmd.To, box.first-1, outcome)
			box = m.outbox(cmd.To)
			continue
		}

		if outcome == Forwarded {
			outcome = m.forward(&o, cmd.To, keyOfTransfer(i))
			box = m.outbox(cmd.To)
			if outcome == Forwarded { // forward may have reallocated the outboxes
				continue
			}
		}

		if q := m.queues[o.origin]; q != nil {
			m.settleTransfer(q, &o, outcome)
			m.settleTask(q, &o, outcome)
			m.touch(q)
		} else if outcome != Accepted {
			m.probe(ProbeReturnDeleted)
		}
	}

	m.releaseHeld()
	m.resumeTasks()
	return done()
}

// oldestEntry reads the first entry of an outbox, without a shared message record. A missing entry stops the machine.
func (m *Machine) oldestEntry(to uint32) (o outboxEntry, ok bool) {
	first := m.outboxTo(to).first
	if ok = m.get(keys.ForOutboxEntry(m.key[:0], to, first), &o); !ok {
		m.failInvariant("transfer %d to shard %d is missing from the outbox", first, to)
	}
	return o, ok
}

func (m *Machine) removeOldest(to uint32) {
	box := m.outbox(to)
	m.store.Delete(keys.ForOutboxEntry(m.key[:0], to, box.first))
	box.first++
	box.detour.entries -= min(box.detour.entries, 1)
	m.changes.outboxes = true
}

// settleTransfer unblocks the message's group and returns a rejected message to its source queue, unless the queue was purged or the
// message expired in the meantime.
func (m *Machine) settleTransfer(q *queue, o *outboxEntry, outcome Outcome) {
	g := m.group(q, o.record.group)
	r := &o.record
	purged := o.serial < q.purgedTransfers
	if !purged && q.isFIFO && !g.unblock(o.ordinal) {
		g.inTransfer--
	}

	switch {
	case outcome == Accepted && o.Reason == Redrive:
		q.Moved++
	case outcome == Accepted:
		q.DeadLettered++
	case purged:
		m.probe(ProbeReturnPurged)
	case m.isExpired(q, r.sent):
		m.probe(ProbeReturnExpired)
		m.countExpired(q)
		q.Expired++
	default:
		m.probe(ProbeReturned)
		m.returnTransfer(q, o)
	}

	if !purged {
		m.updateGroup(q, g)
	}
}

// returnsTo returns the queue that takes a transfer back if it is rejected, or nil if that queue was deleted or purged.
func (m *Machine) returnsTo(o *outboxEntry) *queue {
	if q := m.queues[o.origin]; q != nil && o.serial >= q.purgedTransfers {
		return q
	}
	return nil
}

// returnTransfer puts a rejected message back under its ordinal. Its old receipt handles stay invalid.
func (m *Machine) returnTransfer(q *queue, o *outboxEntry) {
	r := &o.record
	if q.entered() == 0 || o.ordinal < q.oldest.ordinal {
		q.setOldest(o.ordinal, &r.header)
	}

	s := &state{ordinal: o.ordinal, group: r.group, first: o.first, receives: o.receives, deliverFirst: o.deliverFirst}
	switch {
	case o.isNew: // a token would make it a redelivery, which later messages can overtake
	case m.format < codec.FormatDerivedIDs:
		s.token = m.random.Uint64()
	default:
		s.token = m.newToken(o.ordinal)
	}

	m.writeMessage(q, o.ordinal, r)
	m.indexAge(q, r, s)
	m.makeVisible(q, s)
}

// OutboxPosition is a position in the outbox for shard To: it covers the transfers numbered below Next. The zero value covers none.
type OutboxPosition struct {
	To   uint32
	Next uint64
}

// hasMoves reports whether a message of any queue is in transfer. Copies from topics do not count.
func (p *outboxes) hasMoves() bool {
	return slices.ContainsFunc(p.boxes, func(b outbox) bool { return !b.hasCopies() && b.len() > 0 })
}
