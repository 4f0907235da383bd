package iam

import (
	"slices"
	"strings"
	"time"

	"sqsd/wire"
)

// Request is the context in which policies are evaluated.
type Request struct {
	Permission
	By   *wire.Access // the caller and its connection
	Time time.Time
}

// Effect is the result of a policy for a request. A larger value takes precedence.
type Effect int

const (
	// ImplicitDeny means that no statement applies.
	ImplicitDeny Effect = iota
	// Allow allows the call if nothing denies it.
	Allow
	// Deny is the explicit deny.
	Deny
)

// Finding is the result of one policy, and the deciding statement's Sid or number.
type Finding struct {
	Effect    Effect
	Statement string
	// ParseError replaces Statement if the policy denies everything because it cannot be parsed.
	ParseError string
}

// Decision is the combined result of all policies, and the kind of the deciding policy.
type Decision struct {
	Finding
	Kind string
}

// The kinds of policies.
const (
	IdentityBased = "identity-based"
	ResourceBased = "resource-based"
)

// Allowed reports whether the request may be executed.
func (d Decision) Allowed() bool { return d.Effect == Allow }

// Decide combines the results of the identity-based and the resource-based policies ("Policy evaluation for requests within a
// single account"): a deny in either wins, and otherwise an allow in either is sufficient.
func Decide(identity, resource Finding) Decision {
	if resource.Effect > identity.Effect {
		return Decision{resource, ResourceBased}
	}
	return Decision{identity, IdentityBased}
}

// Policy is a parsed policy.
type Policy struct {
	statements []statement
	parseError string // see denyAll
	// Warning reports an element that can never match, or is nil.
	Warning error
}

// Misses reports whether the policy has statements, but none that covers the resource.
func (p *Policy) Misses(r wire.Resource) bool {
	return len(p.statements) > 0 && !slices.ContainsFunc(p.statements, func(s statement) bool { return s.resources.cover(r) })
}

// HasCondition reports whether a statement has a condition on a key, such as aws:SourceIp.
func (p *Policy) HasCondition(keyName string) bool {
	isOnKey := func(k condition) bool { return strings.EqualFold(k.keyName, keyName) }
	return slices.ContainsFunc(p.statements, func(s statement) bool { return slices.ContainsFunc(s.conditions, isOnKey) })
}

// Evaluate returns the strongest effect among the statements that apply to a request.
func (p *Policy) Evaluate(c *Request) (found Finding) {
	for i := range p.statements {
		if s := &p.statements[i]; s.effect > found.Effect && s.appliesTo(c) {
			found = Finding{s.effect, s.name, p.parseError}
		}
	}
	return found
}

// statement applies to a call if all its elements do.
type statement struct {
	name       string
	effect     Effect
	principals *principals // nil in an identity-based policy, which applies to the user who has it
	actions    []string
	resources  resources
	conditions []condition
}

func (s *statement) appliesTo(c *Request) bool {
	return slices.Contains(s.actions, c.Action) && s.resources.cover(c.Resource()) &&
		(s.principals == nil || s.principals.cover(c, s.effect)) &&
		!slices.ContainsFunc(s.conditions, func(k condition) bool { return !k.holds(c, s.effect) })
}

// resources are the queues and topics that Resource lists, or that NotResource leaves out.
type resources struct {
	not   bool
	names [wire.TopicKind + 1][]string // by kind; with * and ?
}

func (q *resources) cover(r wire.Resource) bool {
	return slices.ContainsFunc(q.names[r.Kind], func(pattern string) bool { return like(pattern, r.Name) }) != q.not
}

// principals are the callers that Principal lists, or that NotPrincipal excludes.
type principals struct {
	not      bool
	everyone bool     // includes anonymous callers
	account  bool     // the account that owns the queues and users
	topics   bool     // the service sns.amazonaws.com
	users    []string // ARNs
}

// cover reports whether a statement applies to a caller. An account principal matches all the account's users where that restricts
// them. Where it would grant them access, it only delegates the decision to their identity policies ("AWS JSON policy elements:
// Principal", AWS account principals; "AWS JSON policy elements: NotPrincipal").
//
// Anonymous callers belong to no account. Some actions, such as DeleteQueue, can be allowed only to users of the queue's
// own account ("Amazon SQS API reference", AddPermission).
func (p *principals) cover(c *Request, effect Effect) bool {
	if c.By.SourceARN != "" {
		return (p.everyone || p.topics) != p.not
	}

	caller := c.By.Principal
	if caller == "" && effect == Allow && !wire.IsGrantable(c.Action) {
		return false
	}

	takesAway := (effect == Deny) != p.not
	byAccount := p.account && takesAway && caller != ""
	listed := p.everyone || byAccount || slices.Contains(p.users, caller)
	return listed != p.not
}
