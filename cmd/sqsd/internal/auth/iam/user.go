package iam

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsd/wire"
)

// admin is the policy of those who own the account: no policy binds them.
const admin = "admin"

// readyMade are the other policies that need not be written: permissions on all queues, by name.
var readyMade = map[string][]string{
	"readonly": {"GetQueueAttributes", "GetQueueUrl", "ListDeadLetterSourceQueues", "ListQueueTags", "ListQueues"},
	"producer": {"GetQueueAttributes", "GetQueueUrl", "SendMessage"},
	"consumer": {"ChangeMessageVisibility", "DeleteMessage", "GetQueueAttributes", "GetQueueUrl", "ReceiveMessage"},
	"operator": permissions,
}

// User is somebody who calls. The zero User is one who has not signed.
type User struct {
	ARN      string
	Owner    bool
	Fault    error // that of the first of its policies that has one
	policies []*Policy
}

// Name is what people call the user.
func (u User) Name() string {
	_, name, _ := strings.Cut(u.ARN, ":user/")
	return name
}

// ReadyMadeNames are the names of the policies that need not be written.
func ReadyMadeNames() []string { return append(slices.Sorted(maps.Keys(readyMade)), admin) }

// ReadyMade says what a ready-made policy permits, and whether there is one of this name.
func ReadyMade(name string) (actions []string, known bool) {
	actions, known = readyMade[name]
	return actions, known || name == admin
}

// User returns a user with the named policies. A name that is not built in is a file name, which is passed to read.
func (a Account) User(name string, policies []string, read func(file string) (string, error)) (u User, err error) {
	u.ARN = a.UserARN(name)
	for _, policy := range policies {
		text := ""
		if _, builtIn := ReadyMade(policy); !builtIn {
			if text, err = read(policy); err != nil {
				return u, fmt.Errorf("policy %s: it is not ready-made, and cannot be read: %w", policy, err)
			}
		}
		if err := a.Attach(&u, policy, text); err != nil {
			return u, err
		}
	}
	return u, nil
}

// Attach adds an identity-based policy to a user. If text is empty, name selects a built-in policy; otherwise name is only a label.
func (a Account) Attach(u *User, name, text string) (err error) {
	var p *Policy
	switch actions, builtIn := ReadyMade(name); {
	case text != "" || !builtIn:
		if p, err = a.UserPolicy(text); err != nil {
			return fmt.Errorf("policy %s: %w", name, err)
		}
	case name == admin:
		u.Owner = true
		return nil
	default:
		p = &Policy{statements: []statement{{name: "1", effect: Allow, actions: actions, queues: queues{not: true}}}}
	}
	if p.Fault != nil && u.Fault == nil {
		u.Fault = fmt.Errorf("policy %s: %w", name, p.Fault)
	}
	for i := range p.statements {
		p.statements[i].name += " of " + name
	}
	u.policies = append(u.policies, p)
	return nil
}

// DeniedUser replaces a user whose policies cannot be parsed. It has an explicit deny for every action, because a user without policies
// could still be allowed by a queue policy.
func (a Account) DeniedUser(name string, parseErr error) User {
	return User{ARN: a.UserARN(name), policies: []*Policy{denyAll(parseErr)}}
}

// Find finds the strongest of what the user's policies say to a call.
func (u *User) Find(c *Call) (found Finding) {
	for _, p := range u.policies {
		if f := p.Find(c); f.Effect > found.Effect {
			found = f
		}
	}
	return found
}

// Refusal is the error that a denied caller is answered with, in the words of AWS ("Troubleshooting access denied error messages").
func (a Account) Refusal(caller string, n Need, d Decision) *wire.Error {
	why := "because no identity-based policy allows the sqs:" + n.Action + " action"
	switch {
	case d.Effect == Deny && d.Kind == IdentityBased:
		why = "with an explicit deny in an identity-based policy"
	case d.Effect == Deny:
		why = "with an explicit deny in a resource-based policy"
	case caller == "":
		caller, why = "anonymous", "because no resource-based policy allows the sqs:"+n.Action+" action"
	}
	return wire.Errorf(wire.AccessDenied, "User: %s is not authorized to perform: sqs:%s on resource: %s %s",
		caller, n.Action, wire.QueueARN(a.Region, a.ID, n.Queue), why)
}
