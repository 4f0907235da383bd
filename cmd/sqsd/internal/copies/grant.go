package copies

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node/access/iam"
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

	if why := policies.DecideCopy(topic, name, policy, time.Now()).ParseError; why != "" {
		return policy, fmt.Errorf("the policy of queue %s denies topic %s, because sqsd cannot parse it: %s", name, topic, why)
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

// checkRevoked returns an error if a grant that [Revoke] leaves alone, because a user has edited it, may still allow a topic.
func checkRevoked(policy, queueARN, topicARN string) error {
	region, account, topic, _ := wire.ParseTopicARN(topicARN)
	_, _, name, _ := wire.ParseARN(queueARN)
	policies := iam.NewCache(iam.Account{ID: account, Region: region})
	if wire.HasEditedGrant(policy) && allows(policies, topic, name, policy) {
		return fmt.Errorf("sqsd's grant in the policy of queue %s was edited: remove topic %s from its Policy attribute yourself", name, topic)
	}
	return nil
}
