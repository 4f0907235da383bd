package queue

import (
	"math"
	"net/netip"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// With wire.KeepDeletedTag, a delete moves the message's record to keys.Kept, in the order of deletion. It is then no message of the
// queue: no receive, counter, size limit or backup sees it. It stays in the keyspace, so a purge removes it and a split copies it.
//
// The queue counts these records in a few spans. A span expires, or is evicted, with one range deletion and without a read.
// admin_undelete.go reads and restores the records.

// keptMessage is the record of a deleted message.
type keptMessage struct {
	at              wire.Time // of the delete
	user, accessKey string
	address         netip.Addr
	ordinal         uint64
	first           wire.Time // see state
	receives        uint32
	message
}

// Code implements codec.Record.
func (k *keptMessage) Code(c *codec.Coder) {
	c.Format(byte(codec.FormatKeptMessages))
	c.Time(&k.at)
	c.String(&k.user)
	c.String(&k.accessKey)
	codeAddress(c, &k.address)
	c.Uint(&k.ordinal)
	c.Time(&k.first)
	c.Uint32(&k.receives)
	k.message.Code(c)
}

// A kept message's position is derived from the time of its delete, so a range of time is a seek. A burst borrows the positions of the
// following milliseconds. Positions stay below wire.FirstScheduledPosition until the year 2093.
const positionsPerMilli = 256

// firstPositionAt returns the lowest position of a message that was deleted at or after a time.
func firstPositionAt(t wire.Time) uint64 { return uint64(t) * positionsPerMilli }

// timeOfPosition returns an upper bound on the time at which the message at a position was deleted.
func timeOfPosition(position uint64) wire.Time { return wire.Time(position / positionsPerMilli) }

// A span ends after a sixteenth of its period, which bounds how late its first message expires. It also ends at a quarter of the queue's
// kept bytes, which bounds how much an eviction removes beyond its need. Only many changes of the period can exhaust the spans.
const (
	spansPerPeriod = 16
	spansPerSize   = 4
	minSpanBytes   = 64 << 10
	maxSpans       = 128
)

// span counts the kept messages at the positions from first to last.
type span struct {
	first, last, messages, bytes uint64
	largest                      uint64    // the size of the largest message that it ever had
	period                       wire.Time // how long its messages are kept
}

// keptSpans is what a queue knows of its kept messages without a read.
type keptSpans struct {
	spans []span // in order of position
	keptHistory
}

// keptHistory survives a purge.
type keptHistory struct {
	last           uint64    // the highest position so far; no position is used twice
	evicted        uint64    // how many messages have given way before the end of their period
	evictedAt      wire.Time // when the latest did
	evictedThrough wire.Time // an upper bound on the times of their deletes
}

func (k *keptSpans) code(c *codec.Coder) {
	codec.List(c, &k.spans, 6, maxSpans, func(c *codec.Coder, s *span) {
		c.Uints(&s.first, &s.last, &s.messages, &s.bytes, &s.largest)
		c.Time(&s.period)
	})
	c.Uints(&k.last, &k.evicted)
	c.Time(&k.evictedAt)
	c.Time(&k.evictedThrough)
}

func (k *keptSpans) total() (messages, bytes uint64) {
	for i := range k.spans {
		messages += k.spans[i].messages
		bytes += k.spans[i].bytes
	}
	return messages, bytes
}

// find returns the span that covers a position, or nil.
func (k *keptSpans) find(position uint64) *span {
	i := slices.IndexFunc(k.spans, func(s span) bool { return s.first <= position && position <= s.last })
	if i < 0 {
		return nil
	}
	return &k.spans[i]
}

// add counts a message whose position follows all others.
func (k *keptSpans) add(position, size uint64, period wire.Time) {
	if k.needsSpan(position, period) {
		k.spans = append(k.spans, span{first: position})
	}

	s := &k.spans[len(k.spans)-1]
	s.last = position
	s.messages++
	s.bytes += size
	s.largest = max(s.largest, size)
	s.period = max(s.period, period)
	k.last = max(k.last, position)
}

func (k *keptSpans) needsSpan(position uint64, period wire.Time) bool {
	if n := len(k.spans); n == 0 || n == maxSpans {
		return n == 0
	}

	s := &k.spans[len(k.spans)-1]
	_, bytes := k.total()
	isOld := timeOfPosition(position)-timeOfPosition(s.first) > period/spansPerPeriod
	return isOld || s.period != period || s.bytes >= max(minSpanBytes, bytes/spansPerSize)
}

// extend applies a longer period to the messages that are already kept. A shorter one affects only later deletes, because tools change
// tags without asking.
func (k *keptSpans) extend(period wire.Time) {
	for i := range k.spans {
		k.spans[i].period = max(k.spans[i].period, period)
	}
}

func (s *span) expiry(r *ExpiryDeferral) wire.Time {
	return r.expiryAfter(s.period, timeOfPosition(s.last))
}

// nextExpiry returns when the next span expires, or never.
func (k *keptSpans) nextExpiry(r *ExpiryDeferral) wire.Time {
	at := never
	for i := range k.spans {
		at = min(at, k.spans[i].expiry(r))
	}
	return at
}

func (q *queue) keptKey(dst []byte, position uint64) []byte {
	return keys.Numbered(dst, q.keyspace, keys.Kept, position)
}

// keep copies the record of a message that a consumer is deleting.
func (m *Machine) keep(q *queue, s *state, by *wire.Caller) {
	k := keptMessage{
		at: m.now, user: by.UserID, accessKey: by.Identity, address: by.Address,
		ordinal: s.ordinal, first: s.first, receives: s.receives, message: m.readMessage(q, s.ordinal),
	}
	position := max(firstPositionAt(m.now), q.kept.last+1)
	q.kept.add(position, k.size(), q.keepsFor)
	m.put(q.keptKey(m.key[:0], position), &k)
	m.replay.noteKept(q, &k.message, position)
}

// dropSpans deletes the spans that match, and returns the number of their messages.
func (m *Machine) dropSpans(q *queue, matches func(*span) bool) (messages uint64) {
	q.kept.spans = slices.DeleteFunc(q.kept.spans, func(s span) bool {
		if !matches(&s) {
			return false
		}
		m.store.DeleteRange(q.keptKey(nil, s.first), q.keptKey(nil, s.last+1))
		messages += s.messages
		return true
	})
	return messages
}

// expireKept deletes the spans whose period has ended.
func (m *Machine) expireKept(q *queue) {
	if m.dropSpans(q, func(s *span) bool { return s.expiry(&m.deferral) <= m.now }) > 0 {
		m.probe(ProbeKeptExpired)
	}
}

// dropUncountedKept deletes the records outside the spans of a queue that has migrated. A split's change log cannot hold a range
// deletion, so the copy still has the spans that were dropped behind it.
func (m *Machine) dropUncountedKept(q *queue) {
	if q.kept.last == 0 {
		return
	}

	from := uint64(0)
	for _, s := range append(slices.Clip(q.kept.spans), span{first: math.MaxUint64}) {
		if from < s.first {
			m.store.DeleteRange(q.keptKey(nil, from), q.keptKey(nil, s.first))
		}
		from = s.last + 1
	}
}

// EvictCommand frees space for new messages: it deletes a queue's spans of kept messages that end at or before a position. The leader
// proposes it.
type EvictCommand struct {
	wire.Caller
	QueueName string
	Through   uint64
}

// Action names the command in traces.
func (*EvictCommand) Action() string { return "Evict" }

// Resource implements wire.Request.
func (*EvictCommand) Resource() wire.Resource { return wire.Resource{} }

func (m *Machine) evict(cmd *EvictCommand) Result {
	q, exists := m.names.Get(cmd.QueueName)
	if !exists || m.isFrozen(q) {
		return done()
	}

	if n := m.dropSpans(q, func(s *span) bool { return s.last <= cmd.Through }); n > 0 {
		m.probe(ProbeKeptEvicted)
		q.kept.evicted += n
		q.kept.evictedAt = m.now
		q.kept.evictedThrough = max(q.kept.evictedThrough, timeOfPosition(cmd.Through))
	}
	m.touch(q)
	return done()
}

// Eviction returns the command that reduces a queue's kept messages to at most limit bytes, oldest first, and how many messages it
// removes. The command is nil if they are within the limit.
func (m *Machine) Eviction(queueName string, limit uint64) (cmd *EvictCommand, messages uint64) {
	q, exists := m.names.Get(queueName)
	if !exists || m.isFrozen(q) {
		return nil, 0
	}

	_, bytes := q.kept.total()
	for i := 0; bytes > limit; i++ {
		s := &q.kept.spans[i]
		cmd = &EvictCommand{QueueName: queueName, Through: s.last}
		messages += s.messages
		bytes -= s.bytes
	}
	return cmd, messages
}
