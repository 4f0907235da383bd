package iam

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"sqsd/wire"
)

// maxPolicies bounds the policies that a cache keeps: those of so many queues are in use at a time.
const maxPolicies = 1000

// Cache holds parsed queue policies. It is safe for concurrent use.
type Cache struct {
	Account
	mu       sync.RWMutex
	policies map[string]*Policy // by text
}

// NewCache returns an empty cache.
func NewCache(a Account) *Cache { return &Cache{Account: a, policies: map[string]*Policy{"": {}}} }

// Policy returns the parsed form of a queue policy, which may be empty. An unsupported policy, which can be stored while policies are off,
// denies everything.
func (c *Cache) Policy(text string) *Policy {
	c.mu.RLock()
	p, known := c.policies[text]
	c.mu.RUnlock()
	if known {
		return p
	}
	p, err := c.QueuePolicy(text)
	if err != nil {
		p = denyAll(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.policies) > maxPolicies {
		c.policies = map[string]*Policy{"": {}}
	}
	c.policies[text] = p
	return p
}

// AllowsDelivery reports whether a queue's policy lets a topic deliver to it.
func (c *Cache) AllowsDelivery(topic, queue, policy string) bool {
	by := &wire.Access{Secure: true, SourceARN: wire.TopicARN(c.Region, c.ID, topic)}
	return c.Policy(policy).Evaluate(&Request{Permission{"SendMessage", queue}, by, time.Now()}).Effect == Allow
}

// denyAll replaces a policy that cannot be parsed, since any request could match one of its Deny statements.
func denyAll(parseErr error) *Policy {
	return &Policy{statements: []statement{{
		name: "(none: the policy cannot be parsed: " + parseErr.Error() + ")", effect: Deny, actions: slices.Concat(permissions, topicPermissions),
		resources: resources{not: true},
	}}, Warning: fmt.Errorf("the policy cannot be parsed, so it denies every request except from admins: %w", parseErr)}
}
