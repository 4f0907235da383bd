package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/node/iam"
	"sqsd/wire"
)

func (s *session) apply() *cobra.Command {
	var dryRun bool
	var accountID string
	var options queuefile.Options
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Create or update queues to match a queue file",
		Long: `Creates the queues that FILE declares, and updates existing queues that differ from it. Attributes and tags that the
file does not mention are left unchanged, and no queue is deleted. FILE is a queue list as written by sqsd queue export,
a CloudFormation, SAM or CDK template, a Serverless Framework file, or an ElasticMQ configuration.`,
		Example: "  sqsd queue apply queues.yaml --dry-run\n  sqsd queue apply template.yaml --stack-name shop --param Env=test\n" +
			"  sqsd queue apply serverless.yml --stage local",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			account, fromQueue, err := s.account(cmd.Context())
			if err != nil {
				return err
			}
			if accountID != "" && account.ID != "" && accountID != account.ID {
				return fmt.Errorf("--account is %s, but the server's account is %s", accountID, account.ID)
			}
			known := cmp.Or(account.ID, accountID)
			account.ID = cmp.Or(known, wire.DefaultAccount)
			file, err := queuefile.Read(args[0], account, options)
			if err != nil {
				return err
			}
			if known == "" && file.UsesAccount {
				return fmt.Errorf("%s uses the account ID, which this server does not reveal while it has no queues: pass --account", args[0])
			}
			for _, warning := range file.Warnings {
				fmt.Fprintln(cmd.ErrOrStderr(), text.Escape(warning))
			}
			for _, q := range file.Queues {
				if !fromQueue && !dryRun {
					err = s.confirmDeadLetterARN(cmd.Context(), q)
				}
				if err == nil {
					err = s.applyQueue(cmd, q, dryRun)
				}
				if err != nil {
					return fmt.Errorf("%s: %w", q.QueueName, s.explain(err))
				}
			}
			return s.applyTopics(cmd, account, file.Topics, dryRun)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&dryRun, "dry-run", false, "show the changes without applying them")
	flags.Func("param", "`NAME=VALUE` of a template parameter; repeat it, or separate pairs with commas", options.Params.Set)
	flags.StringVar(&options.StackName, "stack-name", "", "`name` of the CloudFormation stack (default: from the file)")
	flags.StringVar(&options.Stage, "stage", "", "Serverless Framework `stage` (default: provider.stage, or dev)")
	flags.StringVar(&accountID, "account", "", "account `ID`, for a server other than sqsd that has no queues yet")
	return cmd
}

// exampleURL matches the example with which every version of sqsd rejects a malformed queue URL. Releases without STS reveal their account
// in no other way.
var exampleURL = regexp.MustCompile(`have this form: \S*/(\d{12})/`)

// account returns the server's account and region without changing anything. fromQueue reports that both come from the ARN of an existing
// queue. Otherwise the region is the client's, and the ID is empty unless the server is sqsd.
func (s *session) account(ctx context.Context) (account iam.Account, fromQueue bool, err error) {
	account.Region = s.sqs.Options().Region
	page, err := s.sqs.ListQueues(ctx, &sqs.ListQueuesInput{MaxResults: aws.Int32(1)})
	if err != nil {
		return account, false, err
	}
	for _, url := range page.QueueUrls {
		attributes, _ := s.attributes(ctx, url) // the queue may be gone, or the caller may not be allowed to read it
		if region, id, _, ok := wire.ParseARN(attributes[wire.AttrQueueARN]); ok {
			return iam.Account{ID: id, Region: region}, true, nil
		}
	}
	if _, err := s.attributes(ctx, "/no account/no queue"); err != nil {
		if match := exampleURL.FindStringSubmatch(err.Error()); match != nil {
			account.ID = match[1]
		}
	}
	return account, false, nil
}

// confirmDeadLetterARN replaces the assumed ARN of a queue's dead-letter queue with the real one. That queue has been applied before q.
func (s *session) confirmDeadLetterARN(ctx context.Context, q *wire.CreateQueueRequest) error {
	text, _ := q.Attributes.Get(wire.AttrRedrivePolicy)
	policy, none := wire.ParseRedrivePolicy(text)
	if none != nil {
		return nil
	}
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	found, err := s.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &name})
	if err != nil {
		return err
	}
	attributes, err := s.attributes(ctx, *found.QueueUrl)
	if err != nil {
		return err
	}
	policy.TargetARN = attributes[wire.AttrQueueARN]
	q.Attributes = q.Attributes.With(wire.AttrRedrivePolicy, policy.String())
	return nil
}

// applyQueue creates a queue, or updates an existing queue to match its definition.
func (s *session) applyQueue(cmd *cobra.Command, q *wire.CreateQueueRequest, dryRun bool) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	found, err := s.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &q.QueueName}) // other servers know queues by their URL alone
	if isMissing(err) {
		fmt.Fprintf(out, "%s: new\n", q.QueueName)
		if dryRun {
			return nil
		}
		_, err = s.createQueue(ctx, q.QueueName, mapOf(q.Attributes), mapOf(q.Tags))
		return err
	}
	if err != nil {
		return err
	}
	attributes, tags, err := s.settings(ctx, found.QueueUrl)
	if err != nil {
		return err
	}
	set, tag := map[string]string{}, map[string]string{}
	for _, d := range queuefile.Compare(q, attributes, tags) {
		fmt.Fprintln(out, text.Escape(d.String()))
		if d.IsTag {
			tag[d.Name] = d.Wanted
		} else {
			set[d.Name] = d.Wanted
		}
	}
	if len(set) > 0 && !dryRun {
		_, err = s.sqs.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: found.QueueUrl, Attributes: set})
	}
	if len(tag) > 0 && !dryRun && err == nil {
		_, err = s.sqs.TagQueue(ctx, &sqs.TagQueueInput{QueueUrl: found.QueueUrl, Tags: tag})
	}
	return err
}

// settings are the attributes and tags of a queue.
func (s *session) settings(ctx context.Context, url *string) (attributes, tags wire.Pairs, err error) {
	all, err := s.attributes(ctx, *url)
	if err != nil {
		return nil, nil, err
	}
	tagged, err := s.sqs.ListQueueTags(ctx, &sqs.ListQueueTagsInput{QueueUrl: url})
	if err != nil {
		return nil, nil, err
	}
	return pairsOf(all), pairsOf(tagged.Tags), nil
}

func pairsOf(m map[string]string) (all wire.Pairs) {
	for name, value := range m {
		all = all.With(name, value)
	}
	return all
}

func mapOf(all wire.Pairs) map[string]string {
	m := map[string]string{}
	for _, p := range all {
		m[p.Name] = p.Value
	}
	return m
}

func (s *session) exportQueues() *cobra.Command {
	return &cobra.Command{
		Use: "export [PREFIX]", Short: "Print queue and topic definitions, without messages, for sqsd queue apply or sqsd --queues",
		Example: "  sqsd queue export > queues.yaml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list := []any{}
			pages := sqs.NewListQueuesPaginator(s.sqs, &sqs.ListQueuesInput{
				QueueNamePrefix: aws.String(first(args)), MaxResults: aws.Int32(perPage),
			})
			for pages.HasMorePages() {
				page, err := pages.NextPage(cmd.Context())
				if err != nil {
					return err
				}
				for i, name := range namesOf(page.QueueUrls) {
					attributes, tags, err := s.settings(cmd.Context(), &page.QueueUrls[i])
					if isMissing(err) { // it was deleted meanwhile
						continue
					}
					if err != nil {
						return err
					}
					list = append(list, queuefile.NewEntry(name, attributes, tags))
				}
			}
			topics, err := s.exportTopics(cmd, first(args))
			if list = append(list, topics...); err != nil {
				return err
			}
			var failed error
			err = s.print(cmd, list, func(w io.Writer) { failed = queuefile.Write(w, list) })
			return errors.Join(failed, err)
		},
	}
}

func first(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}
