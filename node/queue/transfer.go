package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// A transfer moves a message to a queue on another shard in three idempotent commands:
//
//	receive or move task  source shard: removes the message from its queue and appends it to an outbox (transfer_outbox.go)
//	AcceptCommand         target shard: adds the message to the target queue, or rejects it (transfer_inbox.go)
//	SettleCommand         source shard: deletes the outbox entry, and returns a rejected message to its queue (transfer_outbox.go)
//
// Transfers are numbered consecutively for each pair of shards. The source shard's leader resends the oldest transfers until they are
// settled. The target shard deduplicates them by storing the next expected number and the latest outcomes.

// Transfer is a message in transfer to a queue on another shard.
type Transfer struct {
	// Source and Target are the names of the queues. The source of a copy is a topic; see also [BeginStream].
	Source, Target string
	// Reason is why the message moves.
	Reason Reason

	first    wire.Time // time of the first receive
	receives uint32
	record   message // the message as stored in the source queue
	copyFields
}

func (v *Transfer) code(c *codec.Coder) {
	c.String(&v.Source)
	c.String(&v.Target)
	c.Byte((*byte)(&v.Reason))
	c.Time(&v.first)
	c.Uint32(&v.receives)
	v.record.fields(c)
	c.String(&v.record.body)
	if v.Reason == TopicCopy {
		v.copyFields.code(c)
	}
	if v.Reason < DeadLetter || v.Reason > TopicCopy {
		c.Fail(codec.ErrNumber)
	}
}

// Size estimates the encoded size of the transfer in bytes. Applying an entry depends on it, so it must not change within a format.
func (m *Transfer) Size() int {
	return len(m.record.body) + wire.MessageSize(&wire.NewMessage{MessageAttributes: m.record.attributes}) + 256
}

// Body returns the message's body as it is stored.
func (m *Transfer) Body() string { return m.record.body }

// Sent returns the time from which the message's retention period runs.
func (m *Transfer) Sent() wire.Time {
	if m.isScheduled() {
		return m.record.due
	}
	return m.record.sent
}

// isScheduled reports whether the transfer restores a scheduled message. No other kind of transfer takes one.
func (m *Transfer) isScheduled() bool {
	return m.Reason == Restored && m.record.hasLongDelay() && !wire.IsFIFO(m.Target)
}

// Format returns the format of the message's record.
func (m *Transfer) Format() codec.Format {
	if m.isScheduled() {
		return codec.FormatLongDelays
	}
	return m.record.format()
}

// MessageID returns the ID that the message had in its source queue.
func (m *Transfer) MessageID() string { return m.record.id.String() }

// Reason is the cause of a transfer. The values are stored and must never change.
type Reason byte

// The reasons for a transfer.
const (
	// DeadLetter is a message that a redrive policy moves.
	DeadLetter Reason = 1
	// Redrive is a message that a move task moves: it is a new message in its target.
	Redrive Reason = 2
	// Restored is a message from a backup. It has no source queue.
	Restored Reason = 3
	// TopicCopy is a copy of a topic's message, from format 4: it is a new message in its target.
	TopicCopy Reason = 4
)

// Outcome is the target shard's decision about a transfer. The values are stored and must never change.
type Outcome byte

// The outcomes of a transfer.
const (
	// Accepted means that the target queue has stored the message, or expired it on arrival.
	Accepted Outcome = 1
	// Rejected means that the target queue does not exist, does not allow dead letters from the source queue, or rejects a copy.
	// From codec.FormatRefusals, the outcome of a rejected copy states its cause instead: see [Outcome.IsRejected].
	Rejected Outcome = 2
	// Forwarded means that the target queue has migrated to a later shard, where the message must be sent next.
	Forwarded Outcome = 3
)

func codeOutcomes(c *codec.Coder, outcomes *[]Outcome) {
	codec.List(c, outcomes, 1, ImportBatch, func(c *codec.Coder, o *Outcome) {
		c.Byte((*byte)(o))
		if *o < Accepted || *o > lastOutcome {
			c.Fail(codec.ErrNumber)
		}
	})
}

// An AcceptCommand has at most maxTransfers transfers, or ImportBatch if it belongs to an import. An import has one in flight for each
// queue, so this and the commit latency limit its rate.
const (
	maxTransfers = 100
	ImportBatch  = 500
)

// AcceptCommand carries transfers to their target shard, which skips any that it has already seen. The response is an [AcceptResponse].
type AcceptCommand struct {
	wire.Caller
	From, To  uint32 // the source and the target, each encoded as a [Route]
	Barrier   uint64 // latest barrier that From has passed
	First     uint64 // number of the first transfer
	Transfers []Transfer
	Timing    Timing // of copies, from codec.FormatCopyTiming
}

// Action names the command in traces.
func (*AcceptCommand) Action() string { return "Accept" }

// Resource implements wire.Request.
func (*AcceptCommand) Resource() wire.Resource { return wire.Resource{} }

// minFormat returns the newest format among the messages.
func (c *AcceptCommand) minFormat() codec.Format {
	format := codec.OldestFormat
	for i := range c.Transfers {
		format = max(format, c.Transfers[i].Format())
	}
	return format
}

// AcceptResponse has the outcomes of all unsettled transfers, including those of the command.
type AcceptResponse struct {
	Barrier  uint64 // latest barrier that the shard has passed
	First    uint64
	Outcomes []Outcome
}

// SettleCommand reports the outcomes of transfers to their source shard, which skips any that it has already settled.
type SettleCommand struct {
	wire.Caller
	To       uint32 // the To of the AcceptCommand
	Barrier  uint64 // latest barrier that To had passed
	First    uint64
	Outcomes []Outcome
}

// Action names the command in traces.
func (*SettleCommand) Action() string { return "Settle" }

// Resource implements wire.Request.
func (*SettleCommand) Resource() wire.Resource { return wire.Resource{} }
