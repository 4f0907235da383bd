package flow

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"sqsd/wire"
)

// Stats describes a node's use of its budget. The counters start with the incarnation.
type Stats struct {
	Budget int
	// RequestBytes, ResponseBytes and WindowBytes are held for requests and their filters, for responses, and in all windows.
	RequestBytes, ResponseBytes, WindowBytes int
	// Waiting counts the tickets that are waiting now.
	Waiting int
	// Waits counts the waits that have ended, and WaitTime is their sum.
	Waits    uint64
	WaitTime time.Duration
	// Rejections counts the requests that this node has rejected for overload, and SlowClients the connections that it has aborted.
	Rejections, SlowClients uint64
	// Heaviest lists the queues that asked for most during the latest overload, which is a rejection or a long wait. It is nil if there has
	// been none. SinceOverload is the time since then.
	Heaviest      []Demand
	SinceOverload time.Duration
}

// Demand is what one queue or topic holds and waits for.
type Demand struct {
	Key   string // see wire.Resource.Key
	Bytes int
}

// describe returns a phrase such as "queue jobs, topic news", or "unknown".
func describe(demands []Demand) string {
	var names []string
	for _, d := range demands {
		names = append(names, wire.ResourceOf(d.Key).String())
	}
	return cmp.Or(strings.Join(names, ", "), "unknown")
}

// overload is the latest sample of an overloaded node.
type overload struct {
	heaviest   []Demand
	at         time.Duration
	quietUntil time.Duration // when the log may have the next warning
}

const (
	maxHeaviest    = 3
	sampleInterval = time.Second
	warnInterval   = time.Minute
)

// Stats returns the current figures.
func (c *Controller) Stats() Stats {
	c.mu.Lock()
	defer c.unlock()

	s := c.stats
	s.Budget = c.cfg.Budget
	s.Heaviest = c.overload.heaviest
	s.SinceOverload = c.rt.Elapsed() - c.overload.at
	for _, p := range c.pools {
		switch held := p.bulk + p.express; p {
		case c.requests, c.filters:
			s.RequestBytes += held
		case c.responses:
			s.ResponseBytes = held
		default:
			s.WindowBytes += held
		}
	}
	return s
}

// CountRejectionOf records that a client's request to a queue or topic was rejected for overload. See [wire.Resource.Key].
func (c *Controller) CountRejectionOf(key string) {
	c.mu.Lock()
	defer c.unlock()
	c.stats.Rejections++
	c.noteOverload(key)
}

func (c *Controller) noteWait(p *Pool, key string, took time.Duration) {
	c.stats.Waiting--
	c.stats.Waits++
	c.stats.WaitTime += took
	if took > c.cfg.CallTimeout/5 && !p.quiet {
		c.noteOverload(key)
	}
}

// noteOverload takes the key of the request that was rejected or has waited. The warning names it apart from the heaviest queues: it may
// be a mere victim, but is the only lead if the load comes through other nodes, so that no queue holds anything here.
func (c *Controller) noteOverload(key string) {
	o := &c.overload
	now := c.rt.Elapsed()
	if o.heaviest != nil && now-o.at < sampleInterval {
		return
	}

	o.heaviest = c.heaviest()
	o.at = now
	if now < o.quietUntil {
		return
	}

	o.quietUntil = now + warnInterval
	s := c.stats
	heaviest := describe(o.heaviest)
	affected := "unknown" // a request may not have been read yet
	if isResource(key) {
		affected = wire.ResourceOf(key).String()
	}
	c.callbacks = append(c.callbacks, func() {
		c.cfg.Logger.Warn("the node is overloaded, so requests wait or are rejected; run sqsd doctor", "heaviest", heaviest,
			"affected", affected, "waiting", s.Waiting, "rejected", s.Rejections, "slow_clients", s.SlowClients)
	})
}

func (c *Controller) noteSlowClient() {
	c.stats.SlowClients++
	now := c.rt.Elapsed()
	total := c.stats.SlowClients
	if now < c.bodies.quietUntil {
		return
	}

	c.bodies.quietUntil = now + warnInterval
	heaviest := describe(c.heaviest())
	c.callbacks = append(c.callbacks, func() {
		c.cfg.Logger.Warn("disconnected a client that was too slow to send its request or read its response", "heaviest", heaviest,
			"slow_clients", total)
	})
}

// isResource reports whether a key names a queue or topic. The keys of Client.Admit come from requests that are not validated yet.
func isResource(key string) bool {
	if r := wire.ResourceOf(key); r.Kind == wire.TopicKind {
		return wire.IsTopicName(r.Name)
	}
	return wire.IsQueueName(key)
}

// heaviest returns the largest demands, and never nil. It omits those below a tenth of the largest, which only suffer from the overload.
func (c *Controller) heaviest() []Demand {
	bytes := map[string]int{}
	for _, p := range c.pools {
		for key, s := range p.shares { // order: sums commute
			if isResource(key) {
				bytes[key] += s.held + s.wanted
			}
		}
	}

	var all []Demand
	for key, n := range bytes { // order: sorted below
		all = append(all, Demand{key, n})
	}
	slices.SortFunc(all, func(a, b Demand) int { return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Key, b.Key)) })

	top := []Demand{}
	for _, d := range all[:min(len(all), maxHeaviest)] {
		if d.Bytes >= all[0].Bytes/10 {
			top = append(top, Demand{strings.Clone(d.Key), d.Bytes}) // a substring would retain its request
		}
	}
	return top
}
