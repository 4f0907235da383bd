package spec

import (
	"sqsd/model"
	"sqsd/wire"
)

// acceptImport restores the messages of an import that the shard does not have yet. The commands carry their content.
func (s *Spec) acceptImport(req *model.Accept, a reply) *model.Violation {
	h := s.shards.Spec(req.From).outbox(s.shard)
	if req.First > uint64(len(h.accepted)) {
		return violated(model.AtomicMoves, "", "", "gap in an import: got message number %d, want at most %d", req.First, len(h.accepted))
	}
	h.first = max(h.first, req.First)
	for i, t := range req.Transfers {
		if req.First+uint64(i) < uint64(len(h.accepted)) {
			continue
		}
		if s.isFrozen(t.Target) {
			break
		}
		h.accepted = append(h.accepted, t.Restored != nil && s.restore(t.Restored))
	}
	return h.checkOutcomes(a, model.AtomicMoves)
}

// restore adds a message of a backup to its queue, or transfers it to the shard that the queue has migrated to. It reports whether the
// message was accepted.
func (s *Spec) restore(b *model.BackupMessage) bool {
	m := &message{
		queue: s.queue(b.Queue), id: b.ID, sender: b.Sender, sentAt: min(b.Sent, s.now), firstSent: b.FirstSent,
		visibleAt: max(b.Due, s.now), receives: b.Receives, firstAt: b.FirstReceived, dedupID: b.DeduplicationID, fate: stored,
		content: &wire.NewMessage{
			MessageBody: b.Body, MessageGroupID: b.Group, MessageAttributes: b.Attributes, MessageSystemAttributes: b.System,
		},
	}
	if b.DeadLetterOf != "" {
		m.source = s.arn(b.DeadLetterOf)
	}
	switch {
	case s.isRedirected(b.Queue):
		m.queue = &queueState{} // it comes from no queue, and cannot return to one
		h := s.outbox(s.shardFor(b.Queue))
		h.entries = append(h.entries, &outboxEntry{message: m, target: b.Queue, restored: b})
	case m.queue == nil:
		return false
	case s.now < m.sentAt+m.queue.seconds(wire.AttrMessageRetentionPeriod): // an expired message is omitted, and not counted
		s.append(m)
	}
	return true
}
