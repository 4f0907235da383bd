package spec

import (
	"slices"
	"sort"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// level is the state by which a leader admits sends, publishes and receives. It is zero for a missing queue or topic.
type level struct {
	isFull   bool
	isCopied bool // a split is copying the queue
	isEmpty  bool // it is a queue without messages
	mayMove  bool // a move task of its shard has messages for it, and can add them in any entry
}

func (a *admission) recordLevels(s *Spec, at int) {
	if a.levels[s.shard] == nil {
		a.levels[s.shard] = map[string]timeline[level]{}
	}
	levels := a.levels[s.shard]
	targets := s.moveTargets()

	set := func(key string, now level) {
		if t := levels[key]; len(t.values) == 0 || t.values[len(t.values)-1] != now {
			levels[key] = t.with(at, now)
		}
	}

	for _, q := range s.queues {
		limit := s.sizeLimit(q)
		set(q.name, level{
			isFull:   limit > 0 && q.bytes >= limit,
			isCopied: s.split.copying && s.split.latest == q.name, isEmpty: len(q.messages) == 0, mayMove: slices.Contains(targets, q.name),
		})
	}

	for _, t := range s.topics { // order: topics are independent
		set(t.key(), level{isFull: s.hasFullOutbox(t)})
	}

	if len(levels) == len(s.queues)+len(s.topics) {
		return
	}
	for key := range levels { // order: keys are independent
		if r := wire.ResourceOf(key); s.queue(key) == nil && (r.Kind != wire.TopicKind || s.topics[r.Name] == nil) {
			set(key, level{})
		}
	}
}

// moveTargets returns the queues for which active move tasks have messages left.
func (s *Spec) moveTargets() (names []string) {
	for _, q := range s.queues {
		if t := q.active(); t != nil {
			names = lists.AppendNew(names, lists.Map(lists.Filter(q.messages, t.mayMove), t.targetOf)...)
		}
	}
	return names
}

// hasFullOutbox reports whether too many copies are pending for a shard that the topic's copies may pass through.
func (s *Spec) hasFullOutbox(t *topicState) bool {
	for to, h := range s.copyOutboxes { // order: any match gives the same result
		if limit := s.config.MaxPendingCopies; limit == 0 || len(h.copies)-h.settled < limit {
			continue
		}
		for _, b := range t.subscriptions { // order: any match gives the same result
			if s.mayVisit(to, QueueOf(b.endpoint)) || s.mayVisit(to, b.deadLetterQueue()) {
				return true
			}
		}
	}
	return false
}

// checkLevel checks that no limit required the leader to reject a command, and that a short poll had a reason to be logged.
func (a *admission) checkLevel(c *model.Commit, w window, during model.Span) *model.Violation {
	resource := c.Request.Resource()
	key := resource.Key()
	t := a.levels[c.At.Shard][key]

	// A leader must count the sends that its followers have acknowledged. It need not foresee that dead letters or moves in the entries that
	// it has not applied will fill the queue: a limit is approximate by the commands in progress anyway.
	sized := ""
	if wire.IsSend(c.Request) && a.wasChangedBySend(t, w.from) {
		sized = key
	}
	always := func(condition func(level) bool) bool {
		return t.holds(w, condition).always && t.holds(a.seenByLeader(w, c.At.Shard, c.At.Proposer, sized, during), condition).always
	}

	switch r, isReceive := c.Request.(*wire.ReceiveMessageRequest); {
	case isReceive:
		mayBeRetry := wire.IsFIFO(key) && r.ReceiveRequestAttemptID != ""
		if r.WaitTimeSeconds.Or(1) == 0 && !mayBeRetry && always(func(l level) bool { return l.isEmpty && !l.mayMove }) {
			return violated(model.GracefulOverload, key, "", "a short poll was written to the log, although the queue was empty")
		}
	case !wire.IsSend(c.Request) || !always(func(l level) bool { return l.isFull }):
	case resource.Kind == wire.TopicKind:
		return violated(model.GracefulOverload, key, "",
			"%s was accepted, although %d or more copies waited for a subscriber's shard throughout the request", c.Request.Action(),
			a.h.Config.MaxPendingCopies)
	default:
		return violated(model.NoSilentCorruption, key, "", "%s was accepted, although the queue was at its size limit throughout the request",
			c.Request.Action())
	}
	return nil
}

// wasChangedBySend reports whether a send alone has brought a queue to the level that it has at some time.
func (a *admission) wasChangedBySend(t timeline[level], at int) bool {
	changes := sort.SearchInts(t.since, at+1)
	return changes > 1 && !t.values[changes-2].mayMove && wire.IsSend(a.h.Commits[t.since[changes-1]-1].Request)
}

// checkRejected checks that the limit which a rejection names applied. No fault excuses a wrong reason.
func (a *admission) checkRejected(r *model.Rejection) *model.Violation {
	key := r.Request.Resource().Key()
	w := a.windowOf(&r.Operation)
	if wire.IsSend(r.Request) && a.mayApply(r, w) {
		return nil
	}

	v := violated(model.Live, key, "", "%s, operation %d, was rejected for %s, which did not apply between %v and %v", r.Request.Action(),
		model.OperationID(r.ID), string(r.Limit), model.TrueTime(r.Call), model.TrueTime(r.Return))
	for _, c := range slices.Backward(a.h.Commits[:w.to]) {
		if c.Request.Resource().Key() == key {
			return v.At(&c.At)
		}
	}
	return v
}

func (a *admission) mayApply(r *model.Rejection, w window) bool {
	key := r.Request.Resource().Key()
	applies := func(l level) bool { return l.isFull }
	sized := ""
	switch r.Limit {
	case model.SizeLimit:
		sized = key
	case model.ChangingFilters:
		const leastChanges = 4
		same := func(x, y definition) bool { return slices.Equal(x.filters, y.filters) }
		return w.to >= a.rolledBack || len(slices.CompactFunc(slices.Clone(a.definitions[key].during(w)), same)) > leastChanges
	case model.ThrottledCopy:
		applies = func(l level) bool { return l.isCopied }
	}

	return slices.ContainsFunc(a.m.shards, func(log *shardLog) bool {
		return a.levels[log.id][key].holds(a.seenByLeader(w, log.id, 0, sized, model.Span{From: r.Call, To: r.Return}), applies).ever
	})
}
