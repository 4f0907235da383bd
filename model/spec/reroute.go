package spec

import "slices"

// Once a shard knows that a split is complete, its new transfers skip the queue's old shard. They must not overtake those that the old
// shard has yet to forward, so they are held: they have no number, and cannot arrive. The specification releases them as early as the order
// allows. A server may take longer, which does not change their numbers.

// entryShard returns the first shard that a new transfer to a queue visits.
func (s *Spec) entryShard(queue string) uint32 {
	return s.config.Sharding.Owner(queue, max(int(s.split.settled), s.config.Sharding.Initial, 1))
}

// mayVisit reports whether a new transfer to a queue may pass through a shard.
func (s *Spec) mayVisit(shard uint32, queue string) bool {
	return s.mayHold(shard, queue) && shard >= s.entryShard(queue)
}

// awaitsForwarded reports whether an unsettled transfer to an earlier shard may be forwarded to a route.
func (s *Spec) awaitsForwarded(r route) bool {
	return slices.ContainsFunc(s.handovers(), func(h *handover) bool {
		follows := func(queue string) bool { return h.to < s.entryShard(queue) && s.mayHold(r.to, queue) }
		switch {
		case h.to >= r.to || h.forCopies != r.forCopies:
			return false
		case h.forCopies:
			return slices.ContainsFunc(s.copyOutboxes[h.to].copies[h.settled:], func(c *topicCopy) bool { return follows(c.queue) })
		}
		return slices.ContainsFunc(s.outboxes[h.to].entries[h.settled:], func(p *outboxEntry) bool {
			return p.restored == nil && follows(p.target)
		})
	})
}

// holdIfBehind must be called after a new transfer is added to a route.
func (s *Spec) holdIfBehind(h *handover) {
	if h.held > 0 || (s.split.settled > 0 && s.awaitsForwarded(h.route)) {
		h.held++
	}
}

// releaseHeld must be called after transfers are settled.
func (s *Spec) releaseHeld() {
	for _, h := range s.handovers() {
		if h.held > 0 && !s.awaitsForwarded(h.route) {
			h.held = 0
		}
	}
}
