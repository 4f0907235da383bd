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
type Account struct {
	ID, Region string
	// Former lists the IDs and regions that the cluster had before, as "ID:REGION ID:REGION". A text keeps accounts comparable.
	Former string
}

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

// TopicService is the principal that sends the copies of a topic's messages to queues.
const TopicService = "sns.amazonaws.com"

// QueuePolicy parses a resource-based policy. A statement without a resource applies to the queue that has the policy.
func (a Account) QueuePolicy(text string) (*Policy, error) { return a.parse(text, true) }

// UserPolicy parses an identity-based policy.
func (a Account) UserPolicy(text string) (*Policy, error) { return a.parse(text, false) }

// parse reads a policy. Here and below, ofQueue distinguishes the resource-based policy of a queue or topic from an identity-based one.
func (a Account) parse(text string, ofQueue bool) (*Policy, error) {
	d, err := wire.ReadPolicy(text)
	if err != nil {
		return nil, fmt.Errorf("invalid policy document: %w", err)
	}
	if !slices.Contains([]string{"", "2008-10-17", "2012-10-17"}, d.Version) {
		return nil, fmt.Errorf("the Version must be 2012-10-17, not %s", d.Version)
	}
	isForbiddenEmptyList := len(d.Statement) == 0 && !ofQueue // RemovePermission can leave a topic with an empty list
	if d.Statement == nil || isForbiddenEmptyList {
		return nil, errors.New("the policy has no statement")
	}

	p := &Policy{Warning: d.Lint()}
	for i := range d.Statement {
		c := &d.Statement[i]
		name := cmp.Or(c.Sid, strconv.Itoa(i+1))
		if outdated := a.updateRestrictions(c); outdated != nil && p.Warning == nil {
			p.Warning = fmt.Errorf("statement %s: %w", name, outdated)
		}

		s, err := a.statement(c, ofQueue)
		if err != nil {
			return nil, fmt.Errorf("statement %s: %w", name, err)
		}
		s.name = name
		p.statements = append(p.statements, s)
	}

	p.Warning = cmp.Or(p.Warning, a.findForeign(d, p, ofQueue))
	return p, nil
}

// statement parses a statement of a resource policy if ofQueue is set, and otherwise one of an identity policy.
func (a Account) statement(c *wire.PolicyStatement, ofQueue bool) (s statement, err error) {
	s.effect = map[string]Effect{"Allow": Allow, "Deny": Deny}[c.Effect]
	if s.effect == ImplicitDeny {
		return s, errors.New("Effect must be Allow or Deny")
	}
	if err = s.setActions(c, ofQueue); err != nil {
		return s, err
	}

	if ofQueue {
		c.LocalizeGrant(a.Region)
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

	err = a.setScope(&s, c, ofQueue)
	// Only identity policies get this tolerance. A stored queue policy that earlier releases could not parse must not start to allow more.
	if err != nil && !ofQueue && s.isForOtherServices(c) {
		return statement{effect: s.effect}, nil
	}
	return s, err
}

// isForOtherServices reports whether a statement can apply to no queue or topic, whatever its conditions are.
func (s *statement) isForOtherServices(c *wire.PolicyStatement) bool {
	patterns, not, err := either("Resource", c.Resource, c.NotResource)
	if err != nil {
		return false
	}
	hasOnlyOtherResources := !not && len(slices.DeleteFunc(patterns, isOfOtherService)) == 0
	return len(s.actions) == 0 || hasOnlyOtherResources
}

// isOfOtherService reports whether a resource pattern is the ARN of a service other than SQS and SNS.
func isOfOtherService(pattern string) bool {
	part := strings.SplitN(pattern, ":", 4)
	if len(part) < 4 || part[0] != "arn" || strings.ContainsAny(part[1]+part[2], "$*?") {
		return false
	}
	service := strings.ToLower(strings.TrimSpace(part[2]))
	return service != "sqs" && service != "sns"
}

// setScope parses the resources and conditions of a statement.
func (a Account) setScope(s *statement, c *wire.PolicyStatement, ofQueue bool) error {
	if err := a.setResources(s, c, ofQueue); err != nil {
		return err
	}

	for _, operator := range slices.Sorted(maps.Keys(c.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(c.Condition[operator])) {
			k, err := newCondition(operator, key, plain(c.Condition[operator][key]))
			if err != nil {
				return err
			}
			s.conditions = append(s.conditions, k)
		}
	}
	return nil
}

// plain converts policy words to strings.
func plain(words []wire.PolicyWord) (texts []string) {
	for _, w := range words {
		texts = append(texts, string(w))
	}
	return texts
}

// either returns whichever of an element and its Not form is present, and whether that is the Not form.
func either(name string, listed, left []wire.PolicyWord) (words []string, not bool, err error) {
	if (len(listed) == 0) == (len(left) == 0) {
		return nil, false, fmt.Errorf("exactly one of %s and Not%s is required", name, name)
	}
	return plain(append(listed, left...)), len(left) > 0, nil
}

// setActions parses the permissions that a statement is about. It ignores the actions of other services, and rejects one that SQS lacks.
func (s *statement) setActions(c *wire.PolicyStatement, ofQueue bool) error {
	patterns, not, err := either("Action", c.Action, c.NotAction)
	if err != nil {
		return err
	}

	var covered, unmatched []string
	for _, p := range patterns {
		service, _, found := strings.Cut(strings.ToLower(p), ":")
		if p != "*" && (!found || strings.ContainsAny(service, "*?")) {
			return fmt.Errorf("the action %s must have the form sqs:SendMessage", p)
		}
		names := matchActions(p, permissions)
		covered = append(covered, names...)
		if service == "sqs" && len(names) == 0 {
			unmatched = append(unmatched, p)
		}
	}

	for _, p := range unmatched {
		if err := checkRedundant(p, covered, ofQueue); err != nil {
			return err
		}
	}

	for _, name := range permissions {
		if slices.Contains(covered, name) != not {
			s.actions = append(s.actions, name)
		}
	}
	s.actions = append(s.actions, topicActions(patterns, not, c.Effect == "Deny")...)
	return nil
}

// matchActions returns the SQS actions among names that a pattern matches.
func matchActions(pattern string, names []string) (matched []string) {
	pattern = strings.ToLower(pattern)
	for _, name := range names {
		if like(pattern, "sqs:"+strings.ToLower(name)) {
			matched = append(matched, name)
		}
	}
	return matched
}

// checkRedundant accepts a pattern that matches no permission if it names batch actions whose single actions are in the same list. Any
// other batch action would not do what its author intends: ignoring it would disable a Deny, and widening it would grant too much.
func checkRedundant(pattern string, covered []string, ofQueue bool) error {
	batches := matchActions(pattern, wire.Actions())
	if len(batches) == 0 {
		return fmt.Errorf("the action %s matches no SQS permission: correct its spelling, or remove it", pattern)
	}
	for _, batch := range batches {
		if single := strings.TrimSuffix(batch, "Batch"); ofQueue || !slices.Contains(covered, single) {
			return fmt.Errorf("the action %s matches no SQS permission; a batch action is covered by its single action: write sqs:%s, or remove it",
				pattern, single)
		}
	}
	return nil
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

// setResources parses the queues and topics that a statement is about.
func (a Account) setResources(s *statement, c *wire.PolicyStatement, ofQueue bool) error {
	q := &s.resources
	if ofQueue && len(c.Resource)+len(c.NotResource) == 0 {
		q.not = true
		return nil
	}

	patterns, not, err := either("Resource", c.Resource, c.NotResource)
	q.not = not
	for _, p := range patterns {
		if err := checkVariables(p); err != nil {
			if ofQueue || !isOfOtherService(p) {
				return err
			}
			continue
		}

		if p != "*" && !strings.HasPrefix(p, "arn:") {
			return fmt.Errorf("the resource %s must be * or an ARN", p)
		}
		if missing := 5 - strings.Count(p, ":"); missing > 0 && !strings.HasSuffix(p, "*") {
			if ofQueue {
				return fmt.Errorf("the resource %s must have all six parts of an ARN", p)
			}
			p += strings.Repeat(":*", missing) // "IAM identifiers": in identity-based policies, missing parts default to *
		}

		for kind, service := range [...]string{wire.QueueKind: "sqs", wire.TopicKind: "sns"} {
			if name, here := matchARNPrefix(p, "arn:aws:"+service+":"+a.Region+":"+a.ID); here {
				q.names[kind] = append(q.names[kind], name)
			}
		}
	}
	return err
}

// principals parses Principal or NotPrincipal. Other accounts, sessions and services other than SNS match no caller.
func (a Account) principals(c *wire.PolicyStatement) (*principals, error) {
	p := &principals{not: c.NotPrincipal != nil}
	listed := c.Principal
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
