package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// repairLimits names the queues in which a repair may quarantine live messages or restore removed ones. It replays the end of the log on
// the remains of a checkpoint, so commands may have other results than they had originally. The limits do not predict which. They follow
// from the repair's report and from how queues are connected, as in "Repair" of docs/reference/recovery-rules.md:
//
//	a queue that                                            may quarantine  may restore
//	moves can connect to a reported queue or unnamed loss   any message     any message
//	subscribes to a topic in the shard of a reported topic  none            any message
//	is reported as ambiguous                                none            any message
//	is reported otherwise                                   none            see mayBeLeftOver
type repairLimits struct {
	mayQuarantine, mayRestore map[string]bool
}

func (g *cluster) repairLimits(r *model.Repair, log []model.Commit) repairLimits {
	l := repairLimits{map[string]bool{}, map[string]bool{}}
	diverged := map[string]bool{} // queues in which the replay may differ from the original run
	for _, q := range r.Affected {
		diverged[q.Name] = true
		l.mayRestore[q.Name] = l.mayRestore[q.Name] || q.Ambiguous
	}

	// The log identifies moves only by number, so a difference at one end of a link can reach the other.
	links := moveLinks(log)
	for spreads := true; spreads; {
		spreads = false
		for _, link := range links {
			if diverged[""] || diverged[link[0]] || diverged[link[1]] {
				for _, name := range link {
					spreads = spreads || !diverged[name]
					diverged[name] = true
					l.mayQuarantine[name] = true
					l.mayRestore[name] = true
				}
			}
		}
	}

	// The topics of a shard share its outboxes, so a surplus copy from one can leave that of another pending.
	topics := topicsBesideReported(r, log)
	for _, c := range log {
		if req, ok := c.Request.(*wire.SubscribeRequest); ok && topics[req.Resource()] {
			l.mayRestore[QueueOf(req.Endpoint)] = true
		}
	}
	return l
}

// topicsBesideReported returns the topics that have been in the same shard as a reported topic, which includes that topic.
func topicsBesideReported(r *model.Repair, log []model.Commit) map[wire.Resource]bool {
	shards := map[uint32]bool{}
	for _, c := range log {
		if of := c.Request.Resource(); of.Kind == wire.TopicKind && isReported(r, of.Key()) {
			shards[c.At.Shard] = true
		}
	}

	topics := map[wire.Resource]bool{}
	for _, c := range log {
		if of := c.Request.Resource(); of.Kind == wire.TopicKind && shards[c.At.Shard] {
			topics[of] = true
		}
	}
	return topics
}

// isReported reports whether a repair has reported a queue or topic or, for an empty name, a loss that it cannot name.
func isReported(r *model.Repair, name string) bool {
	return slices.ContainsFunc(r.Affected, func(q model.AffectedQueue) bool { return q.Name == name })
}

// mayBeLeftOver reports whether a removed message may survive in a reported queue that is not ambiguous. A dead letter may, because its
// position can differ in the replay. So may a message that expired after the checkpoint, because the replay can be behind with its expiry.
// Nor can the replay tell whether an undelete had failed, for the consumers of a FIFO group or for an outdated position, or whether one
// before the checkpoint had outdated the handle of a delete.
func (g *cluster) mayBeLeftOver(r *model.Repair, log []model.Commit, got *model.BackupMessage) bool {
	if !isReported(r, got.Queue) {
		return false
	}

	for _, s := range g.specs { // order: any match gives the same result
		m := s.ids[got.ID]
		if m == nil || m.queue.name != got.Queue {
			continue
		}

		checkpoint := checkpointTime(r, log, s.shard)
		mayLookUndeleted := m.fate == deleted && (m.queue.hasKept || m.queue.keepsFor() > 0) && m.current != nil && m.current.at <= checkpoint
		if (m.fate == expired || mayLookUndeleted) && m.fateAt >= checkpoint {
			return true
		}
	}
	return got.DeadLetterOf != "" || replaysFailedUndelete(r, log, got)
}

// replaysFailedUndelete reports whether a repair has replayed an undelete that named a message, but had not restored it.
func replaysFailedUndelete(r *model.Repair, log []model.Commit, m *model.BackupMessage) bool {
	return slices.ContainsFunc(log, func(c model.Commit) bool {
		req, isUndelete := c.Request.(*wire.UndeleteRequest)
		if !isUndelete || req.Resource().Name != m.Queue || c.At.Index <= r.Checkpoints[c.At.Shard].Index {
			return false
		}

		isNamed := slices.ContainsFunc(req.Messages, func(ref wire.MessageRef) bool { return ref.ID == m.ID })
		got, isServed := c.Response.(*wire.BatchResponse)
		return isNamed && !(isServed && slices.ContainsFunc(got.Successful, func(e wire.BatchResultEntry) bool { return e.ID == m.ID }))
	})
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

// hasLostRecipient reports whether m is a pending copy from a topic whose outbox entry is unreadable. Its body may still be readable,
// because an outbox stores the body only with a message's last copy.
func (s *Spec) hasLostRecipient(r *model.Repair, m *message) bool {
	return isReported(r, "") && slices.ContainsFunc(r.Checkpoints[s.shard].UnreadableCopies, func(e model.OutboxEntry) bool {
		c := s.copyOutboxes[e.To].copies[e.Number]
		return c.MessageID == m.id && (c.queue == m.queue.name || c.deadLetterQueue == m.queue.name)
	})
}

// moveLinks returns the pairs of queues that a redrive policy or a move task in the log connects.
func moveLinks(log []model.Commit) (links [][2]string) {
	queueOf := map[string]string{}       // by subscription ID
	subscribers := map[string][]string{} // by dead-letter queue
	addSubscriber := func(id string, attributes wire.Pairs) {
		target := DeadLetterQueue(attributes)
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
		case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest:
			if target := DeadLetterQueue(model.QueueAttributes(req)); target != "" {
				links = append(links, [2]string{req.Resource().Name, target})
			}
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
