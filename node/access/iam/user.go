package iam

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"sqsd/wire"
)

// admin is the built-in policy of administrators, to whom no other policy applies.
const admin = "admin"

// builtInPolicies maps the other built-in policies to the actions that they allow on all queues, or on all topics. A new name
// needs the prefix of a service, because any name that is not built in refers to a policy file, and an upgrade must not change its meaning.
var builtInPolicies = map[string][]string{
	"readonly": {"GetQueueAttributes", "GetQueueUrl", "ListDeadLetterSourceQueues", "ListQueueTags", "ListQueues"},
	"producer": {"GetQueueAttributes", "GetQueueUrl", "SendMessage"},
	"consumer": {"ChangeMessageVisibility", "DeleteMessage", "GetQueueAttributes", "GetQueueUrl", "ReceiveMessage"},
	"operator": permissions,

	sns + "readonly": onTopics("GetSubscriptionAttributes", "GetTopicAttributes", "ListSubscriptions", "ListSubscriptionsByTopic",
		"ListTagsForResource", "ListTopics"),
	sns + "publisher": onTopics("GetTopicAttributes", "ListSubscriptionsByTopic", "ListTopics", "Publish"),
	sns + "subscriber": onTopics("GetSubscriptionAttributes", "GetTopicAttributes", "ListSubscriptionsByTopic", "ListTopics",
		"SetSubscriptionAttributes", "Subscribe", "Unsubscribe"),
	sns + "operator": topicPermissions,
}

// User is a caller with its identity policies. The zero User is anonymous.
type User struct {
	ARN      string
	Admin    bool
	Warning  error // the first warning of any of its policies
	policies []*Policy
	limits   []User // see Intersect
}

// Name returns the name of a user, or that of a role with [RolePrefix].
func (u User) Name() string {
	if _, name, isUser := strings.Cut(u.ARN, ":user/"); isUser { // the name of a profile may contain colons
		return name
	}
	return u.ARN[strings.LastIndexByte(u.ARN, ':')+1:]
}

// BuiltInNames returns the names of the built-in policies.
func BuiltInNames() []string { return append(slices.Sorted(maps.Keys(builtInPolicies)), admin) }

// BuiltIn returns the actions that a built-in policy allows, and whether the policy exists.
func BuiltIn(name string) (actions []string, known bool) {
	actions, known = builtInPolicies[name]
	return actions, known || name == admin
}

// BuiltInText returns the document that releases up to 0.8.0 stored with a built-in policy of SNS, and "" for any other name.
func BuiltInText(name string) string {
	actions, known := builtInPolicies[name]
	if !known || !strings.HasPrefix(name, sns) {
		return ""
	}
	return `{"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Resource": "*", "Action": ["` + strings.Join(actions, `", "`) + `"]}}`
}

// User returns a user with the named policies. A name that is not built in is a file name, which is passed to read.
func (a Account) User(name string, policies []string, read func(file string) (string, error)) (u User, err error) {
	u.ARN = a.UserARN(name)
	for _, policy := range policies {
		text := ""
		if _, builtIn := BuiltIn(policy); !builtIn {
			if text, err = read(policy); err != nil {
				return u, fmt.Errorf("policy %s is not built in, and its file cannot be read: %w", policy, err)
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
	switch actions, builtIn := BuiltIn(name); {
	case text != "" || !builtIn:
		if p, err = a.UserPolicy(text); err != nil {
			return fmt.Errorf("policy %s: %w", name, err)
		}
	case name == admin:
		u.Admin = true
		return nil
	default:
		p = &Policy{statements: []statement{{name: "1", effect: Allow, actions: actions, resources: resources{not: true}}}}
	}

	if p.Warning != nil && u.Warning == nil {
		u.Warning = fmt.Errorf("policy %s: %w", name, p.Warning)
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

// Evaluate returns the strongest effect of the user's policies on a request.
func (u *User) Evaluate(c *Request) (found Finding) {
	for _, p := range u.policies {
		if f := p.Evaluate(c); f.Effect > found.Effect {
			found = f
		}
	}
	for i := range u.limits {
		if f := u.limits[i].Evaluate(c); found.Effect != Deny && f.Effect != Allow {
			found = f
		}
	}
	return found
}

// HasCondition reports whether one of the user's policies has a condition on a key.
func (u *User) HasCondition(keyName string) bool {
	return slices.ContainsFunc(u.policies, func(p *Policy) bool { return p.HasCondition(keyName) }) ||
		slices.ContainsFunc(u.limits, func(limit User) bool { return limit.HasCondition(keyName) })
}

// ExampleNames returns one name for each pattern with which the user's policies allow something on queues or topics.
func (u *User) ExampleNames(kind wire.Kind) (names []string) {
	wildcards := strings.NewReplacer("*", "x", "?", "x")
	for _, p := range u.policies {
		for _, s := range p.statements {
			if s.effect != Allow {
				continue
			}
			for _, pattern := range s.resources.names[kind] {
				names = append(names, wildcards.Replace(pattern))
			}
		}
	}
	return names
}

// Intersect returns a user who may do only what two versions of the same user both may, whatever the resource's policy.
func (u User) Intersect(other User) User {
	if u.Admin {
		return other
	}
	if !other.Admin {
		u.limits = append(slices.Clip(u.limits), other)
	}
	return u
}

// AccessDenied returns the AccessDenied error for a decision, in the wording of AWS ("Troubleshooting access denied error messages").
func (a Account) AccessDenied(caller string, n Permission, d Decision) *wire.Error {
	action := n.QualifiedAction()
	arn := a.ARN(n.Resource())
	why := "because no identity-based policy allows the " + action + " action"
	switch {
	case d.Effect == Deny && d.Kind == IdentityBased:
		why = "with an explicit deny in an identity-based policy"
	case d.Effect == Deny:
		why = "with an explicit deny in a resource-based policy"
	case caller == "":
		caller = "anonymous"
		why = "because no resource-based policy allows the " + action + " action"
	}
	return wire.Errorf(wire.AccessDenied, "User: %s is not authorized to perform: %s on resource: %s %s", caller, action, arn, why)
}
