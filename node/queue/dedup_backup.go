package queue

import (
	"encoding/binary"
	"fmt"
	"hash"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// BackupSend is a deduplication ID in a backup: a recent send to a FIFO queue or topic, whose message may be gone.
type BackupSend struct {
	Queue           string    `json:"queue"` // a wire.Resource.Key
	DeduplicationID string    `json:"deduplicationId"`
	Group           string    `json:"group,omitempty"` // only if the queue deduplicated per message group
	Sent            wire.Time `json:"sent"`            // by the clock, without the shard's [ExpiryDeferral.Lead]
	MessageID       string    `json:"id"`
	Ordinal         uint64    `json:"ordinal"` // determines the sequence number
}

// Sends calls f with every send that a queue still deduplicates, oldest first, until f returns false.
func (a *Backup) Sends(m *Machine, name string, f func(*BackupSend) (more bool)) {
	a.SendBlocks(m, name, func(b *SendBlock) bool { return b.Read(f) })
}

// TopicSends is like Sends, for all topics of a shard.
func (a *Backup) TopicSends(m *Machine, f func(*BackupSend) (more bool)) {
	a.TopicSendBlocks(m, func(b *SendBlock) bool { return b.Read(f) })
}

// SendBlocks is like Sends, but reads only the index. A block is valid until f returns.
func (a *Backup) SendBlocks(m *Machine, name string, f func(*SendBlock) (more bool)) {
	if q := m.queueToBackUp(name); q != nil && q.dedupRecords.Len() > 0 && !a.hasMigrated(m, q) {
		m.eachSendBlock(q, f)
	}
}

// TopicSendBlocks is like SendBlocks, for all topics of a shard.
func (a *Backup) TopicSendBlocks(m *Machine, f func(*SendBlock) (more bool)) {
	_, topics := m.storedCatalog()
	for i := range topics {
		m.eachSendBlock(m.topicToBackUp(&topics[i]), f)
	}
}

// SendBlock is consecutive sends of a queue or topic. Record numbers determine where blocks end, so new and expired sends change only the
// last and the first block.
type SendBlock struct {
	m       *Machine
	q       *queue
	records []dedupRecord
	sum     hash.Hash
}

// sendsPerBlock is the usual size of a SendBlock.
const sendsPerBlock = 509 // a prime, because receive attempts take numbers too, possibly every other one

// Len returns the number of sends.
func (b *SendBlock) Len() int { return len(b.records) }

// Fingerprint identifies the block's content: its index records, the random ID of its last message, and any lead that its times omit.
func (b *SendBlock) Fingerprint() []byte {
	e := &b.records[len(b.records)-1]
	last := b.m.priorSend(b.q, e.group, e.id)
	fingerprint := b.sum.Sum(last.id[:])
	if lead := b.m.deferral.Lead; lead != 0 {
		fingerprint = binary.AppendVarint(fingerprint, int64(lead))
	}
	return fingerprint
}

// Read calls f with each send until it returns false.
func (b *SendBlock) Read(f func(*BackupSend) (more bool)) (more bool) {
	for _, e := range b.records {
		s := b.m.priorSend(b.q, e.group, e.id)
		sent := s.at - b.m.deferral.Lead
		if b.m.err != nil || !f(&BackupSend{b.q.name, e.id, e.group, sent, s.id.String(), s.ordinal}) {
			return false
		}
	}
	return true
}

func (m *Machine) eachSendBlock(q *queue, f func(*SendBlock) (more bool)) {
	if m.err != nil || q.dedupRecords.Len() == 0 {
		return
	}

	var e dedupRecord
	b := &SendBlock{m: m, q: q, sum: q.newFingerprint()}
	flush := func() (more bool) {
		more = len(b.records) == 0 || f(b)
		b.records = b.records[:0]
		b.sum = q.newFingerprint()
		return more
	}

	lo, hi := q.dedupRecords.First().Append(e.Prefix(nil, q.keyspace)), keys.MaxPosition.Append(e.Prefix(nil, q.keyspace))
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		e.ParseKey(key)
		if err := m.coder.Read(string(value), &e); err != nil || e.class != keys.Send || e.at+dedupInterval <= m.now {
			return true, err
		}

		b.records = append(b.records, e)
		b.sum.Write(key[keys.PrefixLen:])
		b.sum.Write(value)
		endsBlock := e.number%sendsPerBlock == 0 || len(b.records) >= 4*sendsPerBlock
		return !endsBlock || flush(), nil
	})
	flush()
}

// MaxRemembered is the maximum number of sends in a [RememberCommand].
const MaxRemembered = 500

// RememberCommand restores deduplication IDs from a backup. It skips those that have expired or that the queue already has, so it is
// idempotent. A topic's sequence numbers continue after those of the sends, even of expired ones.
type RememberCommand struct {
	wire.Caller
	QueueName string // a wire.Resource.Key
	sends     []rememberedSend
}

type rememberedSend struct {
	group, dedup string
	acceptedSend // its number field is unset
}

// Action names the command in traces.
func (*RememberCommand) Action() string { return "Remember" }

// Resource implements wire.Request.
func (c *RememberCommand) Resource() wire.Resource { return wire.ResourceOf(c.QueueName) }

// Len returns the number of sends in the command.
func (c *RememberCommand) Len() int { return len(c.sends) }

// Sends returns the sends in the command.
func (c *RememberCommand) Sends() (all []BackupSend) {
	for _, s := range c.sends {
		all = append(all, BackupSend{c.QueueName, s.dedup, s.group, s.at, s.id.String(), s.ordinal})
	}
	return all
}

// Add adds a send to the command.
func (c *RememberCommand) Add(s *BackupSend) error {
	id, ok := parseMessageID(s.MessageID)
	if !ok {
		return fmt.Errorf("message ID %q is not a UUID", s.MessageID)
	}
	c.sends = append(c.sends, rememberedSend{s.Group, s.DeduplicationID, acceptedSend{at: s.Sent, ordinal: s.Ordinal, id: id}})
	return nil
}

func layoutRemember(c *codec.Coder, r *RememberCommand) {
	const minBytes = 20 // minimum encoded size of a send
	c.String(&r.QueueName)
	codec.List(c, &r.sends, minBytes, MaxRemembered, func(c *codec.Coder, s *rememberedSend) {
		c.String(&s.group)
		c.String(&s.dedup)
		c.Time(&s.at)
		c.Uint(&s.ordinal)
		c.Fixed(s.id[:])
		if len(s.group) > wire.MaxGroupIDLength {
			c.Fail(codec.ErrNumber)
		}
	})
}

func (m *Machine) rememberSends(q *queue, cmd *RememberCommand) Result {
	for _, s := range cmd.sends {
		if q.isTopic() {
			q.next = max(q.next, s.ordinal+1)
		}

		s.at = min(s.at, m.now)
		if !q.isFIFO || s.at+dedupInterval <= m.now {
			continue
		}
		if old := m.priorSend(q, s.group, s.dedup); old.number == 0 || old.at+dedupInterval <= m.now {
			m.replaceSend(q, s.group, s.dedup, old, s.acceptedSend)
		}
	}
	return done()
}
