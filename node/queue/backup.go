package queue

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// BackupQueue is a queue in a backup.
type BackupQueue struct {
	Name       string     `json:"name"`
	Attributes wire.Pairs `json:"attributes"`
	Tags       wire.Pairs `json:"tags,omitempty"`
	// LongDelays is set if the queue has scheduled messages. Releases before 0.7.0 would let them expire early, and reject unknown fields.
	LongDelays bool `json:"longDelays,omitzero"`
	// Lead is how far the times of the queue's messages are ahead of the clock, in milliseconds; see [codec.FormatBackupLeads].
	Lead wire.Time `json:"lead,omitzero"`
}

// BackupMessage is a message in a backup. It has everything except receipt handles, which are valid only in the original queue.
type BackupMessage struct {
	Queue           string                 `json:"queue"`
	ID              string                 `json:"id"`
	Sent            wire.Time              `json:"sent"`               // Unix milliseconds, like all times here
	FirstSent       wire.Time              `json:"firstSent,omitzero"` // original send time, if dead-lettering or an import reset Sent
	Due             wire.Time              `json:"due,omitzero"`       // end of the delay, if the message is still delayed
	FirstReceived   wire.Time              `json:"firstReceived,omitzero"`
	Receives        uint32                 `json:"receives,omitzero"`
	Group           string                 `json:"group,omitempty"`
	DeduplicationID string                 `json:"deduplicationId,omitempty"`
	Sender          string                 `json:"sender,omitempty"`
	DeadLetterOf    string                 `json:"deadLetterOf,omitempty"` // source queue of a dead letter
	Attributes      wire.MessageAttributes `json:"attributes,omitempty"`
	System          wire.MessageAttributes `json:"systemAttributes,omitempty"`
	Body            string                 `json:"body,omitzero"`
	Sealed          []byte                 `json:"sealed,omitempty"` // replaces Body if it is encrypted; see wire.EncryptedHeader
	// From is set for a message in transfer: the wire.Resource.Key of the queue or topic whose shard held it.
	From string `json:"from,omitempty"`
}

// BackupQueues calls f with every queue, in name order.
func (m *Machine) BackupQueues(f func(BackupQueue)) {
	var c catalog
	queues, _ := m.storedCatalog()
	for _, s := range queues {
		m.check(m.coder.Read(s.catalog, &c))
		f(m.backupQueue(&c))
	}
}

// HasScheduled reports whether a queue has scheduled messages; see [BackupQueue.LongDelays].
func (m *Machine) HasScheduled(queueName string) bool {
	q := m.queueToBackUp(queueName)
	return q != nil && q.scheduled.messages > 0
}

func (m *Machine) backupQueue(c *catalog) BackupQueue {
	return BackupQueue{Name: c.name, Attributes: ShiftPause(c.attributes, -m.deferral.Lead), Tags: c.tags}
}

// withRestart returns a message with the retention period that it has in m, because a backup does not save the [ExpiryDeferral].
func (m *Machine) withRestart(r message) *message {
	m.deferral.restart(&r.header)
	return &r
}

func (r *message) toBackup(queueName string, first wire.Time, receives uint32, now wire.Time) *BackupMessage {
	a := &BackupMessage{
		Queue: queueName, ID: r.id.String(), Sent: r.sent, FirstSent: r.firstSent, FirstReceived: first, Receives: receives, Group: r.group,
		DeduplicationID: r.dedup, Sender: r.sender, DeadLetterOf: r.source, Attributes: r.attributes, System: r.system, Body: r.body,
	}

	if _, _, encrypted := wire.ParseEncryptedHeader(r.body); encrypted {
		a.Body = ""
		a.Sealed = []byte(r.body)
	}
	if r.dedup != "" && !wire.IsFIFO(queueName) { // redriven from a FIFO queue: see sendAsNew
		a.Group, a.DeduplicationID = "", ""
	}
	if r.due > now || r.hasLongDelay() { // without it, the retention period of an overdue message would run from its send
		a.Due = r.due
	}
	return a
}

// IsScheduled reports whether the message has a long delay, so that its retention period starts at Due.
func (a *BackupMessage) IsScheduled() bool { return (&header{sent: a.Sent, due: a.Due}).hasLongDelay() }

// Transfer returns the transfer that restores the message to its queue.
func (a *BackupMessage) Transfer() (Transfer, error) {
	r := message{
		header: header{sent: a.Sent, firstSent: a.FirstSent, due: a.Due, group: a.Group}, sender: a.Sender, attributes: a.Attributes,
		system: a.System,
		source: a.DeadLetterOf, dedup: a.DeduplicationID, body: cmp.Or(string(a.Sealed), a.Body),
	}
	var ok bool
	if r.id, ok = parseMessageID(a.ID); !ok {
		return Transfer{}, fmt.Errorf("message ID %q is not a UUID", a.ID)
	}
	return Transfer{Target: a.Queue, Reason: Restored, first: a.FirstReceived, receives: a.Receives, record: r}, nil
}

// restore adds a message from a backup to its queue. The message is visible at once unless it is delayed.
func (m *Machine) restore(q *queue, move *Transfer) {
	r := move.record
	if m.format >= codec.FormatImportedDelays {
		r.due -= max(0, r.sent-m.now) // the source's queue time may have been days ahead
	}
	r.sent = min(r.sent, m.now)

	if move.isScheduled() && m.format >= codec.FormatLongDelays {
		if r.due > m.now {
			m.addScheduled(q, &r)
			m.touch(q)
			return
		}
		r.endLongDelay(r.due)
	}
	r.due = max(r.due, m.now)
	if m.isExpired(q, r.sent) {
		return
	}

	var history *state // a message without one can be fresh
	if isSorted := m.extendSorted(q, r.sent); !isSorted || move.receives > 0 {
		// A backup does not say whether this queue has delivered a dead letter, and an extra delivery is better than none.
		isDeadLetter := r.source != "" && move.receives > 0
		history = &state{first: move.first, receives: move.receives, deliverFirst: isDeadLetter && m.format >= codec.FormatDeliveredDeadLetters}
	}

	ordinal := m.insert(q, &r, history)
	if q.isFIFO && r.sent > m.now-dedupInterval && m.format < codec.FormatListedDeduplication {
		before := m.priorSends(q, &r)
		m.rememberSend(q, &r, ordinal, &before)
	}
	m.touch(q)
}

// Backup lists the messages of some shards at a barrier. A message in transfer is listed by its source shard. It belongs to its target
// queue, unless that queue is missing or has rejected it; then it appears at the position in the source queue to which it would return.
type Backup struct {
	returning map[*queue][]transferKey // transfers that will return to each source queue, sorted by ordinal
	moving    []transferKey            // transfers that their target queue will accept, in the order of [Backup.Sources]
	copies    []pendingCopy
	others    []ShardSummary // summaries of all shards in the backup
	missing   []uint32       // the shards that it lacks

	policies  []ShardSummary // see Enforce
	authorize func(topic, queue, policy string) bool
}

// transferKey identifies an outbox entry.
type transferKey struct {
	from    *Machine
	to      uint32
	number  uint64
	ordinal uint64
	serial  uint64
}

// ShardSummary is what the backups of other shards need to know about one shard: its queue names and the state of its inboxes.
type ShardSummary struct {
	Shard    uint32         `json:"shard"`
	Queues   []string       `json:"queues"`          // sorted queue names
	Ingested uint64         `json:"came,omitzero"`   // number of the latest completed migration from its parent
	Shards   uint32         `json:"shards,omitzero"` // lower bound on the cluster's shard count
	From     []InboxSummary `json:"from"`            // inboxes, sorted by source
	// Recovered means that the shard may have forgotten transfers that their sources have settled.
	Recovered bool `json:"recovered,omitzero"`
	// AwaitsImport means that a recovery has restarted the shard empty.
	AwaitsImport bool `json:"awaitsImport,omitzero"`
	// Missing means that a partial backup leaves the shard out.
	Missing bool `json:"missing,omitzero"`
	// Policies has the policy of each of Queues, up to a size limit. It is empty unless the node enforces policies.
	Policies []string `json:"policies,omitempty"`
}

// InboxSummary has the outcomes of the latest transfers from one shard, numbered from First. Earlier transfers are settled.
type InboxSummary struct {
	From     uint32    `json:"from"`
	First    uint64    `json:"first"`
	Outcomes []Outcome `json:"outcomes,omitempty"`
}

// Summary returns what the backups of other shards need to know about this shard.
func (m *Machine) Summary() ShardSummary {
	a := ShardSummary{Shard: m.config.Shard, Ingested: m.split.ingested, Shards: m.split.shards, Recovered: m.recovery.epoch > 0}
	a.AwaitsImport = m.recovery.awaitsImport

	queues, _ := m.storedCatalog()
	a.Queues = slices.Grow(a.Queues, len(queues))
	for _, s := range queues {
		a.Queues = append(a.Queues, s.name)
	}

	for _, b := range m.inboxes {
		if !Route(b.from).IsImport() {
			a.From = append(a.From, InboxSummary{b.from, b.first, b.outcomes})
		}
	}
	return a
}

// has reports whether the queue exists on any shard.
func (a *Backup) has(queueName string) bool {
	return slices.ContainsFunc(a.others, func(o ShardSummary) bool {
		_, found := slices.BinarySearch(o.Queues, queueName)
		return found
	})
}

// hasMigrated reports whether a later shard has taken over a queue, and so lists its messages. In an export, this shard's copy may be from
// before the split.
func (a *Backup) hasMigrated(m *Machine, q *queue) bool {
	return slices.ContainsFunc(a.others, func(o ShardSummary) bool {
		if o.Shard <= m.config.Shard || !m.config.mayHold(o.Shard, q.name) {
			return false
		}
		_, has := slices.BinarySearch(o.Queues, q.name)
		if has && !o.AwaitsImport {
			return true
		}
		return m.isFrozen(q) && o.Shard == m.config.next(q.name) && o.Ingested >= m.split.migration
	})
}

func (a *ShardSummary) inboxFrom(from uint32) inbox {
	if i, found := slices.BinarySearchFunc(a.From, from, func(b InboxSummary, from uint32) int { return cmp.Compare(b.From, from) }); found {
		return inbox{from, a.From[i].First, a.From[i].Outcomes}
	}
	return inbox{from: from}
}

// ErrBarrierMismatch means that the machines of a backup are not at the same barrier.
var ErrBarrierMismatch = errors.New("the shards are not at the same backup barrier")

// NewBackup prepares a backup of the given machines; elsewhere describes the cluster's other shards. A transfer to an unknown shard
// counts as not arrived. If the shards are not at the same barrier, the error is [ErrBarrierMismatch]. The backup is still usable then,
// but messages in transfer may be missing or duplicated.
func NewBackup(all []*Machine, elsewhere ...ShardSummary) (a *Backup, err error) {
	a = &Backup{returning: map[*queue][]transferKey{}}

	others := slices.Clone(elsewhere)
	for _, m := range all {
		others = append(others, m.Summary())
	}
	for _, o := range others {
		if o.Missing {
			a.missing = append(a.missing, o.Shard)
		}
		if int(o.Shards) > len(others) {
			err = fmt.Errorf("%w: the cluster has %d shards, but only %d were read", ErrBarrierMismatch, o.Shards, len(others))
		}
	}

	others = slices.DeleteFunc(others, func(o ShardSummary) bool { return o.Missing })
	a.others = others

	for _, m := range slices.SortedFunc(slices.Values(all), func(a, b *Machine) int { return cmp.Compare(b.config.Shard, a.config.Shard) }) {
		start := len(a.moving)
		for i := range others {
			for _, lane := range lanes {
				err = errors.Join(err, a.addTransfers(m, &others[i], lane))
			}
		}

		for _, b := range m.outboxes.boxes {
			shard := Route(b.to).Shard()
			lane := Route(b.to).lane()
			if !b.isHolding() && !slices.ContainsFunc(others, func(a ShardSummary) bool { return a.Shard == shard }) {
				a.addTransfers(m, &ShardSummary{Shard: shard, From: []InboxSummary{{m.config.Shard | lane, m.recovery.base() + b.first, nil}}}, lane)
			}
		}

		// A forwarded transfer is in a different outbox than its successors.
		slices.SortStableFunc(a.moving[start:], func(a, b transferKey) int { return cmp.Compare(a.serial, b.serial) })
	}

	for _, moves := range a.returning { // order: each slice is sorted independently
		slices.SortFunc(moves, func(a, b transferKey) int { return cmp.Compare(a.ordinal, b.ordinal) })
	}
	return a, err
}

// addTransfers assigns each message on one route to the queue in which it will end up. It skips messages that the
// target shard has already accepted.
func (a *Backup) addTransfers(m *Machine, other *ShardSummary, lane uint32) error {
	b := m.outboxTo(other.Shard | lane)
	in := other.inboxFrom(m.config.Shard | lane)
	base := m.recovery.base()
	lostByTarget := other.Recovered && in.next() < base+b.first
	if in.first < base || lostByTarget {
		in = inbox{first: b.first} // no transfer has arrived since either shard was recovered
	} else {
		in.first -= base
	}

	failing := map[uint64]bool{} // move tasks with a rejected transfer, whose later transfers will be withdrawn
	a.addEntries(m, b, in, failing)
	a.addEntries(m, m.outboxTo(b.to|holdingFlag), inbox{}, failing)
	if m.err != nil {
		return m.err
	}

	if in.next() < b.first || in.next() > b.next {
		return fmt.Errorf("%w: shard %d started %d transfers to shard %d and settled %d, but the target received %d", ErrBarrierMismatch,
			m.config.Shard, b.next, b.to, b.first, in.next())
	}
	return nil
}

func (a *Backup) addEntries(m *Machine, b outbox, in inbox, failing map[uint64]bool) {
	for n := b.first; n < b.next; n++ {
		o, ok := m.outboxEntry(b.to, n)
		if !ok {
			return
		}

		outcome := Outcome(0) // zero if the transfer has not arrived
		if n >= in.first && n < in.next() {
			outcome = in.outcomes[n-in.first]
		}
		if o.Target == "" || n < in.first || outcome == Accepted {
			continue
		}

		key := transferKey{m, b.to, n, o.ordinal, o.serial}
		if o.Reason == TopicCopy {
			a.copies = append(a.copies, pendingCopy{key, outcome})
			continue
		}

		failing[o.task] = o.task != 0 && m.queues[o.origin] != nil && (outcome == Rejected || failing[o.task] || m.isWithdrawn(&o))
		if a.has(o.Target) && outcome != Rejected && !failing[o.task] {
			a.moving = append(a.moving, key)
		} else if q := m.returnsTo(&o); q != nil {
			a.returning[q] = append(a.returning[q], key)
		}
	}
}

// outboxEntry reads an outbox entry, including a shared message record. A missing entry stops the machine.
func (m *Machine) outboxEntry(to uint32, number uint64) (o outboxEntry, ok bool) {
	if ok = m.get(keys.ForOutboxEntry(m.key[:0], to, number), &o); !ok {
		m.failInvariant("transfer %d to shard %d is missing from the outbox", number, to)
	}
	m.loadRecord(&o, to, number)
	return o, ok
}

// Queue calls f with every message of a queue, in send order, until f returns false.
func (a *Backup) Queue(m *Machine, name string, f func(*BackupMessage) (more bool)) {
	q := m.queueToBackUp(name)
	salvaged := salvagedMessages{name, m.salvaged[name]}
	hasMessages := q != nil && (q.stored() != 0 || len(a.returning[q]) > 0)
	if !hasMessages || a.hasMigrated(m, q) {
		salvaged.emitBefore(keys.MaxPosition, f)
		return
	}

	returning := a.returning[q]
	more := true
	emitReturning := func(end uint64) {
		for ; more && len(returning) > 0 && returning[0].ordinal < end; returning = returning[1:] {
			if o, ok := m.outboxEntry(returning[0].to, returning[0].number); ok {
				more = f(m.withRestart(o.record).toBackup(name, o.first, o.receives, m.now))
			}
		}
	}

	m.eachMessage(q, 0, func(at *stored, r *message) bool {
		emitReturning(at.ordinal)
		more = more && salvaged.emitBefore(keys.At(uint64(at.enqueued), at.ordinal), f)
		if !more {
			return false
		}
		s, _ := m.locate(q, at)
		more = f(m.withRestart(*r).toBackup(name, s.first, s.receives, m.now))
		return more
	})

	emitReturning(q.next)
	if more {
		salvaged.emitBefore(keys.MaxPosition, f)
	}
}

// TransferSource counts the messages that are moving out of a shard.
type TransferSource struct {
	Shard    uint32 `json:"shard"`
	Messages int    `json:"messages"`
}

// Sources lists the shards that have moving messages, in descending order. An import is relayed through ascending shards during splits, so
// a later shard has its earlier messages.
func (a *Backup) Sources() (all []TransferSource) {
	for _, key := range a.moving {
		if shard := key.from.config.Shard; len(all) == 0 || all[len(all)-1].Shard != shard {
			all = append(all, TransferSource{Shard: shard})
		}
		all[len(all)-1].Messages++
	}
	return all
}

// InTransfer calls f with every message in transfer that its target queue will accept, except those that [Backup.NextMoving] has listed.
func (a *Backup) InTransfer(f func(*BackupMessage)) {
	a.NextMoving(len(a.moving), f)
	a.pendingCopies(f)
}

// NextMoving calls f with the next n of the messages that [Backup.Sources] counts.
func (a *Backup) NextMoving(n int, f func(*BackupMessage)) {
	next := a.moving[:n]
	a.moving = a.moving[n:]
	for _, key := range next {
		o, ok := key.from.outboxEntry(key.to, key.number)
		if !ok {
			return
		}

		f(key.from.onArrival(&o.Transfer))
	}
}

// onArrival returns a moving message as its target queue would store it now; see sendAsNew and addDeadLetter. With the age that it had in
// its source queue, an import could leave it out as expired.
func (m *Machine) onArrival(v *Transfer) *BackupMessage {
	a := m.withRestart(v.record).toBackup(v.Target, v.first, v.receives, m.now)
	a.From = v.Source

	switch v.Reason {
	case Restored:
		return a
	case DeadLetter:
		a.DeadLetterOf = v.Source
	case Redrive:
		a.Sent = m.now
		a.FirstSent = 0
		a.Receives = 0
		a.FirstReceived = 0
		a.DeadLetterOf = ""
	}

	if wire.IsFIFO(v.Target) {
		// Format 1 cannot store FirstSent. A machine that has applied no entry does not know its format, but has a namespace from format 4.
		if a.Sent < m.now && !m.namespace.IsZero() {
			a.FirstSent = cmp.Or(a.FirstSent, a.Sent)
		}
		a.Sent = m.now
		a.DeduplicationID = a.ID
	}
	return a
}
