package queue

import (
	"encoding/binary"
	"encoding/hex"
	"strings"

	"sqsd/node/codec"
	"sqsd/wire"
)

// message is a message as it was sent, or as it came from another queue. Its record is written once.
type message struct {
	header
	id         messageID
	sender     string // identity of who sent it; empty for the account
	attributes wire.MessageAttributes
	system     wire.MessageAttributes
	source     string // the queue that it was moved from by a redrive policy
	dedup      string // deduplication id, in a FIFO queue
	body       string
}

// header is the beginning of a message's record: what is needed to find its state.
type header struct {
	enqueued wire.Time // when it came into its queue
	sent     wire.Time // the same, or earlier if it came from another queue; its retention counts from then on
	due      wire.Time // end of its delay; the same as enqueued if it had none
	group    string    // message group id
	// firstSent is when a client sent it, if that was before sent: in a FIFO dead-letter queue.
	firstSent wire.Time
}

// maxHeader is how many bytes a header takes at most.
const maxHeader = 1 + 4*binary.MaxVarintLen64 + 2 + wire.MaxGroupIDLength

func (h *header) fields(c *codec.Coder) {
	hasFirstSent := c.Extension(codec.FormatOriginalSentTime, h.firstSent != 0)
	c.Time(&h.enqueued)
	timeNear(c, h.enqueued, &h.sent)
	timeNear(c, h.enqueued, &h.due)
	c.String(&h.group)
	if hasFirstSent {
		if c.Time(&h.firstSent); h.firstSent == 0 {
			c.Fail(codec.ErrNumber)
		}
	}
}

// timeNear is a time that is mostly equal to another one, and then takes one byte.
func timeNear(c *codec.Coder, other wire.Time, t *wire.Time) {
	d := *t - other
	if c.Time(&d); c.Reading() {
		*t = other + d
	}
}

// fields are all fields but the body.
func (r *message) fields(c *codec.Coder) {
	r.header.fields(c)
	c.Fixed(r.id[:])
	c.String(&r.sender)
	c.Attributes(&r.attributes)
	c.Attributes(&r.system)
	c.String(&r.source)
	c.String(&r.dedup)
}

// Code implements codec.Record.
func (r *message) Code(c *codec.Coder) {
	r.fields(c)
	c.Rest(&r.body)
}

// headerOnly reads a header and skips the rest.
type headerOnly struct{ header }

// Code implements codec.Record.
func (h *headerOnly) Code(c *codec.Coder) {
	var rest string
	h.header.fields(c)
	c.Rest(&rest)
}

// stored is the header of a message, and its ordinal.
type stored struct {
	ordinal uint64
	header
}

// storedFrom reads the first message with an ordinal or a higher one.
func (m *Machine) storedFrom(q *queue, ordinal uint64) (s stored, ok bool) {
	if some := m.readStored(q, ordinal, q.next, 1); len(some) > 0 {
		return some[0], true
	}
	return s, false
}

// eachStored calls f with the messages in [from, to), in send order, until f returns false. It reads larger and larger pages.
// f may change the queue.
func (m *Machine) eachStored(q *queue, from, to uint64, f func(stored) (more bool)) {
	for page := 1; from < to; page = min(4*page, m.config.PageKeys) {
		some := m.readStored(q, from, to, page)
		for i := range some {
			if !f(some[i]) || m.err != nil {
				return
			}
			from = some[i].ordinal + 1
		}
		if len(some) < page {
			return
		}
	}
}

// readStored reads up to so many of the messages in [from, to).
func (m *Machine) readStored(q *queue, from, to uint64, most int) (some []stored) {
	lo, hi := numberKey(nil, q.keyspace, classMessage, from), numberKey(nil, q.keyspace, classMessage, to)
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var h headerOnly
		err := m.coder.Read(string(value[:min(len(value), maxHeader)]), &h)
		some = append(some, stored{lastNumber(key), h.header})
		return len(some) < most, err
	})
	return some
}

// eachMessage calls f with the messages from an ordinal on, with their bodies, until f returns false. f must not change the
// queue.
func (m *Machine) eachMessage(q *queue, from uint64, f func(*stored, *message) (more bool)) {
	lo, hi := numberKey(nil, q.keyspace, classMessage, from), numberKey(nil, q.keyspace, classMessage, q.next)
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var r message
		if err := m.coder.Read(string(value), &r); err != nil {
			return false, err
		}
		return f(&stored{lastNumber(key), r.header}, &r) && m.err == nil, nil
	})
}

func (m *Machine) readMessage(q *queue, ordinal uint64) (r message) {
	value, err := m.readAhead.read(m, q, ordinal)
	if err == nil {
		err = m.coder.Read(string(value), &r)
	}
	m.check(err)
	return r
}

func (m *Machine) writeMessage(q *queue, ordinal uint64, r *message) {
	m.countBytes(q, ordinal, r)
	m.put(numberKey(m.key[:0], q.keyspace, classMessage, ordinal), r)
}

// messageID is a random UUID (version 4).
type messageID [16]byte

func (m *Machine) newMessageID() messageID { return newUUID(m.random.Uint64(), m.random.Uint64()) }

func newUUID(high, low uint64) (id messageID) {
	binary.BigEndian.PutUint64(id[:], high)
	binary.BigEndian.PutUint64(id[8:], low)
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	return id
}

func parseMessageID(text string) (id messageID, ok bool) {
	raw, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	copy(id[:], raw)
	return id, err == nil && id.String() == text
}

func (id messageID) String() string {
	var text [36]byte
	at := 0
	for i, end := range [...]int{4, 6, 8, 10, 16} {
		begin := [...]int{0, 4, 6, 8, 10}[i]
		at += hex.Encode(text[at:], id[begin:end])
		if end < len(id) {
			text[at] = '-'
			at++
		}
	}
	return string(text[:])
}
