package auth

import (
	"context"

	"sqsd/node/iam"
	"sqsd/wire"
)

// Explanation is the decision about one caller, action and resource, with its reason.
type Explanation struct {
	Allowed bool
	Reason  string
	// Access is the node's mode. A denied request is still executed unless the mode is [Enforce].
	Access Mode
}

// Explain evaluates every permission that an action needs. It explains the first denied one, or else the action's own.
func (a *Authorizer) Explain(ctx context.Context, by *wire.Caller, action string, on wire.Resource) (Explanation, *wire.Error) {
	e := Explanation{Access: a.cfg.Mode}
	user := a.user(by.Identity)
	switch {
	case user.Admin:
		e.Allowed, e.Reason = true, "the caller is an admin, and policies do not apply to admins"
		return e, nil
	case user.ARN == "" && by.Identity != "":
		return e, wire.Errorf(wire.UnrecognizedClient, "The access key %s is unknown, revoked or expired, or its user is disabled.", by.Identity)
	}
	policy, err := a.PolicyOf(ctx, on)
	if err != nil {
		return e, err
	}
	for i, need := range iam.PermissionsFor(action, on) {
		d := a.Decide(by, need, policy)
		if i == 0 || !d.Allowed() {
			e.Allowed, e.Reason = d.Allowed(), reason(need, d)
		}
		if !d.Allowed() {
			break
		}
	}
	return e, nil
}

func reason(need iam.Permission, d iam.Decision) string {
	does := map[iam.Effect]string{iam.Allow: "allows", iam.Deny: "denies"}[d.Effect]
	switch {
	case d.Effect == iam.ImplicitDeny:
		return "no policy allows " + need.QualifiedAction()
	case d.Kind == iam.ResourceBased:
		return "statement " + d.Statement + " of the " + need.Resource().Kind.String() + " policy " + does + " " + need.QualifiedAction()
	}
	return "statement " + d.Statement + ", an identity policy of the caller, " + does + " " + need.QualifiedAction()
}
