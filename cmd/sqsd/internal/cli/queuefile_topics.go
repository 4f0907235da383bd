package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/iam"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// exportTopics returns the topics whose names have a prefix. It skips them if the server does not list topics: it may lack SNS or format 4,
// or the caller the permission.
func (s *session) exportTopics(cmd *cobra.Command, prefix string) (entries []any, _ error) {
	arns, err := s.topicARNs(cmd.Context(), prefix)
	if err != nil {
		if !hasCode(err, "InvalidAction") {
			fmt.Fprintf(cmd.ErrOrStderr(), "skipping topics: %v\n", s.explain(err))
		}
		return nil, cmd.Context().Err()
	}
	for i := 0; i < len(arns) && err == nil; i++ {
		var t *queuefile.DescribedTopic
		if t, err = s.describeTopic(cmd.Context(), &arns[i]); err == nil {
			entries = append(entries, queuefile.NewTopicEntry(t))
		} else if hasCode(err, wire.NotFound.Query()) { // it was deleted meanwhile
			err = nil
		}
	}
	return entries, err
}

// applyTopics creates or updates the topics of a queue file. It skips them if the server has no topics or the caller no permission, so
// that a template which mentions topics still serves for its queues.
func (s *session) applyTopics(cmd *cobra.Command, account iam.Account, all []*queuefile.Topic, dryRun bool) error {
	for _, t := range all {
		a := topicApplier{s.topics(), cmd.OutOrStdout(), dryRun, t, wire.TopicARN(account.Region, account.ID, t.Name)}
		switch err := a.apply(cmd.Context()); {
		case hasCode(err, "InvalidAction", "AuthorizationError", "SignatureDoesNotMatch"):
			fmt.Fprintf(cmd.ErrOrStderr(), "skipping topic %s: %v\n", t.Name, s.explain(err))
		case err != nil:
			return fmt.Errorf("topic %s: %w", t.Name, s.explain(err))
		}
	}
	return nil
}

// topicApplier makes one topic match its definition.
type topicApplier struct {
	client *sns.Client
	out    io.Writer
	dryRun bool
	topic  *queuefile.Topic
	arn    string
}

func (a *topicApplier) apply(ctx context.Context) error {
	var existing map[string]*string
	current, err := a.client.GetTopicAttributes(ctx, &sns.GetTopicAttributesInput{TopicArn: &a.arn})
	if hasCode(err, "NotFound") {
		err = a.create(ctx)
	} else if err == nil {
		err = a.update(ctx, current.Attributes)
		if err == nil {
			existing, err = subscriptionARNs(ctx, a.client, &a.arn)
		}
	}
	for _, s := range a.topic.Subscriptions {
		if err == nil {
			err = a.subscribe(ctx, s, existing[lastPart(s.Endpoint)])
		}
	}
	return err
}

func lastPart(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

func tagList(tags wire.Pairs) (all []snstypes.Tag) {
	for _, tag := range tags {
		all = append(all, snstypes.Tag{Key: &tag.Name, Value: &tag.Value})
	}
	return all
}

func (a *topicApplier) create(ctx context.Context) error {
	if fmt.Fprintf(a.out, "topic %s: new\n", a.topic.Name); a.dryRun {
		return nil
	}
	attributes := mapOf(wire.SetAttributes(nil, a.topic.Attributes...))
	if wire.IsFIFO(a.topic.Name) {
		attributes[wire.AttrFIFOTopic] = "true"
	}
	_, err := a.client.CreateTopic(ctx, &sns.CreateTopicInput{Name: &a.topic.Name, Attributes: attributes, Tags: tagList(a.topic.Tags)})
	return err
}

// snsDefaults are the values that validation has replaced by the empty one.
var snsDefaults = map[string]string{
	wire.AttrContentBasedDedup: "false", wire.AttrRawDelivery: "false", wire.AttrFilterPolicyScope: "MessageAttributes",
}

// reconcile prints the attributes that differ from the wanted ones, and sets them unless this is a dry run. It goes in reverse order of
// names, because a nested filter policy needs its scope first.
func (a *topicApplier) reconcile(what string, current map[string]string, wanted wire.Pairs, set func(name, value *string) error) error {
	for _, p := range slices.Backward(wanted) {
		is := cmp.Or(current[p.Name], snsDefaults[p.Name])
		p.Value = cmp.Or(p.Value, snsDefaults[p.Name])
		if wire.Agrees(wire.Pairs{{Name: p.Name, Value: is}}, wire.Pairs{p}) && (p.Name != wire.AttrFilterPolicy || filter.Equal(is, p.Value)) {
			continue
		}
		fmt.Fprintln(a.out, text.Escape(queuefile.Difference{Queue: what, Name: p.Name, Is: is, Wanted: p.Value}.String()))
		if a.dryRun {
			continue
		}
		if err := set(&p.Name, &p.Value); err != nil {
			return err
		}
	}
	return nil
}

func (a *topicApplier) update(ctx context.Context, current map[string]string) error {
	what := "topic " + a.topic.Name
	err := a.reconcile(what, current, a.topic.Attributes, func(name, value *string) error {
		_, err := a.client.SetTopicAttributes(ctx, &sns.SetTopicAttributesInput{TopicArn: &a.arn, AttributeName: name, AttributeValue: value})
		return err
	})
	if err != nil || len(a.topic.Tags) == 0 {
		return err
	}
	tags, err := topicTags(ctx, a.client, &a.arn)
	if err != nil {
		return err
	}
	return a.reconcile("tags of "+what, tags, a.topic.Tags, func(key, value *string) error {
		_, err := a.client.TagResource(ctx, &sns.TagResourceInput{ResourceArn: &a.arn, Tags: []snstypes.Tag{{Key: key, Value: value}}})
		return err
	})
}

// subscribe creates a subscription if arn is nil, and otherwise updates it.
func (a *topicApplier) subscribe(ctx context.Context, s *wire.SubscribeRequest, arn *string) (err error) {
	what := fmt.Sprintf("subscription of %s to %s", lastPart(s.Endpoint), a.topic.Name)
	if arn == nil {
		if fmt.Fprintf(a.out, "%s: new\n", what); !a.dryRun {
			_, err = a.client.Subscribe(ctx, &sns.SubscribeInput{
				TopicArn: &a.arn, Protocol: &s.Protocol, Endpoint: &s.Endpoint, Attributes: mapOf(wire.SetAttributes(nil, s.Attributes...)),
			})
		}
		return err
	}
	current, err := a.client.GetSubscriptionAttributes(ctx, &sns.GetSubscriptionAttributesInput{SubscriptionArn: arn})
	if err != nil {
		return err
	}
	attributes := maps.Clone(current.Attributes)
	if scope, given := s.Attributes.Get(wire.AttrFilterPolicyScope); given && attributes[wire.AttrFilterPolicy] == "" {
		if policy, _ := s.Attributes.Get(wire.AttrFilterPolicy); policy == "" {
			attributes[wire.AttrFilterPolicyScope] = scope // SNS hides it without a policy
		}
	}
	return a.reconcile(what, attributes, s.Attributes, func(name, value *string) error {
		_, err := a.client.SetSubscriptionAttributes(ctx, &sns.SetSubscriptionAttributesInput{
			SubscriptionArn: arn, AttributeName: name, AttributeValue: value,
		})
		return err
	})
}
