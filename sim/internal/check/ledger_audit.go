package check

import (
	"slices"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// The audit follows each message by its body, which is unique and survives a redrive. After the drain:
//
//   - A message whose send was kept, or that an import restored, must have been deleted by a command that was kept. It may be missing only
//     if a recovery discarded its arrival in a shard, alone or with its queue.
//   - A message whose delete was kept must not have been delivered since. It may return only if an import restored it, or a recovery
//     discarded the end of its transfer.
//
// Moves within a shard do not appear in the log. Where they matter, a message may be in any queue that is linked to its own by redrive
// policies or move tasks.
type audit struct {
	*ledger
	links      map[string]string      // a forest of linked queues
	received   map[string]auditedCopy // by receipt handle
	latest     map[string]string      // the handle of each message ID's latest receive that was kept
	receives   map[string]int         // by queue: the entry of the latest receive
	deleted    map[auditedCopy]bool   // certainly; the keys have only a queue and an ID
	handled    map[string]bool        // bodies for which a delete was kept
	mayBeLost  map[string]bool        // bodies
	mayReturn  map[string]bool        // bodies
	lostBefore map[string]int         // by root of linked queues: messages sent before this entry may be lost
	forked     map[string]bool        // roots of linked queues of which a recovery has kept states from different times
}

type auditedCopy struct {
	queue, id, body string
	entry           int
}

// audit accounts for all messages of a run with a recovery.
func (l *ledger) audit() {
	a := &audit{
		ledger: l, links: map[string]string{}, received: map[string]auditedCopy{}, latest: map[string]string{}, receives: map[string]int{},
		deleted: map[auditedCopy]bool{}, handled: map[string]bool{}, mayBeLost: map[string]bool{}, mayReturn: map[string]bool{},
		lostBefore: map[string]int{}, forked: map[string]bool{},
	}
	l.checkMigrations()
	a.findLinks()
	a.findCosts()
	stored := a.auditCopies()
	for i, e := range l.entries {
		if got, ok := e.response.(*wire.ReceiveMessageResponse); ok {
			a.receive(i, got)
		} else if !e.discarded {
			a.delete(e)
			stored = append(stored, storedBy(i, e)...)
		}
	}
	for _, m := range l.imported {
		stored = append(stored, auditedCopy{m.Queue, "imported " + m.ID, m.Body, len(l.entries)})
	}
	seen := map[string]bool{} // a FIFO queue acknowledges a duplicate with the original's ID
	for _, id := range l.originals {
		seen[id] = true
	}
	for _, m := range stored {
		isFirst := !seen[m.id]
		seen[m.id] = true
		isForced := m.entry < len(l.entries) && l.entries[m.entry].forced
		if isFirst && !isForced && !a.handled[m.body] && !a.mayBeLost[m.body] && m.entry >= a.lostBefore[a.root(m.queue)] {
			engine.Violate(model.Durable, m.queue,
				"message %s (%.20s) is lost, although no recovery has discarded its send or its arrival in a shard",
				m.id, m.body)
		}
	}
}

// checkMigrations checks that no queue has arrived in a shard twice. Until then its recovered parent would have served an old copy.
func (l *ledger) checkMigrations() {
	type arrival struct {
		shard node.ShardID
		queue string
	}
	arrived, latest := map[arrival]bool{}, map[node.ShardID]uint64{}
	for _, e := range l.entries {
		cmd, ok := e.cmd.(*queue.IngestCommand)
		got, _ := e.response.(*queue.IngestResponse)
		if !ok || e.discarded || e.forced || !cmd.IsFinal() || cmd.Number <= latest[e.at.Shard] || got.Ingested != cmd.Number {
			continue
		}
		if arrived[arrival{e.at.Shard, cmd.QueueName()}] {
			engine.Violate(model.AtomicMoves, cmd.QueueName(), "a recovered shard kept the queue, although %v already had it",
				model.Shard(e.at.Shard))
		}
		arrived[arrival{e.at.Shard, cmd.QueueName()}], latest[e.at.Shard] = true, cmd.Number
	}
}

func (a *audit) root(name string) string {
	for a.links[name] != "" {
		name = a.links[name]
	}
	return name
}

func (a *audit) isLinked(name string) bool {
	return slices.ContainsFunc(a.env.Queues, func(other string) bool { return other != name && a.root(other) == a.root(name) })
}

func (a *audit) findLinks() {
	for _, e := range a.entries {
		target := ""
		switch r := e.cmd.(type) {
		case *wire.CreateQueueRequest:
			target = inspect.RedriveTarget(r.Attributes)
		case *wire.SetQueueAttributesRequest:
			target = inspect.RedriveTarget(r.Attributes)
		case *wire.StartMessageMoveTaskRequest:
			target = r.Destination
		}
		if from, to := a.root(e.cmd.Resource().Key()), a.root(target); target != "" && from != to {
			a.links[from] = to
		}
	}
}

// findCosts finds the messages and queues that the discarded commands may have cost.
func (a *audit) findCosts() {
	settled := map[route]uint64{} // by source and target: the transfers before this number were settled before the source's recovery
	isRecovered := map[uint32]bool{}
	for _, e := range a.entries {
		switch shard := uint32(e.at.Shard); cmd := e.cmd.(type) {
		case *queue.RecoverCommand:
			isRecovered[shard] = true
		case *queue.SettleCommand:
			if way := (route{shard, cmd.To}); !e.discarded && !isRecovered[shard] {
				settled[way] = max(settled[way], cmd.First+uint64(len(cmd.Outcomes)))
			}
		}
	}
	for i, e := range a.entries {
		switch cmd := e.cmd.(type) {
		case *queue.AcceptCommand:
			from := queue.TargetShard(cmd.From)
			for n, t := range cmd.Transfers {
				if e.discarded {
					a.env.Probe(ProbeLostArrival)
					a.mayBeLost[t.Body()] = true
				}
				isUnsettled := isRecovered[from] && !cmd.FollowsRecovery() && cmd.First+uint64(n) >= settled[route{from, cmd.To}]
				a.mayReturn[t.Body()] = a.mayReturn[t.Body()] || isUnsettled || t.Reason == queue.Restored
			}
		case *queue.IngestCommand:
			if e.discarded && cmd.IsFinal() {
				a.env.Probe(ProbeLostMigration)
				a.lostBefore[a.root(cmd.QueueName())] = i
			}
		case *queue.RecoverCommand:
			for _, name := range cmd.Moved {
				if a.isLinked(name) {
					a.lostBefore[a.root(name)], a.forked[a.root(name)] = i, true
				}
			}
		}
	}
}

// receive notes the messages of a receive.
func (a *audit) receive(i int, got *wire.ReceiveMessageResponse) {
	e := a.entries[i]
	name := e.cmd.Resource().Key()
	for _, m := range got.Messages {
		a.received[m.ReceiptHandle] = auditedCopy{name, m.MessageID, m.Body, i}
		if e.discarded {
			continue
		}
		a.latest[m.MessageID] = m.ReceiptHandle
		if a.deleted[auditedCopy{queue: name, id: m.MessageID}] && !a.mayReturn[m.Body] && !a.forked[a.root(name)] && !isRetry(e.cmd) {
			engine.Violate(model.FinalDelete, name, "message %s was delivered again, although no recovery has discarded its delete", m.MessageID)
		}
	}
	if !e.discarded {
		a.receives[name] = i
	}
}

// isRetry reports whether a receive may repeat the response to an earlier attempt.
func isRetry(cmd wire.Request) bool {
	return cmd.(*wire.ReceiveMessageRequest).ReceiveRequestAttemptID != ""
}

// delete notes the deletes of a command. One has certainly removed its message if it had the latest handle, and no receive can have moved
// the message since.
func (a *audit) delete(e ledgerEntry) {
	batch, isBatch := e.response.(*wire.BatchResponse)
	if _, isRedirected := e.response.(*queue.Redirect); isRedirected {
		return
	}
	for _, handle := range inspect.DeletedHandles(e.cmd) {
		m := a.received[handle]
		if m.queue != e.cmd.Resource().Key() {
			continue
		}
		a.handled[m.body] = true
		if a.latest[m.id] == handle && (!isBatch || len(batch.Failed) == 0) && (!a.isLinked(m.queue) || a.receives[m.queue] == m.entry) {
			a.deleted[auditedCopy{queue: m.queue, id: m.id}] = true
		}
	}
}

// storedBy returns the messages that a command has acknowledged.
func storedBy(i int, e ledgerEntry) (all []auditedCopy) {
	switch got := e.response.(type) {
	case *wire.SendMessageResponse:
		all = append(all, auditedCopy{e.cmd.Resource().Key(), got.MessageID, e.cmd.(*wire.SendMessageRequest).MessageBody, i})
	case *wire.SendMessageBatchResponse:
		for _, entry := range e.cmd.(*wire.SendMessageBatchRequest).Entries {
			for _, ok := range got.Successful {
				if ok.ID == entry.ID {
					all = append(all, auditedCopy{e.cmd.Resource().Key(), ok.MessageID, entry.MessageBody, i})
				}
			}
		}
	}
	return all
}
