package iam

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sqsd/wire"
)

// CheckRestrictions rejects a new policy in which a Deny, or an exception from an Allow, can never match, and so would grant access. owner
// is the policy's queue or topic, or zero for an identity policy. The statements of the stored policies that it replaces stay valid, so
// that clients can repeat or extend those. Whether sqsd can evaluate the policy is not checked.
func (a Account) CheckRestrictions(owner wire.Resource, text string, stored ...string) error {
	var kept []wire.PolicyStatement
	for _, text := range stored {
		kept = append(kept, statementsOf(text)...)
	}

	for i, c := range statementsOf(text) {
		if err := a.checkRestrictions(owner, &c); err != nil && !slices.ContainsFunc(kept, c.Equivalent) {
			return fmt.Errorf("statement %s would not restrict access as written: %w", cmp.Or(c.Sid, strconv.Itoa(i+1)), err)
		}
	}
	return nil
}

// statementsOf returns nothing for a text that is not a policy.
func statementsOf(text string) []wire.PolicyStatement {
	d, err := wire.ReadPolicy(text)
	if err != nil {
		return nil
	}
	return d.Statement
}

func (a Account) checkRestrictions(owner wire.Resource, c *wire.PolicyStatement) error {
	ofQueue := owner.Name != ""
	limits := restrictions(c)

	var s statement
	if s.setActions(c, ofQueue) != nil {
		return nil
	}
	if len(s.actions) == 0 || s.isForOtherServices(c) { // or its only action is misspelled
		limits = &wire.PolicyStatement{Action: limits.Action}
	}

	if err := limits.Lint(); err != nil {
		return err
	}
	for _, action := range limits.Action {
		if owner.Kind == wire.TopicKind && action != "*" && !strings.HasPrefix(strings.ToLower(string(action)), sns) {
			return fmt.Errorf("the action %q has no effect on a topic: it must be sns:* or an SNS action", wire.Clip(string(action)))
		}
	}
	if ofQueue && !a.isMeantFor(owner, c) { // several queues may share one policy
		return nil
	}
	return a.checkLocal(namesIn(limits))
}

// isMeantFor reports whether a statement's Resource has the name of a queue or topic, in any account and region.
func (a Account) isMeantFor(r wire.Resource, c *wire.PolicyStatement) bool {
	var local wire.PolicyStatement
	for _, arn := range c.Resource {
		local.Resource = append(local.Resource, wire.PolicyWord(a.localize(string(arn))))
	}

	var s statement
	return a.setResources(&s, &local, true) == nil && s.resources.cover(r)
}

// restrictions returns the elements of a statement in which a value that never matches allows more than its author intended. A misread
// date can do that under any operator.
func restrictions(c *wire.PolicyStatement) *wire.PolicyStatement {
	denies := c.Effect == "Deny"
	limits := &wire.PolicyStatement{NotPrincipal: c.NotPrincipal, NotAction: c.NotAction, NotResource: c.NotResource}
	if denies {
		limits = &wire.PolicyStatement{Principal: c.Principal, Action: c.Action, Resource: c.Resource}
	}

	limits.Condition = maps.Clone(c.Condition)
	maps.DeleteFunc(limits.Condition, func(operator string, _ map[string]wire.OneOrMore[wire.PolicyWord]) bool {
		isNegated := strings.Contains(operator, "Not")
		return isNegated == denies && !strings.Contains(operator, "Date")
	})
	return limits
}
