package iam

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sqsd/wire"
)

// Account is the AWS account that owns all queues and users.
type Account struct{ ID, Region string }

// userARN begins the ARN of every user. Its account follows.
const userARN = "arn:aws:iam::"

// UserARN is the ARN of a user.
func (a Account) UserARN(name string) string { return userARN + a.ID + ":user/" + name }

// ARN returns the ARN of a queue or topic.
func (a Account) ARN(r wire.Resource) string {
	if r.Kind == wire.TopicKind {
		return wire.TopicARN(a.Region, a.ID, r.Name)
	}
	return wire.QueueARN(a.Region, a.ID, r.Name)
}

// TopicService is the principal that delivers the messages of topics.
const TopicService = "sns.amazonaws.com"

// QueuePolicy reads a resource-based policy. A statement of it that names no resource is about the queue that has it.
func (a Account) QueuePolicy(text string) (*Policy, error) { return a.parse(text, true) }

// UserPolicy reads an identity-based policy.
func (a Account) UserPolicy(text string) (*Policy, error) { return a.parse(text, false) }

func (a Account) parse(text string, ofQueue bool) (*Policy, error) {
	d, err := wire.ReadPolicy(text)
	if err != nil {
		return nil, fmt.Errorf("invalid policy document: %w", err)
	}
	if !slices.Contains([]string{"", "2008-10-17", "2012-10-17"}, d.Version) {
		return nil, fmt.Errorf("the Version must be 2012-10-17, not %s", d.Version)
	}
	if d.Statement == nil || len(d.Statement) == 0 && !ofQueue { // RemovePermission can leave a topic with an empty list
		return nil, errors.New("the policy has no statement")
	}
	p := &Policy{Warning: d.Lint()}
	for i := range d.Statement {
		c := &d.Statement[i]
		name := cmp.Or(c.Sid, strconv.Itoa(i+1))
		s, err := a.statement(c, ofQueue)
		if err != nil {
			return nil, fmt.Errorf("statement %s: %w", name, err)
		}
		s.name = name
		p.statements = append(p.statements, s)
	}
	return p, nil
}

func (a Account) statement(c *wire.PolicyStatement, ofQueue bool) (s statement, err error) {
	s.effect = map[string]Effect{"Allow": Allow, "Deny": Deny}[c.Effect]
	if s.effect == ImplicitDeny {
		return s, errors.New("Effect must be Allow or Deny")
	}
	if s.actions, err = actions(c); err != nil {
		return s, err
	}
	if ofQueue {
		c.LocalizeGrant(a.Region)
	}
	if s.resources, err = a.resources(c, ofQueue); err != nil {
		return s, err
	}
	switch one := (c.Principal == nil) != (c.NotPrincipal == nil); {
	case ofQueue && !one:
		return s, errors.New("exactly one of Principal and NotPrincipal is required")
	case !ofQueue && (c.Principal != nil || c.NotPrincipal != nil):
		return s, errors.New("an identity policy must not have a Principal or NotPrincipal")
	case ofQueue:
		if s.principals, err = a.principals(c); err != nil {
			return s, err
		}
	}
	for _, operator := range slices.Sorted(maps.Keys(c.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(c.Condition[operator])) {
			k, err := newCondition(operator, key, plain(c.Condition[operator][key]))
			if err != nil {
				return s, err
			}
			s.conditions = append(s.conditions, k)
			if isExtension(operator, key) {
				s.extension = operator + " of " + key
			}
		}
	}
	return s, nil
}

// plain are the words as texts.
func plain(words []wire.PolicyWord) (texts []string) {
	for _, w := range words {
		texts = append(texts, string(w))
	}
	return texts
}

// either returns the one of two lists that is given, and whether that is the second one.
func either(name string, listed, left []wire.PolicyWord) (words []string, not bool, err error) {
	if (len(listed) == 0) == (len(left) == 0) {
		return nil, false, fmt.Errorf("exactly one of %s and Not%s is required", name, name)
	}
	return plain(append(listed, left...)), len(left) > 0, nil
}

// actions are the permissions that a statement is about. Those of other services are none here. One that sqs does not have is
// refused: it is a mistake.
func actions(c *wire.PolicyStatement) (all []string, err error) {
	patterns, not, err := either("Action", c.Action, c.NotAction)
	if err != nil {
		return nil, err
	}
	var covered []string
	for _, p := range patterns {
		service, action, found := strings.Cut(strings.ToLower(p), ":")
		switch {
		case p == "*":
			action = "*"
		case !found || strings.ContainsAny(service, "*?"):
			return nil, fmt.Errorf("the action %s must have the form sqs:SendMessage", p)
		case service != "sqs":
			continue
		}
		found = false
		for _, name := range permissions {
			if like(action, strings.ToLower(name)) {
				covered, found = append(covered, name), true
			}
		}
		if !found {
			return nil, fmt.Errorf("the action %s matches no SQS permission; a batch action is covered by its single action", p)
		}
	}
	for _, name := range permissions {
		if slices.Contains(covered, name) != not {
			all = append(all, name)
		}
	}
	return append(all, topicActions(patterns, not, c.Effect == "Deny")...), nil
}

// topicActions are the permissions on topics that a statement is about. Only an action of the form sns:… allows one, so that a policy with
// "*" or NotAction that was written for queues grants nothing new. An unknown action matches nothing: SNS has more than sqsd.
func topicActions(patterns []string, not, denies bool) (all []string) {
	for _, name := range topicPermissions {
		listed := slices.ContainsFunc(patterns, func(p string) bool {
			return (denies || p != "*") && like(strings.ToLower(p), strings.ToLower(name))
		})
		if listed != not && (denies || !not) {
			all = append(all, name)
		}
	}
	return all
}

// resources are the queues and topics that a statement is about.
func (a Account) resources(c *wire.PolicyStatement, ofQueue bool) (q resources, err error) {
	if ofQueue && len(c.Resource)+len(c.NotResource) == 0 {
		return resources{not: true}, nil
	}
	patterns, not, err := either("Resource", c.Resource, c.NotResource)
	q.not = not
	for _, p := range patterns {
		if err := checkVariables(p); err != nil {
			return q, err
		}
		if p != "*" && !strings.HasPrefix(p, "arn:") {
			return q, fmt.Errorf("the resource %s must be * or an ARN", p)
		}
		if missing := 5 - strings.Count(p, ":"); missing > 0 && !strings.HasSuffix(p, "*") {
			if ofQueue {
				return q, fmt.Errorf("the resource %s must have all six parts of an ARN", p)
			}
			p += strings.Repeat(":*", missing) // "IAM identifiers": in identity-based policies all that is missing is *
		}
		for kind, service := range [...]string{wire.QueueKind: "sqs", wire.TopicKind: "sns"} {
			if name, here := matchARNPrefix(p, "arn:aws:"+service+":"+a.Region+":"+a.ID); here {
				q.names[kind] = append(q.names[kind], name)
			}
		}
	}
	return q, err
}

// principals are those that a statement is about. Roles, other accounts and services other than SNS are nobody here.
func (a Account) principals(c *wire.PolicyStatement) (*principals, error) {
	p, listed := &principals{not: c.NotPrincipal != nil}, c.Principal
	if p.not {
		listed = c.NotPrincipal
	}
	if len(*listed) == 0 {
		return nil, errors.New("the list of principals is empty")
	}
	p.topics = slices.ContainsFunc(plain((*listed)["Service"]), func(service string) bool {
		return service == TopicService || service == "sns."+a.Region+".amazonaws.com" // the form for opt-in regions
	})
	for _, name := range (*listed)["AWS"] {
		switch {
		case name == "*":
			p.everyone = true
		case strings.ContainsAny(string(name), "*?"):
			return nil, fmt.Errorf("the principal %s must be * or a complete name without wildcards", name)
		case string(name) == a.ID || string(name) == userARN+a.ID+":root":
			p.account = true
		default:
			p.users = append(p.users, string(name))
		}
	}
	return p, nil
}
