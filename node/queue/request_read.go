package queue

import (
	"strings"

	"sqsd/wire"
)

// Read serves a read-only request. Listings cover this shard only. A ReceiveMessage is treated as if no message were available. Any
// other request is rejected.
func (m *Machine) Read(req wire.Request) Result {
	if r, ok := req.(*wire.ReceiveMessageRequest); ok {
		if m.place(r.Name) != Here {
			return Result{Response: m.Redirect()}
		}
		if q, ok := m.names.Get(r.Name); ok {
			return m.receiveNothing(q, r)
		}
		return rejected(wire.NoSuchQueue())
	}

	if !IsRead(req) {
		return unsupported(req)
	}
	return m.run(req)
}

func (m *Machine) getQueueURL(q *queue, _ *wire.GetQueueURLRequest) Result {
	return Result{Response: &wire.GetQueueURLResponse{QueueURL: q.name}}
}

func (m *Machine) getQueueAttributes(q *queue, _ *wire.GetQueueAttributesRequest) Result {
	return Result{Response: &wire.GetQueueAttributesResponse{Attributes: m.queueAttributes(q)}}
}

func (m *Machine) listQueueTags(q *queue, _ *wire.ListQueueTagsRequest) Result {
	return Result{Response: &wire.ListQueueTagsResponse{Tags: q.tags}}
}

// listQueues returns up to MaxResults queue names that have the requested prefix and sort after req.After.
func (m *Machine) listQueues(req *wire.ListQueuesRequest) Result {
	p := page{prefix: req.QueueNamePrefix, after: req.After, size: req.MaxResults}
	m.names.Ascend(p.start(), func(name string, _ *queue) bool { return p.add(name) })
	return m.listing(p.keys, p.next, &wire.ListQueuesResponse{QueueURLs: p.keys, NextToken: p.next})
}

// listSources returns up to MaxResults queues of this shard that use the given dead-letter queue, which may be on another shard.
func (m *Machine) listSources(req *wire.ListDeadLetterSourceQueuesRequest) Result {
	p := page{prefix: sourceKey(req.Name, ""), after: sourceKey(req.Name, req.After), size: req.MaxResults}
	if req.Subscribers {
		m.indexes.subscribers.Ascend(p.start(), func(key string, _ int) bool { return p.add(key) })
	} else {
		m.indexes.sources.Ascend(p.start(), p.add)
	}

	names := p.keys
	next := strings.TrimPrefix(p.next, p.prefix)
	for i, key := range names {
		names[i] = key[len(p.prefix):]
	}
	return m.listing(names, next, &wire.ListDeadLetterSourceQueuesResponse{QueueURLs: names, NextToken: next})
}

// page collects the keys of an index that have a prefix and sort after another key. There is a next page only if the size is given.
type page struct {
	prefix, after string
	size          wire.OptInt
	keys          []string
	next          string
}

// start returns the key from which to ascend.
func (p *page) start() string { return max(p.prefix, p.after) }

// add offers the next key, and reports whether the page needs more.
func (p *page) add(key string) (more bool) {
	switch {
	case key == p.after:
		return true
	case !strings.HasPrefix(key, p.prefix):
		return false
	case len(p.keys) == int(p.size.Or(wire.MaxListResults)):
		if p.size.Set {
			p.next = p.keys[len(p.keys)-1]
		}
		return false
	}
	p.keys = append(p.keys, key)
	return true
}

// Lookup returns the ID of the named queue, unless the queue is missing or frozen.
func (m *Machine) Lookup(name string) (ID, bool) {
	q, ok := m.names.Get(name)
	if !ok || m.isFrozen(q) {
		return 0, false
	}
	return q.id, true
}

// Policy returns the access policy of a queue or topic; empty if there is none.
func (m *Machine) Policy(r wire.Resource) string {
	if q, ok := m.find(r); ok {
		text, _ := q.attributes.Get(wire.AttrPolicy)
		return text
	}
	return ""
}

// Visible returns the number of receivable messages. It is 0 at a limit, and for a paused or nonexistent queue. For a FIFO queue and
// under a delivery rate it is a lower bound; see group.receivable and bucket.
func (m *Machine) Visible(id ID) int {
	if q := m.queues[id]; q != nil {
		return q.receivable(m.limits.MaxInFlight)
	}
	return 0
}

// WaitSeconds returns the queue's ReceiveMessageWaitTimeSeconds, or 0 if the queue does not exist.
func (m *Machine) WaitSeconds(id ID) int32 {
	if q := m.queues[id]; q != nil {
		return q.wait
	}
	return 0
}

// VisibilitySeconds returns the queue's VisibilityTimeout, or 0 if the queue does not exist.
func (m *Machine) VisibilitySeconds(id ID) int32 {
	q := m.queues[id]
	if q == nil {
		return 0
	}
	return q.visibility
}

// NextVisible returns the earliest time at which another message of the queue may become receivable, if there is such a time.
func (m *Machine) NextVisible(id ID) (wire.Time, bool) {
	if q := m.queues[id]; q != nil {
		at := q.nextVisible(&m.deferral)
		if q.isSuspended() && q.stored() > 0 {
			at = q.nextResume()
		}
		return at, at != never
	}
	return 0, false
}
