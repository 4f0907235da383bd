package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/queuefile/provision"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// The values of FilterPolicyScope.
const scopeAttributes, scopeBody = "MessageAttributes", "MessageBody"

// subscriptionFlags are the flags of "sqsd topic subscribe".
type subscriptionFlags struct {
	filter, scope, deadLetterQueue string
	raw                            bool
}

func (f *subscriptionFlags) setScope(given string) error {
	scopes := map[string]string{"attributes": scopeAttributes, "body": scopeBody}
	f.scope = scopes[strings.TrimPrefix(strings.ToLower(given), "message")]
	if f.scope == "" {
		return errors.New("must be attributes or body")
	}
	return nil
}

func (s *session) subscribe() *cobra.Command {
	var f subscriptionFlags
	cmd := &cobra.Command{
		Use: "subscribe TOPIC QUEUE", Short: "Subscribe a queue to a topic, or change its subscription",
		Long: `Subscribes a queue to a topic. If it is subscribed already, the given flags change the subscription, and its other
settings stay. The command lets the topic send to the queue and the dead-letter queue in their policies, which
--access enforce requires, and warns of anything that will make them refuse messages. With flags for an existing
subscription, it does so only for a dead-letter queue that they name: to restore access, run it without flags.`,
		Example: `  sqsd topic subscribe orders mail --raw --dead-letter-queue mail-failed
  sqsd topic subscribe orders mail --filter '{"kind": ["created"]}'
  sqsd topic subscribe orders mail --no-filter --raw=false`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, err := s.topicARN(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			arn, err := s.putSubscription(cmd, topic, args[1], &f)
			if err != nil {
				return err
			}
			return s.printValue(cmd, "arn", *arn)
		},
	}

	flags := cmd.Flags()
	flags.StringVar(&f.filter, "filter", "", "filter policy as `JSON`, such as '{\"kind\": [\"created\"]}'")
	cmdkit.AddNegation(flags, "filter", "remove the filter policy")
	flags.Func("filter-scope", "`part` of a message that the filter matches: attributes (the default) or body", f.setScope)
	flags.BoolVar(&f.raw, "raw", false, "deliver messages without the JSON envelope; --raw=false restores it")
	s.references.NameVar(flags, wire.QueueKind, &f.deadLetterQueue, "dead-letter-queue",
		"`queue` for refused copies, which is created if it does not exist")
	cmdkit.AddNegation(flags, "dead-letter-queue", "stop using a dead-letter queue")
	return cmd
}

// hasSubscriptionFlag reports whether a flag sets or removes a setting of the subscription.
func hasSubscriptionFlag(flags *pflag.FlagSet) bool {
	return slices.ContainsFunc([]string{"filter", "filter-scope", "raw", "dead-letter-queue"}, flags.Changed)
}

// request returns the validated settings that result from the flags. current is nil for a new subscription.
func (f *subscriptionFlags) request(flags *pflag.FlagSet, topicARN, queue string, current subscription) (*wire.SubscribeRequest, error) {
	region, account, topic, _ := wire.ParseTopicARN(topicARN)
	req := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: topic}, Protocol: "sqs", Endpoint: wire.QueueARN(region, account, queue)}
	set := func(flag, attribute, value string) {
		if flags.Changed(flag) {
			req.Attributes = req.Attributes.With(attribute, value)
		} else if value, has := current[attribute]; has {
			req.Attributes = req.Attributes.With(attribute, value)
		}
	}

	var redrive string
	if f.deadLetterQueue != "" {
		redrive = wire.DeadLetterPolicy(wire.QueueARN(region, account, f.deadLetterQueue))
	}
	set("filter", wire.AttrFilterPolicy, f.filter)
	set("filter-scope", wire.AttrFilterPolicyScope, f.scope)
	set("raw", wire.AttrRawDelivery, strconv.FormatBool(f.raw))
	set("dead-letter-queue", wire.AttrRedrivePolicy, redrive)

	rejected := wire.ValidateContent(req)
	stored := wire.SubscriptionChange{Attributes: wire.SetAttributes(nil, req.Attributes...), NestedFilter: req.NestedFilter}
	_, hasFilter := stored.Attributes.Get(wire.AttrFilterPolicy)
	rejected = cmp.Or(rejected, wire.CheckSubscription(topic, req.Endpoint, stored))
	switch {
	case rejected != nil:
		return nil, rejectedLocally(rejected)
	case f.scope == scopeBody && !hasFilter:
		return nil, errors.New("--filter-scope has no effect without a filter policy: add --filter")
	case f.deadLetterQueue == queue:
		return nil, fmt.Errorf("--dead-letter-queue must differ from the subscribed queue %s, which would refuse a copy again", queue)
	}
	return req, nil
}

// checkSubscriber rejects a URL or ARN that only ends in a queue's name. The server cannot, because a subscription has just that name.
func (s *session) checkSubscriber(topic *string, queue string) error {
	_, account, name, _ := wire.ParseTopicARN(*topic)
	ref := s.references[wire.Queue(queue)]
	isElsewhere := strings.Contains(ref.URL, "://") && !strings.HasPrefix(ref.URL, strings.TrimSuffix(s.Endpoint, "/")+"/")
	switch {
	case isElsewhere && ref.Account != account && !queueURLShape.MatchString(ref.URL):
		return fmt.Errorf("%s is not the URL of a queue: topics deliver only to queues, so subscribe one, and pass its messages to an "+
			"HTTP endpoint with sqsd worker", ref.URL)
	case ref.Account != "" && ref.Account != account:
		return fmt.Errorf("queue %s belongs to account %s, but topic %s delivers only within account %s", queue, ref.Account, name, account)
	}
	return nil
}

// queueURLShape matches the queue URLs of SQS and of ElasticMQ.
var queueURLShape = regexp.MustCompile(`://[^/]+/(\d+|queue)/[^/]+/?$`)

// findSubscription returns nil if the queue is not subscribed.
func (s *session) findSubscription(ctx context.Context, topic *string, queue string) (subscription, error) {
	if err := s.checkSubscriber(topic, queue); err != nil {
		return nil, err
	}

	arns, err := subscriptionARNs(ctx, s.sns, topic)
	if arns[queue] == nil {
		return nil, err
	}

	found, err := s.readSubscriptions(ctx, arns[queue])
	if len(found) == 0 {
		return nil, err
	}
	return found[0], nil
}

// putSubscription creates or changes a subscription, and returns its ARN. It validates before it changes anything, and grants before it
// subscribes, so that no copy is refused in between.
func (s *session) putSubscription(cmd *cobra.Command, topic *string, queue string, f *subscriptionFlags) (*string, error) {
	if err := s.checkSubscriber(topic, f.deadLetterQueue); err != nil {
		return nil, fmt.Errorf("--dead-letter-queue: %w", err)
	}

	ctx := cmd.Context()
	current, err := s.findSubscription(ctx, topic, queue)
	if err != nil && !hasCode(err, "AuthorizationError") { // a new subscription needs only sns:Subscribe
		return nil, err
	}
	req, err := f.request(cmd.Flags(), *topic, queue, current)
	if err != nil {
		return nil, err
	}

	if _, err := s.attributes(ctx, queue); isMissing(err) && current == nil {
		return nil, fmt.Errorf("queue %s does not exist; create it with sqsd queue create %[1]s", queue)
	}
	if f.deadLetterQueue != "" {
		if _, err := s.ensureDeadLetterQueue(cmd, f.deadLetterQueue); err != nil {
			return nil, fmt.Errorf("--dead-letter-queue %s: %w", f.deadLetterQueue, s.explain(err))
		}
	}

	wanted := subscription(mapOf(req.Attributes.With(wire.AttrEndpoint, req.Endpoint)))
	targets := wanted.targets()
	if current != nil && hasSubscriptionFlag(cmd.Flags()) { // a missing grant may have been revoked on purpose
		targets = slices.DeleteFunc(targets, func(name string) bool { return name != f.deadLetterQueue })
	}
	granted := s.grant(cmd, topic, targets)
	if f.filter != "" && filter.Equal(current[wire.AttrFilterPolicy], f.filter) {
		delete(current, wire.AttrFilterPolicy) // setting it again accepts its current meaning; see copies.ChangedFilterAdvice
	}

	arn, err := s.writeSubscription(ctx, topic, current, req)
	if err != nil {
		if current == nil && hasCode(err, "AuthorizationError") { // such a caller may be unable to list the subscriptions
			s.revoke(cmd, topic, granted)
		} else if isClientFault(err) { // otherwise the request may still take effect
			s.revokeUnused(cmd, topic, granted)
		}
		return nil, err
	}

	if former := current.deadLetterQueue(); former != "" && former != wanted.deadLetterQueue() {
		s.revokeUnused(cmd, topic, []string{former})
	}
	wanted["SubscriptionArn"] = *arn
	s.warnOfRefusals(cmd, topic, wanted)
	s.warnOfLostGrants(cmd, topic, granted)
	return arn, nil
}

func (s *session) writeSubscription(ctx context.Context, topic *string, current subscription, req *wire.SubscribeRequest) (*string, error) {
	if current == nil {
		created, err := s.sns.Subscribe(ctx, &sns.SubscribeInput{
			TopicArn: topic, Protocol: &req.Protocol, Endpoint: &req.Endpoint, Attributes: mapOf(wire.SetAttributes(nil, req.Attributes...)),
		})
		if err != nil {
			return nil, err
		}
		return created.SubscriptionArn, nil
	}

	id := queuefile.ID{Topic: req.Name, Queue: current.queue()}
	_, change := provision.Compare(
		&queuefile.Definition{ID: id, Attributes: pairsOf(current)}, &queuefile.Definition{ID: id, Attributes: req.Attributes})

	arn := new(current.arn())
	for _, p := range change.Attributes {
		in := &sns.SetSubscriptionAttributesInput{SubscriptionArn: arn, AttributeName: &p.Name, AttributeValue: subscriptionValue(p)}
		if _, err := s.sns.SetSubscriptionAttributes(ctx, in); err != nil {
			return nil, err
		}
	}
	return arn, nil
}

// subscriptionValue returns the AttributeValue that sets an attribute of a subscription. Only an absent one removes a redrive policy.
func subscriptionValue(p wire.Pair) *string {
	if p.Name == wire.AttrRedrivePolicy && p.Value == "" {
		return nil
	}
	return &p.Value
}

func (s *session) unsubscribe() *cobra.Command {
	return &cobra.Command{
		Use: "unsubscribe (TOPIC QUEUE | SUBSCRIPTION-ARN)", Short: "End a queue's subscription to a topic",
		Long: `Ends a subscription, and removes what sqsd topic subscribe added to the policies of its queues. The queues keep their
messages.`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error {
			current, err := s.subscriptionNamed(cmd.Context(), args)
			if err != nil {
				return err
			}

			if _, err := s.sns.Unsubscribe(cmd.Context(), &sns.UnsubscribeInput{SubscriptionArn: new(current.arn())}); err != nil {
				return err
			}
			s.revokeUnused(cmd, new(current["TopicArn"]), current.targets())
			return nil
		},
	}
}

// subscriptionNamed reads the subscription that the arguments name, by its ARN or by its topic and queue.
func (s *session) subscriptionNamed(ctx context.Context, args []string) (subscription, error) {
	if len(args) == 1 {
		if _, ok := cmdkit.TopicOfSubscription(args[0]); !ok {
			return nil, fmt.Errorf("%q is not the ARN of a subscription: give that, or a topic and a queue", args[0])
		}
		got, err := s.sns.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: &args[0]})
		if err != nil {
			return nil, err
		}
		return got.Attributes, nil
	}

	topic, err := s.topicARN(ctx, args[0])
	if err != nil {
		return nil, err
	}

	found, err := s.findSubscription(ctx, topic, args[1])
	if err == nil && found == nil {
		err = fmt.Errorf("queue %s is not subscribed to topic %s; run sqsd topic show %[2]s to see its subscriptions", args[1], args[0])
	}
	return found, err
}
