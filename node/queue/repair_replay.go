package queue

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// Replay tracks the replay of a log on a repaired machine. Commands may succeed or fail differently than they did originally, and so
// consume different random numbers. Before format 4, receives then issue different tokens, even in intact queues, while later commands in
// the log still carry the original ones. Replay matches the two.
type Replay struct {
	// Observer, if not nil, receives the results of [Replay.Apply].
	Observer func(Result)
	Corrupt  []Corruption
	// Recreated are the queues whose records were lost, so it is unknown which sends they originally rejected.
	Recreated []string
	// Quarantine, if set, receives the messages that the replay removes or does not store; see repair_quarantine.go.
	Quarantine func(Orphan)
	// EachAccept, if set, visits the AcceptCommands in another shard's log; see repair_outbox.go.
	EachAccept func(shard uint32, visit func(*AcceptCommand))

	numbering numbering

	splits  splitHistory
	carried extractor
	written map[string]int // how often the current command has stored each body

	entries []replayedEntry
	earlier map[uint64]uint64    // maps a token to the token of the message's previous receive at the same timestamp
	deletes []replayedDelete     // deletes that had no effect in the replay
	shifted map[uint64]uint64    // maps a queue's nonce to the first ordinal that a doubtful entry assigned
	undone  map[string]wire.Time // maps a message ID to the time of its latest delete that the log undeletes
	kept    map[queuedID]uint64  // the positions at which the replay has kept the messages of corrupt queues
}

type queuedID struct {
	nonce uint64 // of the queue
	id    string
}

type replayedEntry struct {
	seed     [32]byte
	time     wire.Time
	commands int
	derives  bool // its tokens come from deriveToken
}

type replayedDelete struct {
	handle
	latest uint64    // token of the message's latest receive, or 0
	issued wire.Time // when the log has issued the handle, or 0; set by effective
}

// Note must be called before each log command is applied, with the stamp of its entry.
func (r *Replay) Note(m *Machine, at Stamp, cmd wire.Request) {
	m.replay = r
	if n := len(r.entries); n == 0 || r.entries[n-1].seed != at.key() {
		r.entries = append(r.entries, replayedEntry{seed: at.key(), time: m.now, derives: m.format >= codec.FormatDerivedTokens})
		at.Format = byte(m.format)
		r.carried.beginEntry(at)
	}

	e := &r.entries[len(r.entries)-1]
	e.commands++
	m.command = e.commands

	switch cmd := cmd.(type) {
	case *wire.DeleteMessageRequest:
		r.noteDelete(m, cmd.Resource().Name, cmd.ReceiptHandle)
	case *wire.DeleteMessageBatchRequest:
		for i := range cmd.Entries {
			r.noteDelete(m, cmd.Resource().Name, cmd.Entries[i].ReceiptHandle)
		}
	}
}

// noteDelete records a delete whose message exists but whose token does not match.
func (r *Replay) noteDelete(m *Machine, queueName, text string) {
	q, ok := m.names.Get(queueName)
	h, isHandle := parseHandle(text)
	if !ok || !isHandle || q.nonce != h.nonce || !m.exists(q, h.ordinal) {
		return
	}

	at, _ := m.storedAt(q, h.ordinal)
	s, _ := m.locate(q, &at)
	if _, is, _ := m.resolve(q, text); is != current && !h.isCurrentFor(s) {
		r.deletes = append(r.deletes, replayedDelete{handle: h, latest: s.token})
	}
}

func (r *Replay) isCorrupt(q *queue) bool {
	return r != nil && slices.ContainsFunc(r.Corrupt, func(d Corruption) bool { return d.Queue == q.name })
}

// noteKept records the position of a kept message. In a corrupt queue, another delete can take effect than in the original run.
func (r *Replay) noteKept(q *queue, kept *message, position uint64) {
	if !r.isCorrupt(q) {
		return
	}
	if r.kept == nil {
		r.kept = map[queuedID]uint64{}
	}
	r.kept[queuedID{q.nonce, kept.id.String()}] = position
}

// keptPosition returns the position of the message that an undelete names.
func (r *Replay) keptPosition(q *queue, ref wire.MessageRef) uint64 {
	if r == nil {
		return ref.Position
	}
	return cmp.Or(r.kept[queuedID{q.nonce, ref.ID}], ref.Position)
}

// noteUndelete records an undelete, whether or not the replay has kept its messages.
func (r *Replay) noteUndelete(req *wire.UndeleteRequest) {
	if r == nil {
		return
	}
	if r.undone == nil {
		r.undone = map[string]wire.Time{}
	}
	for _, ref := range req.Messages {
		r.undone[ref.ID] = max(r.undone[ref.ID], timeOfPosition(ref.Position))
	}
}

// isUndone reports whether an undelete may have outdated the handle of a delete, which can be a retry that follows the undelete. The replay
// does not see the undeletes before the checkpoint, so it prefers a duplicate in any queue that keeps or has kept messages.
func (r *Replay) isUndone(q *queue, d replayedDelete, id string) bool {
	if d.issued == 0 {
		return q.keepsFor > 0 || q.kept.last > 0
	}
	deletedAt, found := r.undone[id]
	return found && d.issued <= deletedAt
}

// noteMissedUndelete counts a message that the log undeletes as lost, if the repair may have lost its kept record.
func (r *Replay) noteMissedUndelete(q *queue) {
	if r == nil {
		return
	}
	i := slices.IndexFunc(r.Corrupt, func(d Corruption) bool { return d.Queue == q.name && d.lostKept > 0 && d.Lost != Unknown })
	if i >= 0 {
		r.Corrupt[i].lostKept--
		r.Corrupt[i].Lost++
	}
}

// isFalseDuplicate reports whether an apparent duplicate must be stored anyway. In a recreated queue, the replay may have accepted an
// earlier send with another body that was originally rejected.
func (r *Replay) isFalseDuplicate(m *Machine, q *queue, earlier uint64, body string) bool {
	return r != nil && slices.Contains(r.Recreated, q.name) && m.exists(q, earlier) && m.readMessage(q, earlier).body != body
}

// ApplyDoubtful calls apply for an entry that may originally have been skipped, and notes the queues whose later ordinals it may shift.
func (r *Replay) ApplyDoubtful(m *Machine, apply func()) {
	if r.shifted == nil {
		r.shifted = map[uint64]uint64{}
	}

	before := map[uint64]uint64{}
	m.names.Scan(func(_ string, q *queue) bool {
		before[q.nonce] = q.next
		return true
	})

	apply()
	m.names.Scan(func(_ string, q *queue) bool {
		if next := before[q.nonce]; q.next != next && !r.isShifted(q, next) {
			r.shifted[q.nonce] = next
		}
		return true
	})
}

func (r *Replay) isShifted(q *queue, ordinal uint64) bool {
	first, ok := r.shifted[q.nonce]
	return ok && ordinal >= first
}

// mayBeRenumbered reports whether ordinal may have belonged to a different message in the original run.
func (r *Replay) mayBeRenumbered(q *queue, ordinal uint64) bool {
	return r.isShifted(q, ordinal) || slices.ContainsFunc(r.Corrupt, func(d Corruption) bool {
		return d.Queue == q.name && (d.Lost == Unknown || d.shifts(ordinal))
	})
}

// SkipsDelete reports whether a logged delete must be skipped because it might now hit the wrong message: once a duplicate or a rejected
// send has become a message, all later ordinals have shifted. A duplicate receive is better than a lost message.
func (r *Replay) SkipsDelete(m *Machine, queueName, receipt string) bool {
	q, ok := m.names.Get(queueName)
	h, isHandle := parseHandle(receipt)
	if !ok || !isHandle || q.nonce != h.nonce {
		return false
	}
	return slices.Contains(r.Recreated, queueName) || r.isShifted(q, h.ordinal) || slices.ContainsFunc(r.Corrupt, func(d Corruption) bool {
		return d.Queue == queueName && d.shifts(h.ordinal)
	})
}

// noteReceive must be called before a receive replaces a message's token.
func (r *Replay) noteReceive(m *Machine, s *state, token uint64) {
	if r == nil || s.token == 0 || s.last != m.now {
		return
	}
	if r.earlier == nil {
		r.earlier = map[uint64]uint64{}
	}
	r.earlier[token] = s.token
}

// matchesToken reports whether token is the original run's token for the message's latest receive. Both tokens must come from the same
// entry's random sequence, and no earlier receive of the message may be closer to token in that sequence.
func (r *Replay) matchesToken(q *queue, s *state, token uint64) bool {
	if r == nil || r.mayBeRenumbered(q, s.ordinal) {
		return false
	}

	first, _ := slices.BinarySearchFunc(r.entries, s.last, func(e replayedEntry, t wire.Time) int { return cmp.Compare(e.time, t) })
	for _, e := range r.entries[first:] {
		if e.time != s.last {
			break
		}
		if e.derives {
			continue
		}

		drawn := e.drawn()
		at, latest := slices.Index(drawn, token), slices.Index(drawn, s.token)
		if at < 0 || latest < 0 {
			continue
		}

		for t, ok := r.earlier[s.token]; ok; t, ok = r.earlier[t] {
			if i := slices.Index(drawn, t); i >= 0 && distance(i, at) < distance(latest, at) {
				return false
			}
		}
		return true
	}
	return false
}

func distance(a, b int) int { return max(a-b, b-a) }

// drawn regenerates every random number that the entry's steps and commands can have consumed.
func (e *replayedEntry) drawn() []uint64 {
	random := rand.NewChaCha8(e.seed)
	all := make([]uint64, 2*(maxStepScan+e.commands*wire.MaxBatchEntries))
	for i := range all {
		all[i] = random.Uint64()
	}
	return all
}

// effective returns the missed deletes that may have succeeded in the original run. If both the handle and the message's
// latest receive predate the log, the delete was already a no-op then.
func (r *Replay) effective() (all []replayedDelete) {
	if len(r.deletes) == 0 {
		return nil
	}

	issued := map[uint64]wire.Time{} // by token; 0 if it predates the log
	for _, d := range r.deletes {
		issued[d.token], issued[d.latest] = 0, 0
	}
	note := func(token uint64, at wire.Time) {
		if _, ok := issued[token]; ok {
			issued[token] = at
		}
	}

	for _, e := range r.entries {
		for _, token := range e.drawn() {
			note(token, e.time)
		}
		for command := 1; e.derives && command <= e.commands; command++ {
			for _, d := range r.deletes {
				token := deriveToken(&e.seed, command, d.ordinal)
				note(token, e.time)
				if d.hasToken(token) {
					note(d.token, e.time)
				}
			}
		}
	}

	for _, d := range r.deletes {
		d.issued = issued[d.token]
		if d.latest == 0 || d.issued != 0 || issued[d.latest] != 0 {
			all = append(all, d)
		}
	}
	return all
}

// ApplyMissedDeletes deletes the records of messages in corrupt queues whose logged deletes had no effect in the
// replay, and reports whether there were any. Another Repair must follow. Messages that came from other queues are
// kept, because their ordinals may have changed.
func (r *Replay) ApplyMissedDeletes(store Store) (found bool, err error) {
	m, err := Open(store, Config{})
	if err != nil {
		return false, err
	}

	r.Watch(m)
	corrupt := map[uint64]*queue{} // by nonce
	for _, d := range r.Corrupt {
		if q, ok := m.names.Get(d.Queue); ok {
			corrupt[q.nonce] = q
		}
	}

	for _, d := range r.effective() {
		q := corrupt[d.nonce]
		if q == nil || r.mayBeRenumbered(q, d.ordinal) || !m.exists(q, d.ordinal) {
			continue
		}
		if stored := m.readMessage(q, d.ordinal); stored.source == "" && !r.isUndone(q, d, stored.id.String()) {
			m.store.Delete(keys.Numbered(nil, q.keyspace, keys.Message, d.ordinal))
			found = true
		}
	}
	return found, m.err
}
