package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/auth/iam"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

func (s *session) apply() *cobra.Command {
	var dryRun bool
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Create or update queues to match a queue file",
		Long: `Creates the queues that FILE declares, and updates existing queues that differ from it. Attributes and tags that the
file does not mention are left unchanged, and no queue is deleted. FILE is a queue list as written by sqsd queue export,
a CloudFormation or SAM template, or an ElasticMQ configuration.`,
		Example: "  sqsd queue apply queues.yaml --dry-run\n  sqsd queue apply template.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			for {
				account, known, err := s.account(cmd.Context())
				if err != nil {
					return err
				}
				file, err := queuefile.Read(args[0], account)
				if err != nil {
					return err
				}
				queues := file.Queues
				if !known && !dryRun && len(queues) > 1 {
					queues = queues[:1] // which tells the account for the others
				}
				for _, q := range queues {
					if err := s.applyQueue(cmd, q, dryRun); err != nil {
						return fmt.Errorf("%s: %w", q.QueueName, s.explain(err))
					}
				}
				if len(queues) == len(file.Queues) {
					for _, note := range file.Warnings {
						fmt.Fprintln(cmd.ErrOrStderr(), note)
					}
					return nil
				}
			}
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show the changes without applying them")
	return cmd
}

// account finds out whose queues the server has. One without queues does not tell: then it is the usual account, and not known.
func (s *session) account(ctx context.Context) (account iam.Account, known bool, err error) {
	account = iam.Account{ID: wire.DefaultAccount, Region: s.sqs.Options().Region}
	page, err := s.sqs.ListQueues(ctx, &sqs.ListQueuesInput{MaxResults: aws.Int32(1)})
	if err != nil || len(page.QueueUrls) == 0 {
		return account, false, err
	}
	attributes, err := s.attributes(ctx, page.QueueUrls[0])
	if region, id, _, ok := wire.ParseARN(attributes["QueueArn"]); ok {
		account = iam.Account{ID: id, Region: region}
	}
	return account, true, err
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
		fmt.Fprintln(out, d)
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
		Use: "export [PREFIX]", Short: "Print queue definitions, without messages, for sqsd queue apply or sqsd --queues",
		Example: "  sqsd queue export > queues.yaml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			list := []queuefile.Entry{}
			pages := sqs.NewListQueuesPaginator(s.sqs, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(first(args)), MaxResults: aws.Int32(perPage)})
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
			var failed error
			err := s.print(cmd, list, func(w io.Writer) { failed = queuefile.Write(w, list) })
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
