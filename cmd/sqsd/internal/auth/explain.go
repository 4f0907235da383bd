package auth

import (
	"context"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/wire"
)

// Explanation says what is decided about a caller and an action on a queue, and why.
type Explanation struct {
	Allowed bool
	Reason  string
	// Access is the mode. Unless it is [Enforce], what is denied is carried out all the same.
	Access Mode
}

// Explain decides on all permissions that an action needs, and explains the first one that is denied, or else the action's own.
func (g *Gate) Explain(ctx context.Context, by *wire.Caller, action, queue string) (Explanation, *wire.Error) {
	e := Explanation{Access: g.cfg.Mode}
	user := g.user(by.Identity)
	switch {
	case user.Owner:
		e.Allowed, e.Reason = true, "the caller owns the account, and no policy binds it"
		return e, nil
	case user.ARN == "" && by.Identity != "":
		return e, wire.Errorf(wire.UnrecognizedClient, "Nobody has the access key %s, or it has ended, or its user is disabled.", by.Identity)
	}
	policy, err := g.PolicyOf(ctx, queue)
	if err != nil {
		return e, err
	}
	for i, need := range iam.NeedsFor(action, queue) {
		d := g.Decide(by, need, policy)
		if i == 0 || !d.Allowed() {
			e.Allowed, e.Reason = d.Allowed(), reason(need, d)
		}
		if !d.Allowed() {
			break
		}
	}
	return e, nil
}

func reason(need iam.Need, d iam.Decision) string {
	does := map[iam.Effect]string{iam.Allow: "allows", iam.Deny: "denies"}[d.Effect]
	switch {
	case d.Effect == iam.Silent:
		return "no policy allows sqs:" + need.Action
	case d.Kind == iam.ResourceBased:
		return "statement " + d.Statement + " of the queue's policy " + does + " sqs:" + need.Action
	}
	return "statement " + d.Statement + ", a policy of the caller, " + does + " sqs:" + need.Action
}
