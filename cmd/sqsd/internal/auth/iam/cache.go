package iam

import (
	"fmt"
	"sync"
)

// maxPolicies bounds the policies that a cache keeps: those of so many queues are in use at a time.
const maxPolicies = 1000

// Cache keeps policies of queues read, so that not every call has to read one. It may be used from many goroutines.
type Cache struct {
	Account
	mu       sync.RWMutex
	policies map[string]*Policy // by text
}

// NewCache makes an empty one.
func NewCache(a Account) *Cache { return &Cache{Account: a, policies: map[string]*Policy{"": {}}} }

// Policy is the policy of a queue, which is empty if it has none. One that is not understood was set while nobody asked
// policies. It denies everything, because what it denies is not known.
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

// denyAll replaces a policy that cannot be parsed, since any request could match one of its Deny statements.
func denyAll(parseErr error) *Policy {
	return &Policy{statements: []statement{{
		name: "none, as the policy is not understood: " + parseErr.Error(), effect: Deny, actions: permissions, queues: queues{not: true},
	}}, Fault: fmt.Errorf("it is not understood, and denies everything to all but admins: %w", parseErr)}
}
