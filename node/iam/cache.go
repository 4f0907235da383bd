package iam

import (
	"fmt"
	"sync"
	"time"

	"sqsd/wire"
)

// maxPolicies is the size at which a cache is cleared.
const maxPolicies = 1000

// Cache holds parsed queue policies. It is safe for concurrent use.
type Cache struct {
	Account
	mu       sync.RWMutex
	policies map[string]*Policy // by text
}

// NewCache returns an empty cache.
func NewCache(a Account) *Cache { return &Cache{Account: a, policies: map[string]*Policy{"": {}}} }

// Policy returns the result of [Account.StoredPolicy]. The empty text is a policy without statements.
func (c *Cache) Policy(text string) *Policy {
	c.mu.RLock()
	p, known := c.policies[text]
	c.mu.RUnlock()
	if known {
		return p
	}
	p = c.StoredPolicy(text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.policies) > maxPolicies {
		c.policies = map[string]*Policy{"": {}}
	}
	c.policies[text] = p
	return p
}

// Warning explains why the policy of a queue or topic does not have its apparent effect, or returns nil.
func (c *Cache) Warning(r wire.Resource, policy string) error {
	switch p := c.Policy(policy); {
	case p.Warning != nil:
		return p.Warning
	case p.Misses(r):
		return fmt.Errorf("no statement has the Resource %s, so the policy never applies", c.ARN(r))
	case r.Kind == wire.TopicKind && policy != "":
		return wire.LintPolicy(r.Kind, policy)
	}
	return nil
}

// AllowsDelivery reports whether a queue's policy lets a topic deliver to it.
func (c *Cache) AllowsDelivery(topic, queue, policy string, now time.Time) bool {
	return c.DecideDelivery(topic, queue, policy, now).Effect == Allow
}

// DecideDelivery evaluates a queue's policy for a delivery from a topic.
func (c *Cache) DecideDelivery(topic, queue, policy string, now time.Time) Finding {
	by := &wire.Access{Secure: true, SourceARN: wire.TopicARN(c.Region, c.ID, topic)}
	return c.Policy(policy).Evaluate(&Request{Permission{Action: "SendMessage", Name: queue}, by, now})
}

// DeliveryAuthorizer binds AllowsDelivery to a clock, for node.Config.AuthorizeDelivery.
func (c *Cache) DeliveryAuthorizer(now func() time.Time) func(topic, queue, policy string) bool {
	return func(topic, queue, policy string) bool { return c.AllowsDelivery(topic, queue, policy, now()) }
}
