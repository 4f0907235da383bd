package invariants

import (
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

// checkListings checks listings against the queues that certainly existed, or certainly did not, throughout the request. A listing is
// gathered from all shards, so it need not reflect a single instant.
func checkListings(s *index) {
	for i := range s.h.Operations {
		o := &s.h.Operations[i]
		switch r := o.Response.(type) {
		case *wire.ListQueuesResponse:
			req := o.Request.(*wire.ListQueuesRequest)
			l := listing{o, r.QueueURLs, r.NextToken, req.MaxResults, req.After}
			s.report(l.check(s, func(q *queueIndex) (is, isNot bool) {
				matches := strings.HasPrefix(q.name, req.QueueNamePrefix)
				return matches && q.existsFor(o), !matches || q.removedFor(o) != nil
			}), o.ID)
		case *wire.ListDeadLetterSourceQueuesResponse:
			req := o.Request.(*wire.ListDeadLetterSourceQueuesRequest)
			l := listing{o, r.QueueURLs, r.NextToken, req.MaxResults, req.After}
			s.report(l.check(s, func(q *queueIndex) (is, isNot bool) {
				policy, known := q.certain(wire.AttrRedrivePolicy, o)
				isSource := targetOf(policy) == req.Name
				return known && isSource, (known && !isSource) || q.removedFor(o) != nil
			}), o.ID)
		}
	}
}

// listing is one page of queue names, with the paging parameters of its request.
type listing struct {
	o     *model.Operation
	names []string
	next  string
	most  wire.OptInt
	after string
}

// check compares the listing with the queues that certainly do, or certainly do not, belong in it.
func (l *listing) check(s *index, belongs func(*queueIndex) (is, isNot bool)) *model.Violation {
	action := l.o.Request.Action()
	for i, name := range l.names {
		if (i > 0 && name <= l.names[i-1]) || name <= l.after {
			return violated(model.Linearizable, name, "", "%s lists the queue out of order: %v after %q", action, l.names, l.after)
		}
	}

	most := int(l.most.Or(wire.MaxListResults))
	if len(l.names) > most || (l.next != "" && (!l.most.Set || len(l.names) == 0)) {
		return violated(model.Linearizable, "", "", "%s returned %d names and the token %q, want at most %d names", action, len(l.names),
			l.next, most)
	}

	for _, q := range s.queues {
		is, isNot := belongs(q)
		switch listed := slices.Contains(l.names, q.name); {
		case listed && isNot:
			return violated(model.Linearizable, q.name, "", "%s lists the queue, which should not be listed: %v", action, l.names)
		case !listed && is && q.name > l.after && l.covers(q.name, most):
			return violated(model.Linearizable, q.name, "", "%s omits the queue, which existed throughout the request: %v, token %q", action,
				l.names, l.next)
		}
	}
	return nil
}

// covers reports whether the page extends far enough to include the name.
func (l *listing) covers(name string, most int) bool {
	truncated := l.next != "" || (!l.most.Set && len(l.names) == most)
	return !truncated || name < l.names[len(l.names)-1]
}
