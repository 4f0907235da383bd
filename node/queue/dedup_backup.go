package queue

import (
	"fmt"

	"sqsd/node/codec"
	"sqsd/wire"
)

// BackupSend is a deduplication ID in a backup: a recent send to a FIFO queue or topic, whose message may be gone.
type BackupSend struct {
	Queue           string    `json:"queue"` // a wire.Resource.Key
	DeduplicationID string    `json:"deduplicationId"`
	Group           string    `json:"group,omitempty"` // only if the queue deduplicated per message group
	Sent            wire.Time `json:"sent"`
	MessageID       string    `json:"id"`
	Ordinal         uint64    `json:"ordinal"` // determines the sequence number
}

// Sends calls f with every send that a queue still deduplicates, oldest first, until f returns false.
func (a *Backup) Sends(m *Machine, name string, f func(*BackupSend) (more bool)) {
	if q := m.queueToBackUp(name); q != nil && q.dedupRecords.count > 0 && !a.hasMigrated(m, q) {
		m.eachSend(q, f)
	}
}

// TopicSends is like Sends, for all topics of a shard.
func (a *Backup) TopicSends(m *Machine, f func(*BackupSend) (more bool)) {
	_, topics := m.storedCatalog()
	for i := range topics {
		m.eachSend(m.topicToBackUp(&topics[i]), f)
	}
}

func (m *Machine) eachSend(q *queue, f func(*BackupSend) (more bool)) {
	if m.err != nil || q.dedupRecords.count == 0 {
		return
	}
	prefix := new(dedupRecord).prefix
	lo, hi := q.dedupRecords.first().append(prefix(nil, q.keyspace)), maxPosition.append(prefix(nil, q.keyspace))
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var e dedupRecord
		e.parseKey(key)
		if err := m.coder.Read(string(value), &e); err != nil || e.class != classSend || e.at+dedupInterval <= m.now {
			return true, err
		}
		s := m.priorSend(q, e.group, e.id)
		return m.err == nil && f(&BackupSend{q.name, e.id, e.group, s.at, s.id.String(), s.ordinal}), nil
	})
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
		if c.Fixed(s.id[:]); len(s.group) > wire.MaxGroupIDLength {
			c.Fail(codec.ErrNumber)
		}
	})
}

func (m *Machine) rememberSends(q *queue, cmd *RememberCommand) Result {
	for _, s := range cmd.sends {
		if q.isTopic() {
			q.next = max(q.next, s.ordinal+1)
		}
		if s.at = min(s.at, m.now); !q.isFIFO || s.at+dedupInterval <= m.now {
			continue
		}
		if old := m.priorSend(q, s.group, s.dedup); old.number == 0 || old.at+dedupInterval <= m.now {
			m.replaceSend(q, s.group, s.dedup, old, s.acceptedSend)
		}
	}
	return done()
}
