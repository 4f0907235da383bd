package iam

import (
	"slices"
	"time"

	"sqsd/wire"
)

// Call is what policies are asked about.
type Call struct {
	Need
	By   *wire.Access // who calls, and how the request came
	Time time.Time
}

// Effect is what policies say to a call. The stronger one is the larger one.
type Effect int

const (
	// Silent is the implicit deny: nothing is said to the call.
	Silent Effect = iota
	// Allow allows the call if nothing denies it.
	Allow
	// Deny is the explicit deny.
	Deny
)

// Finding is what a policy says to a call, and the statement that decides it: its Sid, or else its number.
type Finding struct {
	Effect    Effect
	Statement string
}

// Decision is what all policies together say to a call, and the kind of the policy that decides it.
type Decision struct {
	Finding
	Kind string
}

// The kinds of policies.
const (
	IdentityBased = "identity-based"
	ResourceBased = "resource-based"
)

// Allowed says whether the call may be carried out.
func (d Decision) Allowed() bool { return d.Effect == Allow }

// Decide puts together what the policies of the caller and that of the queue say ("Policy evaluation for requests within a
// single account"): a deny of either wins, and else an allow of either is enough.
func Decide(identity, resource Finding) Decision {
	if resource.Effect > identity.Effect {
		return Decision{resource, ResourceBased}
	}
	return Decision{identity, IdentityBased}
}

// Policy is one that was read and understood.
type Policy struct {
	statements []statement
	// Fault says what in it cannot exist, so that a statement never applies; nil if all can. Only new policies are refused for that.
	Fault error
}

// Concerns says whether a statement is about a queue.
func (p *Policy) Concerns(queue string) bool {
	return slices.ContainsFunc(p.statements, func(s statement) bool { return s.queues.cover(queue) })
}

// Find finds the statement with the strongest effect among those that apply to a call.
func (p *Policy) Find(c *Call) (found Finding) {
	for i := range p.statements {
		if s := &p.statements[i]; s.effect > found.Effect && s.appliesTo(c) {
			found = Finding{s.effect, s.name}
		}
	}
	return found
}

// statement applies to a call if all its elements do.
type statement struct {
	name       string
	effect     Effect
	principals *principals // nil in an identity-based policy: it is about whoever has it
	actions    []string
	queues     queues
	conditions []condition
}

func (s *statement) appliesTo(c *Call) bool {
	return slices.Contains(s.actions, c.Action) && s.queues.cover(c.Queue) &&
		(s.principals == nil || s.principals.cover(c, s.effect)) &&
		!slices.ContainsFunc(s.conditions, func(k condition) bool { return !k.holds(c) })
}

// queues are those that Resource lists, or that NotResource leaves out.
type queues struct {
	not   bool
	names []string // with * and ?
}

func (q *queues) cover(name string) bool {
	return slices.ContainsFunc(q.names, func(pattern string) bool { return like(pattern, name) }) != q.not
}

// principals are those whom Principal lists, or whom NotPrincipal leaves out.
type principals struct {
	not      bool
	everyone bool     // also those who have not signed
	account  bool     // that of the queues and their users
	users    []string // ARNs
}

// cover says whether a statement is about a caller. The account stands for all its users where that takes rights away from
// them. Where it would give them rights, it only leaves the decision to their own policies ("AWS JSON policy elements:
// Principal", AWS account principals; "AWS JSON policy elements: NotPrincipal").
//
// Those who have not signed belong to no account. Some actions, such as DeleteQueue, can be allowed only to users of the queue's
// own account ("Amazon SQS API reference", AddPermission).
func (p *principals) cover(c *Call, effect Effect) bool {
	caller := c.By.Principal
	if caller == "" && effect == Allow && !wire.IsGrantable(c.Action) {
		return false
	}
	takesAway := (effect == Deny) != p.not
	listed := p.everyone || p.account && takesAway && caller != "" || slices.Contains(p.users, caller)
	return listed != p.not
}
