package spec

import (
	"cmp"
	"sort"

	"sqsd/model"
)

// Nodes decide outside the log whether to admit a request, so the decision has no position. It must be correct for one of the states that
// the node may have seen during the request: a rejection needs a state in which its rule may apply, and an acceptance one in which it need
// not. The replay records those states on a logical clock, the number of commits in all shards.

// window is a closed interval of the logical clock.
type window struct{ from, to int }

// timeline is the successive values of a part of the state. It starts with the zero value.
type timeline[T any] struct {
	since  []int
	values []T
}

func (t timeline[T]) with(at int, value T) timeline[T] {
	return timeline[T]{append(t.since, at), append(t.values, value)}
}

// during returns the values in a window. The result is never empty.
func (t timeline[T]) during(w window) []T {
	first := sort.SearchInts(t.since, w.from+1) - 1
	end := sort.SearchInts(t.since, w.to+1)
	if first < 0 {
		return append(make([]T, 1), t.values[:end]...)
	}
	return t.values[first:end]
}

// truth records whether a condition held at some instant of a window, and whether it held at every instant.
type truth struct{ ever, always bool }

func (t timeline[T]) holds(w window, condition func(T) bool) truth {
	result := truth{always: true}
	for _, value := range t.during(w) {
		is := condition(value)
		result = truth{result.ever || is, result.always && is}
	}
	return result
}

// admission checks the decisions that nodes make outside the log.
type admission struct {
	h           *model.History
	m           *matching
	levels      map[uint32]map[string]timeline[level] // by shard and resource key
	definitions map[string]timeline[definition]       // by resource key
	rolledBack  int                                   // logical time of the first rollback, which invalidates definitions
}

// newAdmission returns nil if the history has no admission data.
func newAdmission(h *model.History, m *matching) *admission {
	if h.Admission == nil {
		return nil
	}
	return &admission{h, m, map[uint32]map[string]timeline[level]{}, map[string]timeline[definition]{}, len(h.Commits) + 1}
}

// record must be called after each commit is replayed.
func (a *admission) record(s *Spec, commit int) {
	if a != nil {
		a.recordLevels(s, commit+1)
		a.recordDefinition(s, &a.h.Commits[commit], commit+1)
	}
}

// check returns the first violation of each kind. The replay must be complete.
func (a *admission) check() (vs []*model.Violation) {
	if a == nil {
		return nil
	}

	first := func(n int, check func(int) *model.Violation) {
		for i := range n {
			if v := check(i); v != nil {
				vs = append(vs, v)
				return
			}
		}
	}

	first(len(a.h.Commits), a.checkAccepted)
	first(len(a.h.Admission.Rejections), func(i int) *model.Violation { return a.checkRejected(&a.h.Admission.Rejections[i]) })
	first(len(a.h.Operations), func(i int) *model.Violation { return a.checkGathered(&a.h.Operations[i]).By(a.h.Operations[i].ID) })
	return appendFound(vs, a.checkPollOrder())
}

// checkAccepted checks a command that a client's request has put into the log, whether or not the client got the response.
func (a *admission) checkAccepted(commit int) *model.Violation {
	owner, owned := a.m.owner[commit]
	c := &a.h.Commits[commit]
	if !owned || c.Err != nil {
		return nil
	}

	o := &a.h.Operations[owner]
	call, isGuessed := a.m.earliestCall[commit]
	if !isGuessed {
		call = o.Call
	}

	proposed := commit - int(c.At.Sub)
	w := window{min(a.h.Admission.CommitsBefore(call), proposed), proposed}
	return cmp.Or(a.checkLevel(c, w, model.Span{From: call, To: o.End()}), a.checkValid(c.Request, w)).At(&c.At).By(o.ID)
}

// windowOf returns the states that a linearizable read may observe during a completed operation.
func (a *admission) windowOf(o *model.Operation) window {
	return window{a.h.Admission.CommitsBefore(o.Call), a.h.Admission.CommitsBefore(o.Return + 1)}
}

// seenByLeader extends a window to the oldest state of a shard's leaders, which may lag or be deposed. For the size limit of a queue,
// they must not lag behind its acknowledged commands.
func (a *admission) seenByLeader(w window, shard uint32, node uint64, queue string, during model.Span) window {
	applied := a.h.Admission.LeaderEntry(shard, node, queue, during)
	for _, log := range a.m.shards {
		isLater := func(i int) bool { return a.h.Commits[log.commits[i]].At.Entry() > applied }
		if i := sort.Search(len(log.commits), isLater); log.id == shard && i < len(log.commits) {
			w.from = min(w.from, log.commits[i])
		}
	}
	return w
}
