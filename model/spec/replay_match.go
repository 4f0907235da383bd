package spec

import (
	"cmp"
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/wire"
)

// matching pairs operations with commits.
type matching struct {
	shards []*shardLog
	owner  map[int]int // commit index → operation index
	// resolved maps operations of unknown outcome to commits that no completed operation explains.
	resolved   map[int]int // operation index → commit index
	claims     []int       // indexes of the commits of completed operations
	violations []*model.Violation
	// earliestCall has, for each commit that a resolved operation owns, the first call of any operation that could own it instead.
	earliestCall map[int]int64
}

// identity identifies a proposed command.
type identity struct {
	shard               uint32
	proposer, boot, seq uint64
}

func identityOf(w *model.Position) identity { return identity{w.Shard, w.Proposer, w.Boot, w.Seq} }

// match pairs operations with commits, and checks that each pair agrees.
func match(h *model.History) *matching {
	m := pair(h)
	unpaired := m.violations
	m.violations = nil
	for _, i := range m.claims {
		m.compare(&h.Operations[m.owner[i]], &h.Commits[i])
	}
	m.violations = append(m.violations, unpaired...)
	return m
}

// pair finds the commit of every operation, and an operation for every commit that changed something.
func pair(h *model.History) *matching {
	m := &matching{owner: map[int]int{}, resolved: map[int]int{}, earliestCall: map[int]int64{}}
	m.gather(h)
	commits := m.identify(h)

	for i := range h.Operations {
		if o := &h.Operations[i]; o.At != nil && !o.Unknown && !o.At.Read {
			m.claim(h, i, commits)
		}
	}

	m.assign(h)
	return m
}

func (m *matching) gather(h *model.History) {
	shards := map[uint32]*shardLog{}
	shard := func(id uint32) *shardLog {
		if shards[id] == nil {
			shards[id] = &shardLog{id: id, kept: map[*model.Rollback]*Spec{}}
		}
		return shards[id]
	}

	for i := range h.Commits {
		g := shard(h.Commits[i].At.Shard)
		if n := len(g.commits); n > 0 && comparePositions(&h.Commits[g.commits[n-1]].At, &h.Commits[i].At) >= 0 {
			at := h.Commits[i].At
			m.violations = append(m.violations, violated(model.AtMostOnce, h.Commits[i].Request.Resource().Key(), "",
				"%s was applied out of order, at %v", h.Commits[i].Request.Action(), at.Location()))
			continue
		}
		g.commits = append(g.commits, i)
		if rollback, ok := h.Commits[i].Request.(*model.Rollback); ok {
			g.kept[rollback] = nil
		}
	}

	for i := range h.Operations {
		if o := &h.Operations[i]; o.At != nil && !o.Unknown && o.At.Read {
			g := shard(o.At.Shard)
			g.reads = append(g.reads, i)
		}
	}

	for i := range h.Readings {
		g := shard(h.Readings[i].At.Shard)
		g.readings = append(g.readings, &h.Readings[i])
	}

	for _, id := range slices.Sorted(maps.Keys(shards)) {
		g := shards[id]
		slices.SortStableFunc(g.reads, func(a, b int) int {
			return cmp.Compare(h.Operations[a].At.Entry(), h.Operations[b].At.Entry())
		})
		slices.SortStableFunc(g.readings, func(a, b *model.Reading) int { return cmp.Compare(a.At.Entry(), b.At.Entry()) })
		m.shards = append(m.shards, g)
	}
}

// identify indexes commits by proposal, and reports any proposal that is in the log twice.
func (m *matching) identify(h *model.History) map[identity]int {
	commits := map[identity]int{}
	for i := range h.Commits {
		c := &h.Commits[i]
		if model.IsInternal(c.Request) {
			continue
		}

		id := identityOf(&c.At)
		if first, twice := commits[id]; twice {
			m.violations = append(m.violations, violated(model.AtMostOnce, c.Request.Resource().Key(), sentID(c.Response),
				"one %s was applied twice, at index %d and at %v", c.Request.Action(), h.Commits[first].At.Index, c.At.Location()))
			continue
		}
		commits[id] = i
	}
	return commits
}

// claim finds the commit of a completed operation.
func (m *matching) claim(h *model.History, operation int, commits map[identity]int) {
	o := &h.Operations[operation]
	queue := o.Request.Resource().Key()
	i, ok := commits[identityOf(o.At)]
	if !ok {
		p := model.Linearizable
		if o.Succeeded() {
			p = model.Durable
		}
		m.report(violated(p, queue, sentID(o.Response),
			"%s returned %s, but the log has no such command at %v",
			o.Request.Action(), describe.Result(o.Response, o.Err), o.At.Location()).By(o.ID))
		return
	}

	if other, taken := m.owner[i]; taken {
		m.report(violated(model.Linearizable, queue, "", "two %s requests were acknowledged for a single command", o.Request.Action()).
			By(h.Operations[other].ID, o.ID))
		return
	}

	m.owner[i] = operation
	m.claims = append(m.claims, i)
}

// compare compares a completed operation with its commit.
func (m *matching) compare(o *model.Operation, c *model.Commit) {
	switch queue := o.Request.Resource().Key(); {
	case *o.At != c.At:
		m.report(violated(model.Linearizable, queue, "",
			"%s was reported at another position than in the log: %v", o.Request.Action(), model.Compare("", *o.At, c.At)).By(o.ID).At(&c.At))
	case !sameRequest(o.Request, c.Request):
		m.report(violated(model.NoSilentCorruption, queue, "", "the client sent %s, but the log has %s", describe.Request(o.Request),
			describe.Request(c.Request)).By(o.ID).At(&c.At))
	case !sameResponse(o, c):
		m.report(violated(model.Linearizable, queue, "", "%s returned %s, but the state machine produced %s", o.Request.Action(),
			describe.Result(o.Response, o.Err), describe.Result(c.Response, c.Err)).
			By(o.ID).At(&c.At))
	}
}

func (m *matching) report(v *model.Violation) { m.violations = append(m.violations, v) }

// assign matches each remaining commit that changed the state to an operation without a response, earliest call first. A commit without a
// match is a violation, because no client requested it.
func (m *matching) assign(h *model.History) {
	byCall := make([]int, 0, len(h.Operations))
	for i := range h.Operations {
		if o := &h.Operations[i]; o.Unknown || (o.At == nil && o.Err == nil) {
			byCall = append(byCall, i)
		}
	}
	slices.SortStableFunc(byCall, func(a, b int) int { return cmp.Compare(h.Operations[a].Call, h.Operations[b].Call) })

	waiting := map[string][]int{} // by request key: indexes of History.Operations, in call order
	for _, i := range byCall {
		key := requestKey(h.Operations[i].Request)
		waiting[key] = append(waiting[key], i)
	}

	candidates := maps.Clone(waiting)
	for i := range h.Commits {
		c := &h.Commits[i]
		if _, claimed := m.owner[i]; claimed || !mayHaveChanged(c) {
			continue
		}
		key := requestKey(c.Request)
		if all := waiting[key]; len(all) > 0 {
			m.owner[i] = all[0]
			m.resolved[all[0]] = i
			waiting[key] = all[1:]
			m.earliestCall[i] = h.Operations[candidates[key][0]].Call
			continue
		}
		m.report(unexplained(h, c, key))
	}
}

// requestKey returns a key that is equal for equivalent requests.
// It omits MaxNumberOfMessages, which a leader may lower to serve other receives too.
func requestKey(req wire.Request) string {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		any := *r
		any.MaxNumberOfMessages = wire.OptInt{}
		return describe.Request(&any)
	}
	return describe.Request(req)
}

// sameRequest reports whether a logged command matches a client's request.
func sameRequest(asked, logged wire.Request) bool {
	if a, ok := asked.(*wire.ReceiveMessageRequest); ok {
		l, ok := logged.(*wire.ReceiveMessageRequest)
		if !ok || l.MaxNumberOfMessages.Or(1) > askedFor(a) || (l.OriginalMax != 0 && askedFor(l) != askedFor(a)) {
			return false
		}
	}
	return requestKey(asked) == requestKey(logged)
}

// mayHaveChanged reports whether a commit is a client's command that may have changed the state.
func mayHaveChanged(c *model.Commit) bool {
	switch c.Response.(type) {
	case *model.Redirect, *wire.FiltersResponse: // the node submits the request again
		return false
	}
	if c.Err != nil || model.IsInternal(c.Request) {
		return false
	}
	if _, ok := c.Request.(*wire.ReceiveMessageRequest); ok {
		got, ok := c.Response.(*wire.ReceiveMessageResponse)
		return !ok || len(got.Messages) > 0
	}
	return !isReadOnly(c.Request)
}

// isReadOnly reports whether a request never changes the state.
func isReadOnly(req wire.Request) bool {
	switch req.(type) {
	case *wire.GetQueueAttributesRequest, *wire.GetQueueURLRequest, *wire.ListQueuesRequest, *wire.ListQueueTagsRequest,
		*wire.ListDeadLetterSourceQueuesRequest, *wire.ListMessageMoveTasksRequest, *wire.PeekRequest,
		*wire.ListTopicsRequest, *wire.GetTopicAttributesRequest, *wire.ListTopicTagsRequest, *wire.ListSubscriptionsRequest,
		*wire.ListSubscriptionsByTopicRequest, *wire.GetSubscriptionAttributesRequest:
		return true
	}
	return false
}

// unexplained returns the violation for a commit that changed the state but matches no operation.
func unexplained(h *model.History, c *model.Commit, key string) *model.Violation {
	queue, id, at := c.Request.Resource().Key(), sentID(c.Response), c.At.Location()
	i := slices.IndexFunc(h.Operations, func(o model.Operation) bool { return requestKey(o.Request) == key })
	if i < 0 {
		return violated(model.Linearizable, queue, id, "%s took effect at %v, but no client requested it", key, at)
	}

	o := &h.Operations[i]
	if o.Err != nil {
		return violated(model.Linearizable, queue, id, "%s was rejected with %s, but took effect at %v", key, o.Err.Code.Query(), at).By(o.ID)
	}
	return violated(model.AtMostOnce, queue, id, "%s took effect a second time, at %v", key, at).By(o.ID)
}

// sentID returns the message ID in a send response, the first one in a receive response, or "".
func sentID(resp wire.Response) string {
	if r, ok := resp.(*wire.SendMessageResponse); ok {
		return r.MessageID
	}
	if got := messagesIn(resp); len(got) > 0 {
		return got[0].MessageID
	}
	return ""
}

// messagesIn returns the messages that a response delivers.
func messagesIn(resp wire.Response) []wire.Message {
	if r, ok := resp.(*wire.ReceiveMessageResponse); ok {
		return r.Messages
	}
	return nil
}
