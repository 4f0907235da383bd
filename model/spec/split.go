package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// splitState is what a shard knows of splits.
type splitState struct {
	told    bool        // that the cluster has more shards than it began with
	shards  uint32      // queues leave for those below this one
	left    uint64      // number of the latest queue that has begun to leave
	copied  string      // its name, until it has left
	leaving *queueState // the same, from when it stands still
	since   wire.Time
	came    uint64
}

func (s *Spec) isFrozen(name string) bool {
	return s.split.leaving != nil && s.split.leaving.name == name
}

// isRedirected says whether the queue of a name is in a later shard or on its way there. A name that is rejected stays as long.
func (s *Spec) isRedirected(name string) bool {
	if s.isFrozen(name) {
		return true
	}
	at, ok := s.deleted[name]
	isRejected := ok && s.now < at+wire.Time(s.config.DeletedQueueWindow)
	return s.split.shards > 0 && s.queue(name) == nil && !isRejected && s.config.Sharding.Next(name, s.shard) < s.split.shards
}

// shardFor is the shard that a message is sent to for a queue: this one if the queue is here, or nowhere.
func (s *Spec) shardFor(name string) uint32 {
	switch {
	case s.queue(name) != nil:
		return s.shard
	case s.isRedirected(name):
		return s.config.Sharding.Next(name, s.shard)
	}
	return s.config.Sharding.First(name)
}

func (s *Spec) isLocal(queue string) bool { return s.shardFor(queue) == s.shard }

// checkRedirect checks whether a request must be made in another shard, and says whether it is.
func (s *Spec) checkRedirect(req wire.Request, a reply) (is bool, v *model.Violation) {
	_, is = a.response.(*model.Redirect)
	if _, listing := req.(*wire.ListDeadLetterSourceQueuesRequest); req.Queue() == "" || listing || is == s.isRedirected(req.Queue()) {
		return is, nil
	}
	return is, violated(model.AtomicMoves, req.Queue(), "", "%s returned %s, want a redirect to another shard: %t", req.Action(),
		describeReply(a),
		!is)
}

// doSplit carries out a command about splits, and says whether it is one.
func (s *Spec) doSplit(req wire.Request, a reply) (is bool, v *model.Violation) {
	switch r := req.(type) {
	case *model.Split:
		s.split.told = true
		if r.Migrate {
			s.split.shards = max(s.split.shards, r.Shards)
		}
	case *model.Copy:
		if s.split.copied == "" && s.queue(r.Name) != nil && s.config.Sharding.Next(r.Name, s.shard) < s.split.shards {
			s.split.left++
			s.split.copied = r.Name
		}
	case *model.Freeze:
		v = s.freeze(a)
	case *model.Ingest:
		v = s.ingest(r, a)
	case *model.Cutover:
		if r.Number == s.split.left {
			s.split.copied, s.split.leaving = "", nil
		}
	default:
		return false, nil
	}
	return true, v
}

func (s *Spec) freeze(a reply) *model.Violation {
	if a.err != nil {
		return nil
	}
	name := s.split.copied
	i, exists := s.index(name)
	if !exists || s.hasTransfers(s.queues[i]) {
		return violated(model.AtomicMoves, name, "", "frozen on %v, but it is missing (exists: %t) or has messages in transfer",
			model.Shard(s.shard),
			exists)
	}
	s.split.leaving, s.split.since = s.queues[i], s.now
	s.queues = slices.Delete(s.queues, i, i+1)
	return nil
}

// hasTransfers says whether messages of a queue are in transfer.
func (s *Spec) hasTransfers(q *queueState) bool {
	for _, h := range s.outboxes { // order: any one will do
		if slices.ContainsFunc(h.entries[h.settled:], func(p *outboxEntry) bool { return p.message.queue == q }) {
			return true
		}
	}
	return false
}

// parent is the shard that queues come from.
func (s *Spec) parent() *Spec { return s.shards.Spec(s.config.Sharding.Parent(s.shard)) }

func (s *Spec) ingest(r *model.Ingest, a reply) *model.Violation {
	got, v := accepted[*model.Ingested](a, model.AtomicMoves, "", r.Action())
	if v != nil || got.Number < r.Number || r.Number <= s.split.came {
		return v
	}
	from := s.parent()
	q := from.split.leaving
	if got.Number != r.Number || r.Number != from.split.left || q == nil || s.now < from.split.since {
		return violated(model.AtomicMoves, "", "", "migration %d from %v completed at %d, but the latest migration is %d, frozen at %d",
			got.Number,
			model.Shard(from.shard),
			s.now, from.split.left, from.split.since)
	}
	s.split.came = r.Number
	if s.queue(q.name) != nil {
		return violated(model.AtomicMoves, q.name, "", "migrated from %v, but it already exists on %v", model.Shard(from.shard),
			model.Shard(s.shard))
	}
	s.numbered++
	q.serial = s.numbered
	i, _ := s.index(q.name)
	s.queues = slices.Insert(s.queues, i, q)
	s.adopt(from, q)
	s.advance(s.now) // what was due since
	return nil
}

// adopt takes over what another shard knows of the messages of a queue.
func (s *Spec) adopt(from *Spec, q *queueState) {
	for id, m := range from.ids { // order: each by itself
		if m.queue == q {
			s.ids[id] = m
		}
	}
	for _, t := range q.tasks {
		s.taskHandles[t.handle] = true
	}
}

// forward follows the queue of a message to a later shard. If that is this one, the message may have arrived, and it says so.
func (s *Spec) forward(p *outboxEntry, from uint32) (passed, arrived bool) {
	to := s.config.Sharding.Next(p.target, from)
	if to == s.shard {
		if !s.isRedirected(p.target) {
			return false, s.acceptTransfer(p, p.target)
		}
		to = s.config.Sharding.Next(p.target, s.shard)
	}
	h := s.outbox(to)
	next := *p
	next.passed, next.withdrawn = false, false
	h.entries = append(h.entries, &next)
	return true, false
}

// withLeaving are the queues that are here, also one that is leaving.
func (s *Spec) withLeaving() []*queueState {
	if s.split.leaving == nil {
		return s.queues
	}
	i, _ := s.index(s.split.leaving.name)
	return slices.Insert(slices.Clone(s.queues), i, s.split.leaving)
}

// hasArrived says whether the queue that is leaving is complete in its new shard.
func (s *Spec) hasArrived() bool {
	return s.shards.Spec(s.config.Sharding.Next(s.split.leaving.name, s.shard)).split.came >= s.split.left
}

// exists says whether some shard has a queue of a name.
func (g *cluster) exists(name string) bool {
	for _, s := range g.specs { // order: any one will do
		if s.queue(name) != nil || s.isFrozen(name) {
			return true
		}
	}
	return false
}
