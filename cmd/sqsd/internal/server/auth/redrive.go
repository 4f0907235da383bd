package auth

import (
	"cmp"
	"context"
	"slices"

	"sqsd/node/access/iam"
	"sqsd/wire"
)

// permitReturns authorizes a move task without a destination. The caller needs SendMessage on every queue that uses the dead-letter queue.
//
// Anyone who owns a topic can subscribe any queue, collect the refused copies, and unsubscribe. A message's source therefore proves
// nothing, and the task is limited to the queues that were checked here. A subscribed queue that denies the caller is only left out, so
// that a foreign subscription cannot prevent a task.
func (a *Authorizer) permitReturns(ctx context.Context, start *wire.StartMessageMoveTaskRequest) (denied *wire.Error) {
	var permitted []string
	for _, subscribers := range []bool{false, true} {
		names, err := a.sourcesOf(ctx, start.Source, subscribers)
		if err != nil {
			return wire.MissingARN(err, "SourceArn", start.SourceARN)
		}

		for _, name := range names {
			switch err := a.permit(ctx, start.By(), iam.Permission{Action: "SendMessage", Name: name}); {
			case err == nil:
				permitted = append(permitted, name)
			case subscribers && err.Code == wire.AccessDenied:
				denied = err
			default:
				return err
			}
		}
	}

	if len(permitted) == 0 {
		return cmp.Or(denied, wire.NotDeadLetterQueue(start.SourceARN))
	}
	slices.Sort(permitted)
	if a.Restricts(start.By()) {
		start.Permitted = slices.Compact(permitted)
	}
	return nil
}

// sourcesOf lists the queues that use a dead-letter queue: through their subscription to a topic if subscribers is set, and otherwise
// through their own redrive policy.
func (a *Authorizer) sourcesOf(ctx context.Context, deadLetterQueue string, subscribers bool) (names []string, _ *wire.Error) {
	for after := ""; ; {
		resp, err := a.cfg().Backend.Do(ctx, &wire.ListDeadLetterSourceQueuesRequest{
			QueueRef: wire.QueueRef{Name: deadLetterQueue}, MaxResults: wire.Int(wire.MaxListResults), After: after, Subscribers: subscribers,
		})
		if err != nil {
			return nil, err
		}
		page := resp.(*wire.ListDeadLetterSourceQueuesResponse)
		names = append(names, page.QueueURLs...)
		after = page.NextToken
		if after == "" {
			return names, nil
		}
	}
}

// deadLetterPermissions returns the permission for a redrive policy that crosses the boundary of a quota. SQS requires none, but a team
// could then escape its own quota and fill that of another.
func (a *Authorizer) deadLetterPermissions(ctx context.Context, req wire.Request) ([]iam.Permission, *wire.Error) {
	text, _ := wire.AttributesOf(req).Get(wire.AttrRedrivePolicy)
	target := deadLetterTarget(text)
	if target == "" || !a.cfg().Users.CrossesQuota(req.Resource().Name, target) {
		return nil, nil
	}

	// Applications declare their queues at every start, which a later quota must not break.
	stored, err := a.attributeOf(ctx, req.Resource(), wire.AttrRedrivePolicy)
	if err != nil || deadLetterTarget(stored) == target {
		return nil, err
	}
	return []iam.Permission{{Action: "SendMessage", Name: target}}, nil
}

// deadLetterTarget returns the queue of a redrive policy that is valid or empty.
func deadLetterTarget(redrivePolicy string) string {
	if redrivePolicy == "" {
		return ""
	}
	policy, _ := wire.ParseRedrivePolicy(redrivePolicy)
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	return name
}
