package queuecmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// queuePolicies implements [copies.PolicyStore] with the SQS API.
type queuePolicies struct{ *session }

func (s *session) policyEditor(ctx context.Context) copies.Editor {
	return copies.Editor{Store: queuePolicies{s}, AtOnce: s.atOnce(ctx, 1)}
}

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

// reportPolicy reports a queue policy that the command could not change. One that the user may not change is its owner's job, as in a
// subscription across teams.
func (s *session) reportPolicy(cmd *cobra.Command, problem string, err error) {
	warning := fmt.Sprintf("%s: %v", problem, err)
	if isDenied(err) {
		cmdkit.Warn(cmd, warning)
	} else {
		s.leaveUndone(cmd, warning)
	}
}

// grant lets a topic send to some queues, and returns those whose policies it has changed.
func (s *session) grant(cmd *cobra.Command, topic *string, queues []string) (granted []string) {
	for _, e := range s.policyEditor(cmd.Context()).Allow(cmd.Context(), *topic, queues...) {
		if e.Err != nil {
			s.reportPolicy(cmd, "cannot allow the topic in the policy of queue "+e.Queue+", which --access enforce requires", e.Err)
		} else {
			fmt.Fprintf(cmd.ErrOrStderr(), "allowed topic %s in the policy of queue %s\n", lastPart(*topic), e.Queue)
			granted = append(granted, e.Queue)
		}
	}
	return granted
}

// revoke undoes [session.grant].
func (s *session) revoke(cmd *cobra.Command, topic *string, queues []string) {
	var revoked []string
	queues = slices.Compact(slices.Sorted(slices.Values(queues)))
	for _, e := range s.policyEditor(cmd.Context()).Disallow(cmd.Context(), *topic, queues...) {
		if e.Err != nil {
			s.reportPolicy(cmd, "the policy of queue "+e.Queue+" may still allow the topic", e.Err)
		} else {
			fmt.Fprintf(cmd.ErrOrStderr(), "removed topic %s from the policy of queue %s\n", lastPart(*topic), e.Queue)
			revoked = append(revoked, e.Queue)
		}
	}

	s.warnOfLostGrants(cmd, topic, revoked)
}

// warnOfLostGrants warns of the subscribed topics that some rewritten policies do not allow. Every command does so last, so if one
// overwrites the grant of another, one of the two reports it.
func (s *session) warnOfLostGrants(cmd *cobra.Command, topic *string, queues []string) {
	if len(queues) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(cmd.Context(), cmdkit.AdviceTimeout)
	defer cancel()
	links, _ := s.listLinks(ctx) // the caller may lack the permission

	region, account, _, _ := wire.ParseTopicARN(*topic)
	rules := copies.Rules{Policies: iam.NewCache(iam.Account{ID: account, Region: region}), Enforcement: copies.Possible}

	for _, name := range queues {
		policy, exists, err := queuePolicies{s}.Policy(ctx, name)
		find := func(string) (*queue.Status, bool) { return &queue.Status{Policy: policy}, false }
		for _, l := range links {
			if err == nil && exists && l.Queue == name {
				status := queue.TopicStatus{Name: l.Topic, Subscriptions: []queue.SubscriptionStatus{{Queue: name}}}
				warnOfProblems(cmd, l.Topic, rules.Describe(status, find).Subscriptions[0].Problems)
			}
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
		s.reportPolicy(cmd, "queue policies may still allow the topic, because its subscriptions cannot be read", s.explain(err))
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
