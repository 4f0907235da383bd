package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/delivery"
	"sqsd/wire"
)

// queuePolicies implements [delivery.PolicyStore] with the SQS API.
type queuePolicies struct{ *session }

// Policy reads a queue's policy.
func (p queuePolicies) Policy(ctx context.Context, queue string) (policy string, exists bool, _ error) {
	attributes, err := p.attributes(ctx, queue)
	if isMissing(err) {
		return "", false, nil
	}
	return attributes[wire.AttrPolicy], true, p.explain(err)
}

// SetPolicy replaces it.
func (p queuePolicies) SetPolicy(ctx context.Context, queue, policy string) error {
	in := &sqs.SetQueueAttributesInput{QueueUrl: p.queueURL(queue), Attributes: map[string]string{wire.AttrPolicy: policy}}
	_, err := p.sqs.SetQueueAttributes(ctx, in)
	return p.explain(err)
}

// grant lets a topic send to some queues, and returns those whose policies it has changed. A failure is a warning, because the server may
// not enforce policies.
func (s *session) grant(cmd *cobra.Command, topic *string, queues []string) (granted []string) {
	for _, name := range queues {
		if changed, err := delivery.Allow(cmd.Context(), queuePolicies{s}, *topic, name); err != nil {
			warn(cmd, fmt.Sprintf("cannot allow the topic in the policy of queue %s, which --access enforce requires: %v", name, err))
		} else if len(changed) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "allowed topic %s in the policy of queue %s\n", lastPart(*topic), name)
			granted = append(granted, name)
		}
	}
	return granted
}

// revoke undoes [session.grant].
func (s *session) revoke(cmd *cobra.Command, topic *string, queues []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(queues))) {
		if changed, err := delivery.Disallow(cmd.Context(), queuePolicies{s}, *topic, name); err != nil {
			warn(cmd, fmt.Sprintf("the policy of queue %s may still allow the topic: %v", name, err))
		} else if len(changed) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "removed topic %s from the policy of queue %s\n", lastPart(*topic), name)
		}
	}
}

// revokeUnused is like revoke, but spares the queues that a subscription of the topic still uses.
func (s *session) revokeUnused(cmd *cobra.Command, topic *string, queues []string) {
	if len(queues) == 0 {
		return
	}
	remaining, err := s.subscriptionsOf(cmd.Context(), topic)
	if err != nil {
		warn(cmd, fmt.Sprintf("queue policies may still allow the topic, because its subscriptions cannot be read: %v", s.explain(err)))
		return
	}
	used := targetsOf(remaining)
	s.revoke(cmd, topic, slices.DeleteFunc(queues, func(name string) bool { return slices.Contains(used, name) }))
}

func targetsOf(subscriptions []subscription) (queues []string) {
	for _, a := range subscriptions {
		queues = append(queues, a.targets()...)
	}
	return queues
}
