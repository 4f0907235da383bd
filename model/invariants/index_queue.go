package invariants

import (
	"cmp"
	"slices"
	"sort"
	"strconv"

	"sqsd/model"
	"sqsd/wire"
)

// queueIndex holds the operations on all incarnations of one queue name. It omits rejected operations.
type queueIndex struct {
	name            string
	messages        []*seenMessage // in the order of index.messages
	visible         []*visiblePeriod
	creates         []*model.Operation
	removals        []*model.Operation // DeleteQueue operations
	changes         []*model.Operation // operations that may change attributes
	tagChanges      []*model.Operation
	clears          []*model.Operation // removals and purges, sorted by call time
	discards        []*model.Operation
	peeked          map[string]string  // bodies, by message ID
	emptyReceives   []*model.Operation // receives that returned no messages
	endedReceives   []*model.Operation // receives that a shutdown ended
	reads           []*model.Operation // successful GetQueueAttributes operations
	unknownReceives []*model.Operation // receives of unknown outcome, which may have taken messages, sorted by call time
	sent, sentBytes int                // number of messages, and total size of their bodies
	// Bounds of the attributes over the whole history, in ns.
	visibility, delay, retention, wait bounds
	mayDedupPerGroup                   bool
	policies                           []string // "" means no policy
	longestBackoff                     int64
	pauses                             []model.Span // when the queue may have been paused or rate-limited
	inFlightLimits, delayedRetries     []settingPeriod

	allows map[[2]string]bool // by policy and topic
}

// bounds are the minimum and maximum that a value may have had.
type bounds struct {
	least, most int64
	known       bool
}

func (b *bounds) add(seconds string, isSet bool) {
	n, err := strconv.ParseInt(seconds, 10, 64)
	if !isSet || err != nil {
		return
	}
	n *= second
	if !b.known {
		*b = bounds{n, n, true}
		return
	}
	b.least, b.most = min(b.least, n), max(b.most, n)
}

func (s *index) queue(name string) *queueIndex {
	q := s.byQueue[name]
	if q == nil {
		q = &queueIndex{name: name, peeked: map[string]string{}, allows: map[[2]string]bool{}}
		s.byQueue[name] = q
		s.queues = append(s.queues, q)
	}
	return q
}

func (s *index) addToQueue(o *model.Operation) {
	name := o.Request.Resource().Key()
	if name == "" || o.Request.Resource().Kind == wire.TopicKind {
		return
	}

	q := s.queue(name)
	if outcomeOf(o) == Rejected {
		return
	}

	q.addBackoff(o)
	switch o.Request.(type) {
	case *wire.CreateQueueRequest, *wire.SetQueueAttributesRequest, *wire.DeleteQueueRequest:
		q.changes = append(q.changes, o)
		_, creates := o.Request.(*wire.CreateQueueRequest)
		if policy, sets := attributeIn(o.Request, wire.AttrPolicy); (sets || creates) && !slices.Contains(q.policies, policy) {
			q.policies = append(q.policies, policy)
		}
	}

	switch r := o.Request.(type) {
	case *wire.CreateQueueRequest:
		q.creates = append(q.creates, o)
		q.addAttributes(wire.MergeAttributes(wire.DefaultAttributes(wire.IsFIFO(name)), r.Attributes))
	case *wire.SetQueueAttributesRequest:
		q.addAttributes(r.Attributes)
	case *wire.DeleteQueueRequest:
		q.removals = append(q.removals, o)
		q.clears = append(q.clears, o)
	case *wire.TagQueueRequest, *wire.UntagQueueRequest:
		q.tagChanges = append(q.tagChanges, o)
	case *wire.PeekRequest:
		q.addPeek(o)
	case *wire.DiscardRequest:
		q.discards = append(q.discards, o)
	case *wire.PurgeQueueRequest:
		q.clears = append(q.clears, o)
	case *wire.ReceiveMessageRequest:
		q.addReceive(o)
	case *wire.GetQueueAttributesRequest:
		if !o.Unknown {
			q.reads = append(q.reads, o)
		}
	}
}

func (q *queueIndex) addReceive(o *model.Operation) {
	if o.EndedByShutdown {
		q.endedReceives = append(q.endedReceives, o)
	}

	resp, _ := o.Response.(*wire.ReceiveMessageResponse)
	switch {
	case o.Unknown:
		q.unknownReceives = append(q.unknownReceives, o)
	case resp == nil || len(resp.Messages) == 0:
		q.emptyReceives = append(q.emptyReceives, o)
	}
}

func (q *queueIndex) addAttributes(attributes wire.Pairs) {
	q.visibility.add(attributes.Get(wire.AttrVisibilityTimeout))
	q.delay.add(attributes.Get(wire.AttrDelaySeconds))
	q.retention.add(attributes.Get(wire.AttrMessageRetentionPeriod))
	q.wait.add(attributes.Get(wire.AttrReceiveMessageWaitTime))

	scope, _ := attributes.Get(wire.AttrDedupScope)
	q.mayDedupPerGroup = q.mayDedupPerGroup || scope == "messageGroup"
}

// finish completes the index of a queue. A queue that predates the history may have had any attributes.
func (q *queueIndex) finish() {
	if len(q.creates) == 0 {
		q.visibility = bounds{0, wire.MaxVisibilityTimeout * second, true}
		q.delay = bounds{0, wire.MaxDelaySeconds * second, true}
		q.retention = bounds{wire.MinRetentionSeconds * second, wire.MaxRetentionSeconds * second, true}
		q.wait = bounds{0, wire.MaxWaitTimeSeconds * second, true}
		q.mayDedupPerGroup = true
	}

	for _, ops := range [][]*model.Operation{q.clears, q.unknownReceives} {
		slices.SortStableFunc(ops, func(a, b *model.Operation) int { return cmp.Compare(a.Call, b.Call) })
	}
}

func (q *queueIndex) unknownReceivesBefore(at int64) int {
	return sort.Search(len(q.unknownReceives), func(i int) bool { return q.unknownReceives[i].Call > at })
}

// delayOf bounds the delay of a message.
func (q *queueIndex) delayOf(out *wire.NewMessage) bounds {
	if out.DelaySeconds.Set && !wire.IsFIFO(q.name) {
		n := int64(out.DelaySeconds.Value) * second
		return bounds{n, n, true}
	}
	return q.delay
}

// mayWait reports whether a receive may have been a long poll.
func (q *queueIndex) mayWait(req *wire.ReceiveMessageRequest) bool {
	return req.WaitTimeSeconds.Or(0) > 0 || (!req.WaitTimeSeconds.Set && q.wait.most > 0)
}
