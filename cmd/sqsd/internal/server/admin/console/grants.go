package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/wire"
)

// queuePolicies is a [copies.PolicyStore] whose requests are authorized and audited as the caller's.
type queuePolicies struct{ v *visit }

// Policy implements [copies.PolicyStore].
func (p queuePolicies) Policy(_ context.Context, name string) (policy string, exists bool, _ error) {
	resp, err := p.v.do(&wire.GetQueueAttributesRequest{QueueRef: ref(name)})
	if err == nil {
		policy, _ = resp.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrPolicy)
	} else if err.Code != wire.QueueDoesNotExist {
		return "", false, err
	}
	return policy, err == nil, nil
}

// SetPolicy implements [copies.PolicyStore].
func (p queuePolicies) SetPolicy(_ context.Context, name, policy string) error {
	req := &wire.SetQueueAttributesRequest{QueueRef: ref(name), Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}}
	if _, err := p.v.do(req); err != nil {
		return err
	}
	return nil
}

func (v *visit) policyEditor() copies.Editor { return copies.Editor{Store: queuePolicies{v}} }

// editedQueues returns the queues whose policies have changed, and the first failure.
func editedQueues(edits []copies.Edit) (changed []string, failure error) {
	for _, e := range edits {
		failure = cmp.Or(failure, e.Err)
		if e.Err == nil {
			changed = append(changed, e.Queue)
		}
	}
	return changed, failure
}

// doWithGrants lets a topic deliver to some queues and then executes a request, so that no copy is dropped in between. It takes the new
// grants back if the request certainly had no effect.
func (v *visit) doWithGrants(h *topicHead, req wire.Request, queues []string) (err *wire.Error) {
	granted, failure := editedQueues(v.policyEditor().Allow(v.Context(), h.ARN, queues...))
	if failure != nil {
		err = wire.Errorf(asAPIError(failure).Code,
			"Nothing was saved, because a queue policy cannot be updated. To save without it, clear the checkboxes for access. %s",
			capitalize(asAPIError(failure).Text))
	} else {
		_, err = v.do(req)
	}

	if failure != nil || (err != nil && err.Code.Status() < http.StatusInternalServerError) {
		if _, failure := editedQueues(v.policyEditor().Disallow(v.Context(), h.ARN, granted...)); failure != nil {
			return wire.Errorf(err.Code, "%s %s", err.Text, notices[grantsRemain])
		}
	}
	return err
}

// revokeUnused takes back a topic's grants on those of some queues that it no longer uses. If that fails, it returns a parameter that
// makes the next page say so.
func (v *visit) revokeUnused(h *topicHead, queues ...string) (notice string) {
	used := map[string]bool{}
	topics, err := v.cfg.Catalog.LeaderTopics(v.Context())
	for _, t := range topics {
		if t.Name == h.Name {
			err = nil // other shards do not matter
			for _, s := range t.Subscriptions {
				used[s.Queue], used[s.DeadLetterQueue] = true, true
			}
		}
	}

	if err == nil {
		unused := slices.DeleteFunc(queues, func(q string) bool { return used[q] })
		_, err = editedQueues(v.policyEditor().Disallow(v.Context(), h.ARN, unused...))
	}
	if err != nil {
		return "&done=" + grantsRemain
	}
	return ""
}

// queuesOf returns the distinct queues and dead-letter queues of some subscriptions.
func queuesOf(subscriptions ...copies.Subscription) (all []string) {
	for _, s := range subscriptions {
		all = append(all, s.Queue)
		if s.DeadLetterQueue != "" {
			all = append(all, s.DeadLetterQueue)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
