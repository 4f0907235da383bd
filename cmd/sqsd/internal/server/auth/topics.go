package auth

import (
	"context"
	"time"

	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/node/access/iam"
	"sqsd/node/settings"
	"sqsd/wire"
)

// CopyAuditor returns the hook replica.Config.OnDeniedCopy.
func CopyAuditor(agreement *settings.Agreement, now func() time.Time, log *audit.Log) func(topic, queue, policy string) {
	return func(topic, queue, policy string) {
		v := agreement.View()
		log.DeniedCopy(topic, queue, v.Access == settings.Enforced, func() string {
			return copyReason(v.Policies.DecideCopy(topic, queue, policy, now()))
		})
	}
}

func copyReason(f iam.Finding) string {
	if f.Effect == iam.ImplicitDeny {
		return "the queue has no policy that allows the topic"
	}
	return reason(iam.Permission{Action: "SendMessage"}, iam.Decide(iam.Finding{}, f))
}

// nameSubscriber looks up the queue of the subscription that a request is about to change, because the request has only its ID and the
// audit log must name the queue.
func (a *Authorizer) nameSubscriber(ctx context.Context, req wire.Request) *wire.Error {
	change, ok := req.(wire.SubscriptionRequest)
	if !ok {
		return nil
	}
	if action, _ := wire.LookUpAction(wire.TopicKind, req.Action()); !action.Audited {
		return nil
	}

	s := change.Subscription()
	resp, err := a.cfg().Backend.Do(ctx, &wire.GetSubscriptionAttributesRequest{
		SubscriptionRef: wire.SubscriptionRef{TopicRef: wire.TopicRef{Name: s.Name}, ID: s.ID},
	})
	switch {
	case err == nil:
		endpoint, _ := resp.(*wire.PairsResponse).Pairs.Get(wire.AttrEndpoint)
		_, _, s.Queue, _ = wire.ParseARN(endpoint)
	case err.Code != wire.NotFound:
		return err
	}
	return nil
}
