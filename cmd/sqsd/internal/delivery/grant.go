package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/iam"
	"sqsd/wire"
)

// Grant returns the narrowest extension of a queue's policy that lets a topic deliver. It returns the policy as it is if that allows the
// topic already, and also with an error, as when a Deny statement overrides the grant.
func Grant(policy, queueARN, topicARN string) (string, error) {
	region, account, topic, _ := wire.ParseTopicARN(topicARN)
	_, _, name, _ := wire.ParseARN(queueARN)
	policies := iam.NewCache(iam.Account{ID: account, Region: region})
	if allows(policies, topic, name, policy) {
		return policy, nil
	}
	granted, err := wire.GrantTopics(policy, queueARN, append(wire.GrantedTopics(policy), topicARN))
	switch {
	case err != nil || !allows(policies, topic, name, granted):
		return policy, fmt.Errorf("the policy of queue %s denies topic %s in spite of a grant: correct its Policy attribute", name, topic)
	case len(granted) > wire.MaxPolicyBytes:
		return policy, fmt.Errorf("the policy of queue %s would exceed %d bytes with topic %s: allow its topics with a wildcard in aws:SourceArn",
			name, wire.MaxPolicyBytes, topic)
	}
	return granted, nil
}

// Revoke undoes [Grant]. It leaves the statements that users have written unchanged.
func Revoke(policy, queueARN, topicARN string) string {
	_, _, topic, _ := wire.ParseTopicARN(topicARN)
	granted := wire.GrantedTopics(policy)
	rest := slices.DeleteFunc(slices.Clone(granted), func(arn string) bool {
		_, _, name, _ := wire.ParseTopicARN(arn) // the ARN may have another client's region
		return name == topic
	})
	if len(rest) < len(granted) {
		policy, _ = wire.GrantTopics(policy, queueARN, rest) // GrantedTopics has parsed the policy
	}
	return policy
}

// PolicyStore reads and writes the Policy attribute of queues, with the caller's permissions.
type PolicyStore interface {
	Policy(ctx context.Context, queue string) (policy string, exists bool, _ error)
	SetPolicy(ctx context.Context, queue, policy string) error
}

// Allow applies [Grant] to some queues, and returns those that it has changed. It skips missing queues and empty names.
func Allow(ctx context.Context, store PolicyStore, topicARN string, queues ...string) (changed []string, _ error) {
	return edit(ctx, store, topicARN, queues, Grant)
}

// Disallow is like [Allow] for [Revoke].
func Disallow(ctx context.Context, store PolicyStore, topicARN string, queues ...string) (changed []string, _ error) {
	return edit(ctx, store, topicARN, queues, func(policy, queueARN, topicARN string) (string, error) {
		return Revoke(policy, queueARN, topicARN), nil
	})
}

func edit(
	ctx context.Context, store PolicyStore, topicARN string, queues []string, change func(policy, queueARN, topicARN string) (string, error),
) (changed []string, failed error) {
	region, account, _, _ := wire.ParseTopicARN(topicARN)
	for _, name := range queues {
		if name == "" {
			continue
		}
		before, exists, err := store.Policy(ctx, name)
		after := before
		if err == nil && exists {
			after, err = change(before, wire.QueueARN(region, account, name), topicARN)
		}
		if after != before {
			if err = store.SetPolicy(ctx, name, after); err == nil {
				changed = append(changed, name)
			}
		}
		failed = errors.Join(failed, err)
	}
	return changed, failed
}
