package modeltest

import (
	"cmp"
	"strconv"
	"strings"

	"sqsd/wire"
)

// Ledger tracks the messages of a test, so that a receipt handle is enough to build a complete delivery.
type Ledger struct {
	messages map[string]*ledgerEntry
	numbers  int64 // count of sequence numbers issued
}

type ledgerEntry struct {
	out      wire.NewMessage
	sender   string
	dedupID  string
	sequence string
	sentAt   wire.Time
	firstAt  wire.Time
	receives int
}

// NewLedger returns an empty ledger.
func NewLedger() *Ledger { return &Ledger{messages: map[string]*ledgerEntry{}} }

// record adds a message to the ledger. A message in a FIFO queue gets the next sequence number.
func (b *Ledger) record(ref *wire.QueueRef, o *wire.NewMessage, id string, at wire.Time) {
	m := &ledgerEntry{out: *o, sender: cmp.Or(ref.Identity, DefaultConfig.Account), sentAt: at}
	if wire.IsFIFO(ref.Name) {
		b.numbers++
		m.sequence = strconv.FormatUint(1e19+uint64(b.numbers), 10)
		m.dedupID, _ = wire.DeduplicationID(o, true)
	}
	b.messages[id] = m
}

// Acknowledge builds the response to a send that stored, or duplicated, the message with the given ID.
func (b *Ledger) Acknowledge(o *wire.NewMessage, id string) *wire.SendMessageResponse {
	return &wire.SendMessageResponse{
		MessageID: id, MD5OfMessageBody: wire.BodyMD5(o.MessageBody),
		MD5OfMessageAttributes:       wire.AttributesMD5(o.MessageAttributes),
		MD5OfMessageSystemAttributes: wire.AttributesMD5(o.MessageSystemAttributes),
		SequenceNumber:               b.messages[id].sequence,
	}
}

func (b *Ledger) deliver(handle string, at wire.Time) wire.Message {
	id, _, _ := strings.Cut(handle, "#")
	m := b.messages[id]
	if m == nil {
		m = &ledgerEntry{out: wire.NewMessage{MessageBody: "made up"}, sender: DefaultConfig.Account}
		b.messages[id] = m
	}

	m.receives++
	if m.receives == 1 {
		m.firstAt = at
	}

	delivered := b.Shown(id)
	delivered.ReceiptHandle = handle
	return delivered
}

// Shown returns the message as a peek would show it now.
func (b *Ledger) Shown(id string) wire.Message {
	m := b.messages[id]
	attributes := wire.Pairs{
		{Name: "ApproximateFirstReceiveTimestamp", Value: strconv.FormatInt(int64(m.firstAt), 10)},
		{Name: "ApproximateReceiveCount", Value: strconv.Itoa(m.receives)},
		{Name: "SenderId", Value: m.sender},
		{Name: "SentTimestamp", Value: strconv.FormatInt(int64(m.sentAt), 10)},
	}

	if m.out.MessageGroupID != "" {
		attributes = attributes.With("MessageGroupId", m.out.MessageGroupID)
	}
	if m.sequence != "" {
		attributes = attributes.With("SequenceNumber", m.sequence).With("MessageDeduplicationId", m.dedupID)
	}
	for _, a := range m.out.MessageSystemAttributes {
		attributes = attributes.With(a.Name, a.StringValue)
	}

	return wire.Message{
		MessageID: id, Body: m.out.MessageBody, MD5OfBody: wire.BodyMD5(m.out.MessageBody),
		Attributes: attributes, MessageAttributes: m.out.MessageAttributes,
		MD5OfMessageAttributes: wire.AttributesMD5(m.out.MessageAttributes),
	}
}
