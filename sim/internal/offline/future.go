package offline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk/memdisk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/store"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// A repaired state can look right and still have a wrong counter, which shows only once it serves. The checks in this file continue a copy
// of a checkpoint without its cluster, and respond to its transfers themselves.

// beginEntry begins an entry some time after the previous one.
func beginEntry(m *queue.Machine, after wire.Time) {
	m.Begin(queue.Stamp{Time: max(m.Now(), engine.Epoch) + after, Limits: queue.DefaultLimits(), Format: byte(codec.NewestFormat)})
}

// interruptMoves returns a later checkpoint in which move tasks have messages in transfer. Some tasks are failing or being cancelled, and
// some queues are purged. A cluster passes through these states too quickly to save them.
func interruptMoves(run Run, config replica.Config, s *store.State, c shardContent, r engine.Random) (open func() *store.State) {
	const (
		cancelPercent = 30 // of started tasks
		purgePercent  = 50 // of queues
		rejectPercent = 40 // of checkpoints, in which the first transfers are rejected
	)

	m := continueCopy(config, s)
	target := run.RemoteQueue
	arnOf := func(name string) string { return wire.QueueARN(config.Region, config.Account, name) }

	var later []wire.Request
	for _, q := range c.queues {
		start := &wire.StartMessageMoveTaskRequest{SourceARN: arnOf(q.Name), Source: q.Name, DestinationARN: arnOf(target), Destination: target}
		if started, ok := m.Apply(start, true).Response.(*wire.StartMessageMoveTaskResponse); ok && r.Chance(cancelPercent) {
			handle, _ := wire.ParseTaskHandle(started.TaskHandle)
			later = append(later, &wire.CancelMessageMoveTaskRequest{Task: handle, Source: q.Name})
		}
		if r.Chance(purgePercent) {
			later = append(later, &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: q.Name}})
		}
	}

	beginEntry(m, 1000)
	for _, req := range later {
		m.Apply(req, false)
	}
	if r.Chance(rejectPercent) {
		settleAll(m, nextBatches(m, 1), queue.Rejected)
	}
	m.Flush()

	saved := Store{memdisk.New()}
	copied := store.NewState(saved, config.Shard, 0)
	_ = s.Scan(nil, []byte{0xff}, func(key, value []byte) bool { // memory cannot fail
		copied.Set(key, value)
		return true
	})
	_ = copied.Commit(store.Applied{Format: codec.NewestFormat})
	return func() *store.State { return store.NewReadOnlyState(saved, config.Shard, 0) }
}

const wholeBatch = 1 << 30 // bytes

func nextBatches(m *queue.Machine, maxBytes int) (all []*queue.AcceptCommand) {
	for _, to := range m.TransferTargets() {
		if batch := m.NextTransfers(to, maxBytes); batch != nil {
			all = append(all, batch)
		}
	}
	return all
}

func settleAll(m *queue.Machine, batches []*queue.AcceptCommand, outcome queue.Outcome) {
	for _, b := range batches {
		m.Apply(&queue.SettleCommand{To: b.To, First: b.First, Outcomes: slices.Repeat([]queue.Outcome{outcome}, len(b.Transfers))}, false)
	}
}

// rejectTransfers begins an entry that rejects the next batch of each outbox, and returns how many messages return to their queues.
func rejectTransfers(m *queue.Machine) int {
	moves := slices.DeleteFunc(nextBatches(m, wholeBatch), func(b *queue.AcceptCommand) bool { return queue.Route(b.To).CarriesCopies() })
	beginEntry(m, 0)
	before := storedMessages(m)
	settleAll(m, moves, queue.Rejected)
	return storedMessages(m) - before
}

func storedMessages(m *queue.Machine) int {
	m.Flush()
	sum, _ := m.Total()
	return int(sum.Visible + sum.Delayed + sum.InFlight)
}

// checkFuture lets a repaired state serve.
func (c *checkpointRepair) checkFuture(m *queue.Machine) error {
	switch got := rejectTransfers(m); {
	case c.lost.hasAny(timeKeys + outboxKeys): // expired messages may return, or a batch have later ones
	case got > c.returning, got < c.returning && !c.lost.hasAny(catalogKeys+counterKeys):
		return fmt.Errorf("%d rejected transfers return to their queues, want %d", got, c.returning)
	}

	before := storedMessages(m)
	fresh := wire.QueueRef{Name: "after-the-repair"}
	m.Apply(&wire.CreateQueueRequest{QueueName: fresh.Name}, false)
	m.Apply(&wire.PurgeQueueRequest{QueueRef: fresh}, false)
	if storedMessages(m) != before {
		return errors.New("the purge of a new queue affects another one")
	}

	return checkRunsOut(m, queue.Accepted)
}

// checkRunsOut checks that all move tasks end and all messages expire, if transfers are settled only after the longest retention period.
func checkRunsOut(m *queue.Machine, outcome queue.Outcome) error {
	const longAfter = (wire.MaxRetentionSeconds + 1) * 1000
	for entries := 1000 + 10*(storedMessages(m)+m.Transfers()); entries > 0 && m.Err() == nil; entries-- {
		beginEntry(m, longAfter)
		settleAll(m, nextBatches(m, wholeBatch), outcome)
		m.Flush()
		_, isUrgent := m.NextUrgent() // a queue that expires its messages in steps has no timer
		if _, isDue := m.NextDue(); !isDue && !isUrgent && m.Transfers() == 0 {
			break
		}
	}

	for _, t := range m.MoveTasks() {
		if t.Status == wire.MoveTaskRunning || t.Status == wire.MoveTaskCancelling {
			return cmp.Or(m.Err(), fmt.Errorf("a move task never ends: %s", inspect.JSON(t)))
		}
	}
	if n := storedMessages(m) + m.Transfers(); n > 0 {
		return cmp.Or(m.Err(), fmt.Errorf("%d messages never expire or leave", n))
	}

	return m.Check()
}

// checkLateOutcomes checks responses to transfers that arrive after a recovery, which must have no effect, or after their messages' expiry.
func checkLateOutcomes(m *queue.Machine) error {
	stale := nextBatches(m, wholeBatch)
	pending := m.Transfers()
	m.Apply(&queue.RecoverCommand{}, false)
	settleAll(m, stale, queue.Accepted)
	if m.Transfers() != pending {
		return errors.New("a response from before a recovery settles transfers")
	}
	return checkRunsOut(m, queue.Rejected)
}
