package queue

import (
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// AlignTransfers must be called before each log command is applied to a repaired machine. It aligns the numbers of transfers and
// migrations with the command, because the machine may have lost them or may not have repeated all of them.
func (m *Machine) AlignTransfers(cmd wire.Request) {
	switch cmd := cmd.(type) {
	case *CopyCommand:
		m.announceNext(cmd.QueueName)
	case *CutoverCommand:
		m.skipMigrations(cmd.Number)
	case *IngestCommand:
		m.alignIngest(cmd)
	case *AcceptCommand:
		if in := m.inbox(cmd.From); cmd.First > in.next() {
			in.first = cmd.First
			in.outcomes = nil
		}
	case *SettleCommand:
		first, current := m.outboxNumber(cmd.First)
		if !current {
			return
		}
		out := m.outbox(cmd.To)
		end := first + uint64(len(cmd.Outcomes))
		if m.replay != nil {
			m.replay.alignOutbox(m, cmd.To, first, end)
			return
		}
		m.renumber(out, first)
		if end > out.next {
			m.skipTo(out, end)
		}
	}
}

// outboxNumber converts a transfer number that a target has seen to the outbox's numbering. current is false for a number from before
// the latest recovery. A number from a later epoch shows that the machine has lost its recovery record, and restores the epoch.
func (m *Machine) outboxNumber(seen uint64) (number uint64, current bool) {
	if epochOf(seen) > m.recovery.epoch {
		m.recovery.epoch = epochOf(seen)
		m.saveRecovery()
	}
	return seen - m.recovery.base(), epochOf(seen) == m.recovery.epoch
}

// renumber shifts the entries of an outbox so that none has a number below first.
func (m *Machine) renumber(b *outbox, first uint64) {
	if first <= b.first {
		return
	}

	for n := b.next; n > b.first; n-- {
		var o outboxEntry
		m.get(keys.ForOutboxEntry(nil, b.to, n-1), &o)
		m.unwatched().Delete(keys.ForOutboxEntry(nil, b.to, n-1))
		m.put(keys.ForOutboxEntry(nil, b.to, n-1+first-b.first), &o)
	}

	b.first, b.next = first, b.next+first-b.first
	m.changes.outboxes = true
}

// ReconcileTransfers makes the shards of a node agree on their transfer numbers after one side has lost them. It also discards partly
// ingested queues, whose copy then starts again. Every shard must have applied its whole log.
func ReconcileTransfers(shards []Store) error {
	for _, store := range shards {
		m := newMachine(store, Config{})
		m.get(keys.InShard(nil, keys.Split), &m.split)
		if m.split.arriving.number != 0 {
			m.dropArrival()
			m.saveSplit()
		}
		if m.err != nil {
			return m.err
		}
	}

	for from, store := range shards {
		sender := newMachine(store, Config{})
		sender.get(keys.InShard(nil, keys.Outboxes), &sender.outboxes)
		sender.get(keys.InShard(nil, keys.Recovery), &sender.recovery)

		for to, store := range shards {
			receiver := newMachine(store, Config{})
			for _, lane := range lanes {
				in := &inbox{from: uint32(from) | lane}
				receiver.get(keys.ForRoute(nil, keys.Inbox, in.from), in)
				next, current := sender.outboxNumber(in.next())
				if !current { // the receiver accepts any gap to a later epoch
					continue
				}

				out := sender.outboxTo(uint32(to) | lane)
				if next < out.first {
					in.first = sender.recovery.base() + out.first
					in.outcomes = nil
					receiver.put(keys.ForRoute(nil, keys.Inbox, in.from), in)
				}
				if next > out.next {
					sender.skipTo(sender.outbox(out.to), next)
				}
			}

			if receiver.err != nil {
				return receiver.err
			}
		}

		if sender.err != nil {
			return sender.err
		}
	}
	return nil
}

// skipTo advances an outbox to next, the first number that the target has not seen. Transfer numbers must be consecutive, so it pads a
// non-empty outbox with fillers.
func (m *Machine) skipTo(b *outbox, next uint64) {
	if b.first == b.next {
		b.first, b.next = next, next
	}
	for ; b.next < next; b.next++ {
		m.put(keys.ForOutboxEntry(nil, b.to, b.next), fillerTransfer())
	}
	m.put(keys.InShard(nil, keys.Outboxes), &m.outboxes)
}

// fillerTransfer returns a placeholder transfer that every shard rejects.
func fillerTransfer() *outboxEntry { return &outboxEntry{Transfer: Transfer{Reason: DeadLetter}} }
