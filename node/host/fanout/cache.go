package fanout

import (
	"strings"
	"sync"
	"time"

	"sqsd/wire"
	"sqsd/wire/cache"
)

// filterCache holds the filters of topics, and the grants of their publishers. A grant records that the leader has authorized a publisher.
// It permits only the evaluation of filters: the leader still checks every request.
type filterCache struct {
	mu     sync.Mutex
	topics cache.Map[string, *filterSet]
	grants cache.Map[publisher, int] // the largest request size that is presumed legal
}

// publisher holds the properties of a Publish that policies can test.
type publisher struct {
	topic, identity string
	access          wire.Access
}

const (
	// maxFilterBytes and maxGrantBytes limit the memory of the cache. After an eviction, a publisher needs one extra round trip.
	maxFilterBytes, maxGrantBytes = 48 << 20, 16 << 20
	// entryBytes estimates the memory of a map entry and its key.
	entryBytes = 768
)

func publisherOf(req *wire.PublishRequest) publisher {
	p := publisher{topic: req.Name, identity: req.Identity}
	if req.Access != nil {
		p.access = *req.Access
	}
	return p
}

func (c *filterCache) filters(topic string) *filterSet {
	c.mu.Lock()
	defer c.mu.Unlock()
	filters, _ := c.topics.Get(topic)
	return filters
}

// granted returns the topic's filters if a grant covers the request, and otherwise nil.
func (c *filterCache) granted(req *wire.PublishRequest) *filterSet {
	c.mu.Lock()
	defer c.mu.Unlock()
	if size, _ := c.grants.Get(publisherOf(req)); req.Size() > size {
		return nil
	}
	filters, _ := c.topics.Get(req.Name)
	return filters
}

// grant stores the filters that the leader has returned for a request.
func (c *filterCache) grant(req *wire.PublishRequest, filters *filterSet, now time.Duration) {
	p := publisherOf(req)
	p.topic, p.identity = strings.Clone(p.topic), strings.Clone(p.identity) // a substring would retain the whole request

	c.mu.Lock()
	defer c.mu.Unlock()
	c.topics.Sweep(time.Time{}.Add(now))
	c.grants.Sweep(time.Time{}.Add(now))

	size, _ := c.grants.Get(p)
	c.grants.Put(p, max(size, req.Size(), wire.DefaultTopicMessageSize), entryBytes+len(p.identity))
	c.grants.Trim(maxGrantBytes, nil)

	c.topics.Put(p.topic, filters, entryBytes+filters.bytes)
	c.topics.Trim(maxFilterBytes, nil)
}

func (c *filterCache) revoke(req *wire.PublishRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.grants.Delete(publisherOf(req))
}
