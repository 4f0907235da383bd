package iam

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"sqsd/wire"
	"sqsd/wire/cache"
)

// maxCachedBytes limits the memory of a cache. It holds about 20,000 policies of one statement.
const maxCachedBytes = 32 << 20

// Cache holds parsed queue policies. It is safe for concurrent use.
type Cache struct {
	Account
	mu       sync.Mutex
	policies cache.Map[string, *Policy] // by text
}

// NewCache returns an empty cache.
func NewCache(a Account) *Cache { return &Cache{Account: a} }

var emptyPolicy Policy

// Policy returns the result of [Account.StoredPolicy]. The empty text is a policy without statements.
func (c *Cache) Policy(text string) *Policy { return c.policyAt(text, time.Time{}) }

// Evaluate evaluates a policy for a request. The request's time lets the cache drop the policies that are no longer used.
func (c *Cache) Evaluate(text string, r *Request) Finding {
	return c.policyAt(text, r.Time).Evaluate(r)
}

func (c *Cache) policyAt(text string, now time.Time) *Policy {
	if text == "" {
		return &emptyPolicy
	}

	c.mu.Lock()
	c.policies.Sweep(now)
	p, known := c.policies.Get(text)
	c.mu.Unlock()
	if known {
		return p
	}

	text = strings.Clone(text) // a substring would retain the whole request or record
	p = c.StoredPolicy(text)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.policies.Put(text, p, cachedBytes(text, p))
	c.policies.Trim(maxCachedBytes, nil)
	return p
}

// cachedBytes estimates the memory of a cache entry. Each comma stands for an element of a list, and a wildcard can stand for many actions.
func cachedBytes(text string, p *Policy) int {
	bytes := 256 + 2*len(text) + 64*strings.Count(text, ",")
	for i := range p.statements {
		bytes += 384 + 16*cap(p.statements[i].actions)
	}
	return bytes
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

// Authorize decides a request at its shard's leader, given the policy of its queue or topic. user is zero if the node that received the
// request has evaluated the caller's identity policies.
func (c *Cache) Authorize(user *User, req wire.Request, policy string, now func() time.Time) *wire.Error {
	if req.By().Access == nil || user.Admin {
		return nil
	}

	caller := *req.By().Access
	caller.Principal = cmp.Or(user.ARN, caller.Principal) // the identity policies and the principal must be the same user's
	call := Request{Permission: PermissionOf(req), By: &caller, Time: now()}
	own := user.Evaluate(&call)
	if caller.Allowed {
		own.Effect = Allow
	}

	if d := Decide(own, c.Evaluate(policy, &call)); !d.Allowed() {
		return c.AccessDenied(caller.Principal, call.Permission, d)
	}
	return nil
}

// AllowsCopy reports whether a queue's policy accepts copies from a topic.
func (c *Cache) AllowsCopy(topic, queue, policy string, now time.Time) bool {
	return c.DecideCopy(topic, queue, policy, now).Effect == Allow
}

// DecideCopy evaluates a queue's policy for a copy from a topic.
func (c *Cache) DecideCopy(topic, queue, policy string, now time.Time) Finding {
	by := &wire.Access{Secure: true, SourceARN: wire.TopicARN(c.Region, c.ID, topic)}
	return c.Evaluate(policy, &Request{Permission{Action: "SendMessage", Name: queue}, by, now})
}

// CopyAuthorizer binds AllowsCopy to a clock, for replica.Config.AuthorizeCopy.
func (c *Cache) CopyAuthorizer(now func() time.Time) func(topic, queue, policy string) bool {
	return func(topic, queue, policy string) bool { return c.AllowsCopy(topic, queue, policy, now()) }
}
