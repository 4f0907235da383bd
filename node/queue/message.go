package queue

import (
	"encoding/binary"
	"encoding/hex"
	"math/rand/v2"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// message is the immutable part of a message. Its record is written once, when the message enters the queue.
type message struct {
	header
	id         messageID
	sender     string // the sender's user ID or access key; empty means the account
	attributes wire.MessageAttributes
	system     wire.MessageAttributes
	source     string // the source queue, if the message is a dead letter
	dedup      string // the deduplication ID; FIFO queues only
	body       string
}

// header is the prefix of a message record. It has the fields needed to locate the message's state.
type header struct {
	// enqueued is when the message entered this queue. Invariant: it never decreases with the ordinal.
	enqueued wire.Time
	// sent is the start of the retention period, unless the message is scheduled. It precedes enqueued only after a move or an import.
	sent wire.Time
	// due is the end of the message's delay. It equals enqueued if there is no delay.
	due wire.Time
	// group is the message group ID.
	group string
	// firstSent is the original send time if a long delay, a FIFO dead-letter queue or an import has reset sent, and otherwise 0.
	firstSent wire.Time
}

// maxHeader is the maximum encoded size of a header.
const maxHeader = 1 + 4*binary.MaxVarintLen64 + 2 + wire.MaxGroupIDLength

// format returns the format that introduced the record's layout. A transfer waits until its target shard has that format.
func (h *header) format() codec.Format {
	if h.firstSent != 0 {
		return codec.FormatOriginalSentTime
	}
	return codec.OldestFormat
}

func (h *header) fields(c *codec.Coder) {
	hasFirstSent := c.Extension(codec.FormatOriginalSentTime, h.format() >= codec.FormatOriginalSentTime)
	c.Time(&h.enqueued)
	timeNear(c, h.enqueued, &h.sent)
	timeNear(c, h.enqueued, &h.due)
	c.String(&h.group)
	if hasFirstSent {
		c.Time(&h.firstSent)
		if h.firstSent == 0 {
			c.Fail(codec.ErrNumber)
		}
	}
}

// timeNear codes t as a delta from other, which takes one byte in the common case that they are equal.
func timeNear(c *codec.Coder, other wire.Time, t *wire.Time) {
	d := *t - other
	c.Time(&d)
	if c.Reading() {
		*t = other + d
	}
}

// fields codes all fields except the body.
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

// storedAt reads the header of a message, if it exists.
func (m *Machine) storedAt(q *queue, ordinal uint64) (s stored, ok bool) {
	return m.firstStored(q, ordinal, ordinal+1)
}

// storedFrom reads the header of the first message at or after ordinal.
func (m *Machine) storedFrom(q *queue, ordinal uint64) (s stored, ok bool) {
	return m.firstStored(q, ordinal, q.next)
}

func (m *Machine) firstStored(q *queue, from, to uint64) (s stored, ok bool) {
	if headers := m.readStored(q, from, to, 1); len(headers) > 0 {
		return headers[0], true
	}
	return s, false
}

// eachStored calls f with the headers of the messages in [from, to), in send order, until f returns false. It reads pages of increasing
// size, and f may modify the queue.
func (m *Machine) eachStored(q *queue, from, to uint64, f func(stored) (more bool)) {
	for page := 1; from < to; page = min(4*page, m.config.PageKeys) {
		headers := m.readStored(q, from, to, page)
		for i := range headers {
			if !f(headers[i]) || m.err != nil {
				return
			}
			from = headers[i].ordinal + 1
		}
		if len(headers) < page {
			return
		}
	}
}

// readStored reads the headers of at most limit messages in [from, to).
func (m *Machine) readStored(q *queue, from, to uint64, limit int) (headers []stored) {
	m.eachRecord(q, from, to, func(ordinal uint64, value []byte) (bool, error) {
		var h headerOnly
		err := m.coder.Read(string(value[:min(len(value), maxHeader)]), &h)
		headers = append(headers, stored{ordinal, h.header})
		return len(headers) < limit, err
	})
	return headers
}

// eachMessage calls f with each full message at or after ordinal from, until f returns false. Scheduled messages come last. f must not
// modify the queue.
func (m *Machine) eachMessage(q *queue, from uint64, f func(*stored, *message) (more bool)) {
	if m.eachMessageIn(q, run{from, q.next}, f) {
		scheduled := q.scheduled.ordinals()
		m.eachMessageIn(q, run{max(from, scheduled.first), scheduled.end}, f)
	}
}

// eachMessageIn is like eachMessage for one range of ordinals, and reports whether it has reached the end.
func (m *Machine) eachMessageIn(q *queue, ordinals run, f func(*stored, *message) (more bool)) (more bool) {
	more = true
	m.eachRecord(q, ordinals.first, ordinals.end, func(ordinal uint64, value []byte) (bool, error) {
		var r message
		err := m.coder.Read(string(value), &r)
		more = err == nil && f(&stored{ordinal, r.header}, &r) && m.err == nil
		return more, err
	})
	return more && m.err == nil
}

func (m *Machine) readMessage(q *queue, ordinal uint64) message {
	return m.decodeMessage(m.store.Get(keys.Numbered(nil, q.keyspace, keys.Message, ordinal)))
}

// decodeMessage takes over the result of a read. An error stops the machine.
func (m *Machine) decodeMessage(value []byte, err error) (r message) {
	if err == nil {
		err = m.coder.Borrow(value, &r)
	}
	m.check(err)
	return r
}

func (m *Machine) writeMessage(q *queue, ordinal uint64, r *message) {
	m.countBytes(q, ordinal, r)
	q.gapsAt(ordinal).Remove(ordinal)
	m.put(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal), r)
	if m.config.NoteBody != nil {
		m.config.NoteBody(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal), r.body)
	}
}

func (m *Machine) deleteRecord(q *queue, ordinal, size uint64) {
	m.uncountBytes(q, ordinal, size)
	q.gaps.Add(ordinal, q.oldest.ordinal)
	m.store.Delete(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal))
}

// messageID is a random UUID (version 4).
type messageID [16]byte

// idKey distinguishes the new messages of one command. It must not depend on the state: in a repair's replay, a corrupt queue creates
// fewer or more messages, and a logged Discard would miss an intact queue's message. An export finds IDs without any state.
type idKey uint64

// keyOfEntry returns the key for the entry at an index of a batch. A request without a batch has only index 0.
func keyOfEntry(index int) idKey { return idKey(index + 1) }

// keyOfTransfer returns the key for the transfer at an index of an AcceptCommand or a SettleCommand.
func keyOfTransfer(index int) idKey { return ^idKey(index) }

func (m *Machine) newMessageID(key idKey) messageID {
	return drawID(m.random, &m.seed, m.format, m.command, key)
}

// movedMessageID returns the new ID of a message that a task moves within the shard. The task takes the place of the log entry, because
// the timers of other queues decide in which entry the message moves.
func (m *Machine) movedMessageID(source *queue, t *task, ordinal uint64) messageID {
	var seed [32]byte
	copy(seed[:], t.id[:])
	return drawID(m.random, &seed, m.format, 0, idKey(source.nonce^ordinal))
}

// drawID returns the ID of a new message. Before format 6, all of an entry's IDs come from one sequence.
func drawID(random *rand.ChaCha8, seed *[32]byte, format codec.Format, command int, key idKey) messageID {
	if format < codec.FormatDerivedIDs {
		return newUUID(random.Uint64(), random.Uint64())
	}
	half := func(i int) uint64 { return deriveToken(seed, ^(2*command + i), uint64(key)) } // no token has a negative command
	return newUUID(half(0), half(1))
}

func newUUID(high, low uint64) (id messageID) {
	binary.BigEndian.PutUint64(id[:], high)
	binary.BigEndian.PutUint64(id[8:], low)
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
	return id
}

func parseMessageID(text string) (id messageID, ok bool) {
	if len(text) == 36 {
		_, _ = hex.Decode(id[:], []byte(text[:8]+text[9:13]+text[14:18]+text[19:23]+text[24:])) // malformed text fails the comparison
	}
	return id, id.String() == text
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
