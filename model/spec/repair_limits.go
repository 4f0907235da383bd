package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// repairLimits names the queues in which a repair may drop live messages or restore removed ones, as "A single-node server" of
// docs/corruption.md states. A repair replays the end of the log on the remains of a checkpoint, so commands may have different results
// than they had originally.
type repairLimits struct {
	maySetAside, mayRestore map[string]bool
}

func (g *cluster) repairLimits(r *model.Repair, log []model.Commit) repairLimits {
	l := repairLimits{map[string]bool{}, map[string]bool{}}
	diverged := map[string]bool{} // queues in which the replay may differ from the original run
	for _, q := range r.Affected {
		diverged[q.Name] = true
		l.mayRestore[q.Name] = l.mayRestore[q.Name] || q.Ambiguous
	}
	for _, shard := range shardsWithAbandonedEntry(log) {
		for _, q := range g.Spec(shard).withLeaving() {
			diverged[q.name], l.mayRestore[q.name] = true, true
		}
	}
	links := moveLinks(log)
	if !g.haveMoved() && !emptiesTarget(log, links) {
		for _, link := range links { // a message that only the replay moves shifts the target's later messages, whose deletes then miss
			l.mayRestore[link[1]] = l.mayRestore[link[1]] || diverged[link[0]]
		}
		for _, name := range redrivenToLostQueues(r, log, links) {
			l.mayRestore[name] = true
		}
		return l
	}
	// A receive in a diverged queue may move different messages than it did originally, and the log identifies moves only by number.
	for spreads := true; spreads; {
		spreads = false
		for _, link := range links {
			if diverged[""] || diverged[link[0]] || diverged[link[1]] {
				for _, name := range link {
					spreads = spreads || !diverged[name]
					diverged[name], l.maySetAside[name], l.mayRestore[name] = true, true, true
				}
			}
		}
	}
	return l
}

// redrivenToLostQueues returns the sources of the replayed move tasks whose target the repair may have recreated. Such a task can move
// messages although it originally found no target. Later receives in its source then return other messages, whose deletes miss.
func redrivenToLostQueues(r *model.Repair, log []model.Commit, links [][2]string) (sources []string) {
	if !isReported(r, "") { // a repair recreates queues only if it may have lost their names
		return nil
	}
	for _, c := range log {
		task, isTask := c.Request.(*wire.StartMessageMoveTaskRequest)
		from, hasCheckpoint := r.Checkpoints[c.At.Shard]
		if !isTask || !hasCheckpoint || c.At.Index <= from.Index {
			continue
		}
		isTarget := func(q model.AffectedQueue) bool {
			return q.Ambiguous && slices.Contains(links, [2]string{task.Source, q.Name})
		}
		if slices.ContainsFunc(r.Affected, isTarget) {
			sources = append(sources, task.Source)
		}
	}
	return sources
}

// isReported reports whether a repair has reported a queue or topic or, for an empty name, a loss that it cannot name.
func isReported(r *model.Repair, name string) bool {
	return slices.ContainsFunc(r.Affected, func(q model.AffectedQueue) bool { return q.Name == name })
}

// mayBeLeftOver reports whether a single message may survive a repair, although its queue permits no restored messages in general.
func (g *cluster) mayBeLeftOver(r *model.Repair, log []model.Commit, got *model.BackupMessage) bool {
	return mayKeepDeadLetter(r, got) || g.mayAwaitExpiry(r, log, got) || g.mayBeRepublished(r, log, got)
}

// mayAwaitExpiry reports whether got is a message of a corrupt queue that expired after the checkpoint. Expiry proceeds in steps
// (docs/clocks.md), and the replay may have spent them on messages whose deletes it applies only at its end.
func (g *cluster) mayAwaitExpiry(r *model.Repair, log []model.Commit, got *model.BackupMessage) bool {
	for _, s := range g.specs { // order: any match gives the same result
		m := s.ids[got.ID]
		if m != nil && m.fate == expired && m.queue.name == got.Queue && m.fateAt >= checkpointTime(r, log, s.shard) {
			return isReported(r, got.Queue)
		}
	}
	return false
}

// checkpointTime returns the time of a shard's last command that a repair did not replay, or 0 if there is none.
func checkpointTime(r *model.Repair, log []model.Commit, shard uint32) wire.Time {
	for _, c := range slices.Backward(log) {
		if c.At.Shard == shard && c.At.Index <= r.Checkpoints[shard].Index {
			return c.At.Time
		}
	}
	return 0
}

// mayKeepDeadLetter reports whether got is a dead letter in a corrupt queue. A subscription's refusals, like a queue's moves, can differ in
// the replay, so a logged delete may not identify a dead letter by its position.
func mayKeepDeadLetter(r *model.Repair, got *model.BackupMessage) bool {
	return got.DeadLetterOf != "" && isReported(r, got.Queue)
}

// hasLostRecipient reports whether m is a pending copy from a topic whose outbox entry is unreadable. Its body may still be readable,
// because an outbox stores the body only with a message's last copy.
func (s *Spec) hasLostRecipient(r *model.Repair, m *message) bool {
	return isReported(r, "") && slices.ContainsFunc(r.Checkpoints[s.shard].UnreadableCopies, func(e model.OutboxEntry) bool {
		c := s.deliveries[e.To].copies[e.Number]
		return c.MessageID == m.id && (c.queue == m.queue.name || c.deadLetterQueue == m.queue.name)
	})
}

// mayBeRepublished reports whether got may be a surplus copy from the replay. A corrupt topic may execute a Publish that it originally
// deduplicated or rejected for stale filters. The log settles copies by number, so the surplus that remains in the outbox may also stem
// from a later Publish in the same shard.
func (g *cluster) mayBeRepublished(r *model.Repair, log []model.Commit, got *model.BackupMessage) bool {
	for _, s := range g.specs { // order: any match gives the same result
		if s.ids[got.ID] != nil {
			return false // a pending copy has a new ID
		}
	}
	subscribed, diverged := map[string]bool{}, map[uint32]bool{} // by topic, and by shard
	for _, c := range log {
		switch req := c.Request.(type) {
		case *wire.SubscribeRequest:
			subscribed[req.Name] = subscribed[req.Name] || QueueOf(req.Endpoint) == got.Queue
		case *wire.PublishRequest:
			if from, ok := r.Checkpoints[c.At.Shard]; ok && c.At.Index > from.Index && isReported(r, req.Resource().Key()) {
				diverged[c.At.Shard] = true
			}
			hasBody := func(e wire.PublishEntry) bool { return e.MessageBody == got.Body }
			if diverged[c.At.Shard] && subscribed[req.Name] && slices.ContainsFunc(req.Entries, hasBody) {
				return true
			}
		}
	}
	return false
}

// shardsWithAbandonedEntry returns the shards in which a leader's last entry was skipped because too many timers were due. Only the
// retry in the next entry marks an entry as skipped, so a repair executes this one.
func shardsWithAbandonedEntry(log []model.Commit) (shards []uint32) {
	next := map[uint32]uint64{} // by shard: the index of the command that follows
	for _, c := range slices.Backward(log) {
		if c.At.Proposer == 0 && next[c.At.Shard] != c.At.Index+1 && !slices.Contains(shards, c.At.Shard) {
			shards = append(shards, c.At.Shard)
		}
		next[c.At.Shard] = c.At.Index
	}
	return shards
}

// moveLinks returns the pairs of queues that a redrive policy or a move task in the log connects.
func moveLinks(log []model.Commit) (links [][2]string) {
	addPolicy := func(queue string, attributes wire.Pairs) {
		text, _ := attributes.Get(wire.AttrRedrivePolicy)
		if policy, err := wire.ParseRedrivePolicy(text); text != "" && err == nil {
			_, _, target, _ := wire.ParseARN(policy.TargetARN)
			links = append(links, [2]string{queue, target})
		}
	}
	queueOf, subscribers := map[string]string{}, map[string][]string{} // by subscription ID, and by dead-letter queue
	addSubscriber := func(id string, attributes wire.Pairs) {
		target := QueueOf(wire.DeadLetterARN(attributes))
		subscribers[target] = append(subscribers[target], queueOf[id])
	}
	for _, c := range log {
		switch req := c.Request.(type) {
		case *wire.SubscribeRequest:
			if got, ok := c.Response.(*wire.SubscribeResponse); ok {
				queueOf[got.ID] = QueueOf(req.Endpoint)
				addSubscriber(got.ID, req.Attributes)
			}
		case *wire.SetSubscriptionAttributesRequest:
			addSubscriber(req.ID, req.Attributes)
		case *wire.CreateQueueRequest:
			addPolicy(req.QueueName, req.Attributes)
		case *wire.SetQueueAttributesRequest:
			addPolicy(req.Name, req.Attributes)
		case *wire.StartMessageMoveTaskRequest:
			targets := []string{req.Destination}
			if req.Destination == "" { // other messages return along a queue's redrive policy
				targets = subscribers[req.Source]
			}
			for _, target := range targets {
				links = append(links, [2]string{req.Source, target})
			}
		}
	}
	return links
}

// emptiesTarget reports whether the log purges or deletes the target of a link. The replay may have moved a message there for the first
// time.
func emptiesTarget(log []model.Commit, links [][2]string) bool {
	return slices.ContainsFunc(log, func(c model.Commit) bool {
		switch c.Request.(type) {
		case *wire.DeleteQueueRequest, *wire.PurgeQueueRequest:
			return c.Err == nil && slices.ContainsFunc(links, func(link [2]string) bool { return link[1] == c.Request.Resource().Key() })
		}
		return false
	})
}

// haveMoved reports whether messages have moved between queues, or a queue has left its shard. The replay may move a message into such a
// queue for the first time, but the queue's new shard has the original copy.
func (g *cluster) haveMoved() bool {
	for _, s := range g.specs { // order: any match gives the same result
		all := s.past
		for _, q := range s.queues {
			all.Add(&q.happened)
		}
		for _, h := range s.outboxes { // order: a sum
			all.Moved += uint64(len(h.entries))
		}
		if all.DeadLettered+all.Moved > 0 || s.split.left > 0 {
			return true
		}
	}
	return false
}
