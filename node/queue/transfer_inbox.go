package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
)

// inbox has the outcomes of the latest transfers from one shard, numbered from first. Earlier transfers are settled.
type inbox struct {
	from     uint32
	first    uint64
	outcomes []Outcome
}

// Code implements codec.Record.
func (b *inbox) Code(c *codec.Coder) {
	c.Format(1)
	c.Uint(&b.first)
	codeOutcomes(c, &b.outcomes)
}

func (b *inbox) next() uint64 { return b.first + uint64(len(b.outcomes)) }

// accept adds messages from another shard to their queues.
//
// From format 2 on, a command that resends known transfers adds no new transfers of a move task: its sender does not know the earlier
// outcomes yet, and may have to withdraw the later messages.
func (m *Machine) accept(cmd *AcceptCommand) Result {
	if len(cmd.Transfers) == 0 {
		return Result{Response: &AcceptResponse{Barrier: m.barrier, First: cmd.First}}
	}

	box := m.inbox(cmd.From)
	switch {
	case cmd.First > box.next() && (m.recovery.epoch > 0 || epochOf(cmd.First) > epochOf(box.first)): // see shard_recovery.go
		box.first = cmd.First
		box.outcomes = nil
	case cmd.First > box.next():
		m.failInvariant("gap in transfers from shard %d: got number %d, want at most %d", cmd.From, cmd.First, box.next())
		return stopped()
	case cmd.First > box.first: // the source has settled all earlier transfers, or it would have resent them
		// An empty list must be nil, to equal its decoded form.
		box.outcomes = append([]Outcome(nil), box.outcomes[cmd.First-box.first:]...)
		box.first = cmd.First
	}

	isResend := cmd.First < box.next()
	for i := range cmd.Transfers {
		if cmd.First+uint64(i) < box.next() {
			m.probe(ProbeDuplicateAccept)
			continue
		}

		if isResend && cmd.Transfers[i].Reason == Redrive && m.format >= codec.FormatTaskGroupTransfers {
			break
		}
		if m.declinesStream(&cmd.Transfers[i]) {
			break
		}
		place := m.place(cmd.Transfers[i].Target)
		if place == Frozen {
			break // the source retries after the cutover
		}

		outcome := Forwarded
		switch {
		case place == Here, cmd.Transfers[i].Target == "":
			outcome = m.acceptTransfer(&cmd.Transfers[i], cmd.Timing, keyOfTransfer(i))
		case cmd.Transfers[i].Reason == Restored: // an import stays with the shard that has its progress, so forward on its behalf
			m.addTransfer(&outboxEntry{Transfer: cmd.Transfers[i]}, m.config.next(cmd.Transfers[i].Target))
			outcome = Accepted
		}
		box.outcomes = append(box.outcomes, outcome)
	}

	m.put(keys.ForRoute(m.key[:0], keys.Inbox, box.from), box)
	return Result{Response: &AcceptResponse{Barrier: m.barrier, First: box.first, Outcomes: slices.Clone(box.outcomes)}}
}

func compareInbox(b inbox, from uint32) int { return int(int64(b.from) - int64(from)) }

// inboxFrom returns a copy of the inbox for a source, or an empty inbox.
func (m *Machine) inboxFrom(from uint32) inbox {
	if i, found := slices.BinarySearchFunc(m.inboxes, from, compareInbox); found {
		return m.inboxes[i]
	}
	return inbox{from: from}
}

// inbox returns the inbox for a source, creating it if necessary. Creating an inbox invalidates earlier results.
func (m *Machine) inbox(from uint32) *inbox {
	i, found := slices.BinarySearchFunc(m.inboxes, from, compareInbox)
	if !found {
		m.inboxes = slices.Insert(m.inboxes, i, inbox{from: from})
	}
	return &m.inboxes[i]
}

// targetQueue returns the target of a transfer, or nil if that queue does not exist or denies dead letters from the source.
func (m *Machine) targetQueue(move *Transfer) *queue {
	q, ok := m.names.Get(move.Target)
	if !ok {
		return nil
	}
	if move.Reason == DeadLetter && !m.allows(q, move.Source) {
		return nil
	}
	return q
}

// acceptTransfer adds a transferred message to its target queue, or rejects it.
func (m *Machine) acceptTransfer(move *Transfer, timing Timing, key idKey) Outcome {
	q := m.targetQueue(move)
	if q == nil {
		m.probe(ProbeMoveRejected)
	}

	switch r := move.record; {
	case move.Reason == TopicCopy:
		return m.acceptCopy(q, move, timing, key)
	case q == nil:
		return Rejected
	case move.Reason == Redrive:
		m.sendAsNew(q, &r, m.newMessageID(key))
	case move.Reason == Restored:
		m.restore(q, move)
	default:
		r.source = move.Source
		m.addDeadLetter(q, &r, move.first, move.receives)
	}
	return Accepted
}
