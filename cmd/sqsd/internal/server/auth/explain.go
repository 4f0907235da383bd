package auth

import (
	"context"
	"strings"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// Explanation is the decision about one caller, action and resource, with its reason.
type Explanation struct {
	Allowed bool
	Reason  string
	// Access is the node's mode. A denied request is still executed unless the mode is [Enforce].
	Access Mode
}

// Explain decides an action, which may have its service's prefix, on a queue or a topic. With both, Subscribe is about subscribing that
// queue, and SendMessage about the topic's copies for it. The caller may be a role, as role/NAME.
func (a *Authorizer) Explain(ctx context.Context, by *wire.Caller, action, queue, topic string) (Explanation, *wire.Error) {
	if role, isRole := strings.CutPrefix(by.Identity, iam.RolePrefix); isRole {
		by.Identity = a.cfg().Users.RoleKey(role)
		if by.Identity == "" {
			return Explanation{}, wire.Errorf(wire.InvalidParameterValue, "role %q does not exist", role)
		}
	}

	action = strings.TrimPrefix(strings.TrimPrefix(action, "sqs:"), "sns:")
	_, ofQueue := wire.NewRequest(action)
	_, ofTopic := wire.LookUpAction(wire.TopicKind, action)
	switch {
	case ofQueue && topic == "":
		return a.explain(ctx, by, iam.PermissionsFor(action, wire.Queue(queue)))
	case ofTopic && queue == "":
		return a.explain(ctx, by, iam.PermissionsFor(action, wire.Topic(topic)))
	case queue == "" || topic == "":
		return Explanation{}, wire.Errorf(wire.InvalidParameterValue,
			"unknown action %q: must be an SQS action for a queue, such as SendMessage, or an SNS action for a topic, such as Publish", action)
	case action == "Subscribe":
		return a.explain(ctx, by, []iam.Permission{{Action: "sns:Subscribe", Name: topic, Endpoint: a.cfg().Policies.ARN(wire.Queue(queue))}})
	case action == "SendMessage" && by.Identity == "":
		policy, err := a.PolicyOf(ctx, wire.Queue(queue))
		found := a.cfg().Policies.DecideCopy(topic, queue, policy, a.cfg().Users.Now())
		return Explanation{found.Effect == iam.Allow, copyReason(found), a.cfg().Mode}, err
	}
	return Explanation{}, wire.Errorf(wire.InvalidParameterValue,
		"cannot test %q on both a queue and a topic: use Subscribe, or SendMessage without a key for the topic's copies", action)
}

// explain evaluates some permissions on one resource. It explains the first denied one, or else the first.
func (a *Authorizer) explain(ctx context.Context, by *wire.Caller, needs []iam.Permission) (Explanation, *wire.Error) {
	e := Explanation{Access: a.cfg().Mode}
	user := a.user(by.Identity)
	switch {
	case user.Admin:
		e.Allowed = true
		e.Reason = "the caller is an admin, and policies do not apply to admins"
		return e, nil
	case user.ARN == "" && by.Identity != "":
		return e, wire.Errorf(wire.UnrecognizedClient, "The access key %s is unknown, revoked or expired, or its user is disabled.", by.Identity)
	}

	policy, err := a.PolicyOf(ctx, needs[0].Resource())
	if err != nil {
		return e, err
	}

	testsAddress := user.HasCondition(sourceIP) || a.cfg().Policies.Policy(policy).HasCondition(sourceIP)
	for i, need := range needs {
		d := a.Decide(by, need, policy)
		if i == 0 || !d.Allowed() {
			e.Allowed = d.Allowed()
			e.Reason = reason(need, d)
		}
		if d.Effect == iam.Deny && testsAddress && lacksAddress(by) {
			e.Reason += "; name an address to evaluate the conditions on " + sourceIP
		}
		if !d.Allowed() {
			break
		}
	}

	if e.Allowed && needs[0].Endpoint == iam.AnyEndpoint {
		e.Reason += "; name a queue to evaluate any conditions on sns:Endpoint"
	}
	return e, nil
}

func reason(need iam.Permission, d iam.Decision) string {
	does := map[iam.Effect]string{iam.Allow: "allows", iam.Deny: "denies"}[d.Effect]
	switch {
	case d.Effect == iam.ImplicitDeny:
		return "no policy allows " + need.QualifiedAction()
	case d.ParseError != "":
		return "the " + d.Kind + " policy denies everything, because it cannot be parsed: " + d.ParseError
	case d.Kind == iam.ResourceBased:
		return "statement " + d.Statement + " of the " + need.Resource().Kind.String() + " policy " + does + " " + need.QualifiedAction()
	}
	return "statement " + d.Statement + ", an identity policy of the caller, " + does + " " + need.QualifiedAction()
}
