package queuecmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	snstypes "github.com/aws/aws-sdk-go-v2/service/sns/types"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/inorder"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/queuefile/provision"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

func (s *session) exportQueues() *cobra.Command {
	return &cobra.Command{
		Use: "export [PREFIX]", Short: "Print queue and topic definitions, without messages, for sqsd queue apply or sqsd --queues",
		Example: "  sqsd queue export > queues.yaml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			omit := func(text string) { s.leaveUndone(cmd, text) }
			warn := func(text string) { cmdkit.Warn(cmd, text) }
			server := s.apiServer(ctx, iam.Account{ID: wire.DefaultAccount, Region: s.sqs.Options().Region}, true)

			queues, err := server.queueIDs(ctx, first(args))
			if err != nil {
				return err
			}
			topics, err := server.topicIDs(ctx, first(args), omit, warn)
			if err != nil {
				return err
			}

			list, err := provision.Export(ctx, server, server.account, append(queues, topics...), omit, warn, server.omitDenied(omit))
			if err != nil {
				return err
			}

			content, err := list.YAML()
			if err != nil {
				return err
			}
			if _, err := queuefile.Parse("export", content, server.account, queuefile.Options{}); err != nil {
				cmdkit.Warn(cmd, fmt.Sprintf("the list cannot be applied as it is; if it is too large, export it in parts, by PREFIX: %v", err))
			}

			return s.output.Print(cmd, list, func(w io.Writer) { fmt.Fprint(w, content) })
		},
	}
}

// omitDenied lets an export continue without the topics and subscriptions that the caller may list but not read.
func (a *apiServer) omitDenied(omit func(string)) func(queuefile.ID, error) error {
	return func(id queuefile.ID, err error) error {
		if hasCode(err, "AuthorizationError") {
			omit(fmt.Sprintf("omitting %s: %v", id, a.explain(err)))
			return nil
		}
		return fmt.Errorf("%s: %w", id, a.explain(err))
	}
}

func (a *apiServer) queueIDs(ctx context.Context, prefix string) (ids []queuefile.ID, _ error) {
	pages := sqs.NewListQueuesPaginator(a.sqs, &sqs.ListQueuesInput{QueueNamePrefix: &prefix, MaxResults: aws.Int32(perPage)})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for i, name := range namesOf(page.QueueUrls) {
			id := queuefile.ID{Queue: name}
			ids = append(ids, id)
			a.setHandle(id, &page.QueueUrls[i])
		}
	}
	return ids, nil
}

// topicIDs lists the topics whose names have a prefix, each with its subscriptions, and learns the account from them. It omits all topics
// if the server does not list them: it may lack SNS, or the caller the permission.
func (a *apiServer) topicIDs(ctx context.Context, prefix string, omit, warn func(string)) (ids []queuefile.ID, _ error) {
	arns, err := a.topicARNs(ctx, prefix)
	if err != nil {
		report := omit
		if isClientFault(err) && !isDenied(err) { // the server has no topics
			report = warn
		}
		report(fmt.Sprintf("omitting any topics, because %s does not list them (without --endpoint, AWS_ENDPOINT_URL_SNS applies): %v",
			a.snsEndpoint, a.explain(err)))
		return nil, ctx.Err()
	}

	err = inorder.Each(arns, a.concurrency, func(arn string) func() error {
		region, account, topic, valid := wire.ParseTopicARN(arn)
		if !valid {
			return func() error {
				omit(fmt.Sprintf("omitting topic %q: SNS does not allow that name", arn))
				return nil
			}
		}

		queues, others, err := listSubscriptions(ctx, a.sns, &arn)
		return func() error {
			if hasCode(err, "AuthorizationError") {
				omit(fmt.Sprintf("omitting the subscriptions to topic %s: %v", topic, a.explain(err)))
			} else if err != nil && !hasCode(err, wire.NotFound.Query()) { // NotFound: the topic was deleted meanwhile
				return err
			}
			for _, other := range others {
				omit(fmt.Sprintf("omitting a subscription to topic %s: %s", topic, other))
			}

			id := queuefile.ID{Topic: topic}
			ids = append(ids, id)
			a.setHandle(id, &arn)
			a.setSubscriptions(topic, queues)
			a.account = iam.Account{ID: account, Region: region}
			for _, queue := range slices.Sorted(maps.Keys(queues)) {
				ids = append(ids, queuefile.ID{Topic: topic, Queue: queue})
			}
			return nil
		}
	})
	return ids, err
}

// listSubscriptions returns the ARNs of the subscriptions that sqsd could have, by queue name, and describes the others.
func listSubscriptions(ctx context.Context, client *sns.Client, topic *string) (arns map[string]*string, others []string, _ error) {
	arns = map[string]*string{}
	endpoints := map[string]string{}
	region, _, _, _ := wire.ParseTopicARN(*topic)

	pages := sns.NewListSubscriptionsByTopicPaginator(client, &sns.ListSubscriptionsByTopicInput{TopicArn: topic})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, nil, err
		}
		for _, s := range page.Subscriptions {
			if reason := whyForeign(*topic, s); reason != "" {
				others = append(others, reason)
				continue
			}

			// Without authentication, sqsd has the same queues in every region. Only a repeated name shows that a region is really another.
			queueRegion, _, name, _ := wire.ParseARN(*s.Endpoint)
			displaced := *s.Endpoint
			if arns[name] == nil || queueRegion == region {
				displaced = endpoints[name]
				endpoints[name] = *s.Endpoint
				arns[name] = s.SubscriptionArn
			}
			if displaced != "" {
				others = append(others, displaced+" is in another region")
			}
		}
	}
	return arns, others, nil
}

// whyForeign explains why sqsd could not have a subscription of another server, or returns "".
func whyForeign(topicARN string, s snstypes.Subscription) string {
	endpoint := aws.ToString(s.Endpoint)
	protocol := aws.ToString(s.Protocol)
	_, owner, _, _ := wire.ParseTopicARN(topicARN)
	switch _, account, _, isQueue := wire.ParseARN(endpoint); {
	case !strings.EqualFold(protocol, "sqs"):
		if u, err := url.Parse(endpoint); err == nil && u.Host != "" {
			endpoint = u.Scheme + "://" + u.Host // the rest of a webhook's URL is often a secret
		}
		return fmt.Sprintf("%s has the protocol %s, and sqsd delivers only to queues", endpoint, protocol)
	case !isQueue:
		return endpoint + " is not the ARN of a queue"
	case account != owner:
		return endpoint + " belongs to another account"
	case !strings.HasPrefix(aws.ToString(s.SubscriptionArn), "arn:"):
		return endpoint + " is not confirmed"
	}
	return ""
}
