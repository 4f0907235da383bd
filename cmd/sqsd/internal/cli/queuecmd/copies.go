package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/node/access/iam"
	"sqsd/node/queue"
	"sqsd/wire"
)

// subscription holds the attributes of a subscription, as GetSubscriptionAttributes returns them.
type subscription map[string]string

func (a subscription) arn() string             { return a["SubscriptionArn"] }
func (a subscription) queue() string           { return lastPart(a[wire.AttrEndpoint]) }
func (a subscription) deadLetterQueue() string { return lastPart(wire.DeadLetterARN(pairsOf(a))) }

// targets returns the queues that can get the subscription's copies. A name is empty if there is no such queue.
func (a subscription) targets() []string { return []string{a.queue(), a.deadLetterQueue()} }

// settings returns the attributes that clients can set and that are not at their default.
func (a subscription) settings() map[string]string {
	settings := map[string]string{}
	for name, value := range a {
		set := &wire.SetSubscriptionAttributesRequest{}
		set.Attributes = wire.Pairs{{Name: name, Value: value}}
		if wire.ValidateContent(set) == nil && set.Attributes[0].Value != "" {
			settings[name] = value
		}
	}
	return settings
}

func (a subscription) status() queue.SubscriptionStatus {
	return queue.SubscriptionStatus{
		ID: lastPart(a.arn()), Queue: a.queue(), DeadLetterQueue: a.deadLetterQueue(), Raw: a[wire.AttrRawDelivery] == "true",
		FilterPolicy: a[wire.AttrFilterPolicy], FiltersBody: a[wire.AttrFilterPolicyScope] == scopeBody,
	}
}

// readSubscriptions reads the subscriptions with the given ARNs, and omits those that have ended meanwhile.
func (s *session) readSubscriptions(ctx context.Context, arns ...*string) (all []subscription, err error) {
	err = inorder.Each(arns, s.atOnce(ctx, separateReads), func(arn *string) func() error {
		got, err := s.sns.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: arn})
		return func() error {
			if err == nil {
				all = append(all, got.Attributes)
			} else if !hasCode(err, wire.NotFound.Query()) {
				return err
			}
			return nil
		}
	})
	return all, err
}

// subscriptionsOf reads all subscriptions of a topic.
func (s *session) subscriptionsOf(ctx context.Context, topic *string) ([]subscription, error) {
	arns, err := subscriptionARNs(ctx, s.sns, topic)
	if err != nil {
		return nil, err
	}
	return s.readSubscriptions(ctx, slices.Collect(maps.Values(arns))...)
}

// reportedTopics returns the admin API's view of the topics that a parameter selects.
func (s *session) reportedTopics(ctx context.Context, parameter, name string) (all []copies.Topic, _ error) {
	ctx, cancel := context.WithTimeout(ctx, cmdkit.AdviceTimeout)
	defer cancel()
	if err := s.admin.GetJSON(ctx, "/topics?partial=true&"+parameter+"="+url.QueryEscape(name), &all); err != nil {
		return nil, err
	}
	return all, nil
}

// describeSubscriptions describes some subscriptions of a topic. Only the admin API knows their counts, the access mode and the sizes of
// queues; isComplete reports whether it was available. The IDs of the subscriptions show that it belongs to the same server. The
// description is valid even if the request to the admin API fails with adminErr.
func (s *session) describeSubscriptions(
	ctx context.Context, topic *string, subscriptions []subscription,
) (_ copies.Topic, isComplete bool, adminErr error) {
	byID := map[string]queue.SubscriptionStatus{}
	for _, a := range subscriptions {
		byID[lastPart(a.arn())] = a.status()
	}

	topics, adminErr := s.reportedTopics(ctx, "name", lastPart(*topic))
	for _, t := range topics {
		var selected []copies.Subscription
		for _, reported := range t.Subscriptions {
			if own, found := byID[reported.ID]; found {
				reported.FilterPolicy, reported.FiltersBody = own.FilterPolicy, own.FiltersBody // the admin API omits them
				selected = append(selected, reported)
			}
		}
		t.Subscriptions = selected
		if t.Name == lastPart(*topic) && len(selected) == len(byID) {
			return t, true, nil
		}
	}

	return s.inferSubscriptions(ctx, topic, slices.Collect(maps.Values(byID))), false, adminErr
}

// warnOfAdminFailure explains an incomplete result. The admin API is optional, so its failure matters only to a user who has named it.
func (s *session) warnOfAdminFailure(cmd *cobra.Command, err error) {
	if err == nil || !s.namesAdmin {
		return
	}

	warning := "the result is incomplete, because the request to the admin endpoint failed: " + err.Error()
	if errors.Is(err, adminclient.ErrUnknownCA) && os.Getenv("AWS_CA_BUNDLE") != "" {
		warning += " (AWS_CA_BUNDLE does not apply to the admin endpoint)"
	}
	cmdkit.Warn(cmd, warning)
}

// inferSubscriptions describes subscriptions from the attributes and tags that the caller may read.
func (s *session) inferSubscriptions(ctx context.Context, topic *string, subscriptions []queue.SubscriptionStatus) copies.Topic {
	region, account, name, _ := wire.ParseTopicARN(*topic)
	status := queue.TopicStatus{Name: name, Subscriptions: subscriptions}
	if attributes, err := s.topicAttributes(ctx, topic); err == nil {
		status.MaximumSize = copies.TopicSize(pairsOf(attributes))
	}

	rules := copies.Rules{Policies: iam.NewCache(iam.Account{ID: account, Region: region}), Enforcement: copies.Possible}
	if s.keyless { // the server has accepted made-up credentials
		rules.Enforcement = copies.Unenforced
	}

	var names []string
	for _, each := range subscriptions {
		names = append(names, each.Queue, each.DeadLetterQueue)
	}
	slices.Sort(names)
	names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })

	found := map[string]*queue.Status{}
	missing := map[string]bool{}
	_ = inorder.Each(names, s.atOnce(ctx, separateReads), func(name string) func() error {
		q, err := s.readQueueStatus(ctx, name)
		return func() error {
			found[name] = q
			missing[name] = isMissing(err)
			return nil
		}
	})
	return rules.Describe(status, func(name string) (*queue.Status, bool) { return found[name], missing[name] })
}

// readQueueStatus reads what decides whether a queue accepts copies. It does without the tags if it may not read them.
func (s *session) readQueueStatus(ctx context.Context, name string) (*queue.Status, error) {
	attributes, err := s.attributes(ctx, name)
	if err != nil {
		return nil, err
	}

	var tags map[string]string
	if tagged, err := s.sqs.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: s.queueURL(name)}); err == nil {
		tags = tagged.Tags
	}
	return copies.QueueOf(pairsOf(attributes), pairsOf(tags)), nil
}

// warnOfRefusals warns of whatever will make some subscriptions of a topic refuse copies.
func (s *session) warnOfRefusals(cmd *cobra.Command, topic *string, subscriptions ...subscription) {
	t, _, _ := s.describeSubscriptions(cmd.Context(), topic, subscriptions)
	for _, each := range t.Subscriptions {
		warnOfProblems(cmd, t.Name, each.Problems)
	}
}

func warnOfProblems(cmd *cobra.Command, topic string, problems []copies.Problem) {
	for _, p := range problems {
		cmdkit.Warn(cmd, fmt.Sprintf("topic %s: %v", topic, p))
	}
}
