package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/cmd/sqsd/internal/queuefile/provision"
	"sqsd/node/access/iam"
	"sqsd/wire"
)

func (s *session) apply() *cobra.Command {
	var a approval
	var accountID string
	var options queuefile.Options
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Create or update queues and topics to match a queue file",
		Long: `Creates the queues, topics and subscriptions that FILE declares, and updates those that differ from it. Attributes and
tags that the file does not mention are left unchanged, and no queue, topic or subscription is deleted. If a shorter
retention period would delete messages, the command asks before it changes anything. A warning names the policy
statements and attributes that an update deletes.

FILE is a queue list as written by sqsd queue export, a CloudFormation, SAM or CDK template, a Serverless Framework
file, or an ElasticMQ configuration.`,
		Example: "  sqsd queue apply queues.yaml --dry-run\n  sqsd queue apply template.yaml --stack-name shop --param Env=test\n" +
			"  sqsd queue apply serverless.yml --stage local",
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return s.applyFile(cmd, args[0], accountID, options, a) },
	}

	flags := cmd.Flags()
	flags.BoolVar(&a.dryRun, "dry-run", false, "show the changes without applying them")
	flags.BoolVar(&a.yes, "yes", false, yesForRetention)
	flags.Func("param", "`NAME=VALUE` of a template parameter; repeat it, or separate pairs with commas", options.Params.Set)
	flags.Func("import-value", "`NAME=VALUE` of an Fn::ImportValue or another value from AWS; repeatable like --param", options.Imports.Set)
	flags.StringVar(&options.StackName, "stack-name", "", "`name` of the CloudFormation stack (default: from the file)")
	flags.StringVar(&options.Stage, "stage", "", "Serverless Framework `stage` (default: provider.stage, or dev)")
	flags.StringVar(&accountID, "account", "", "account `ID`, for a server other than sqsd that has no queues yet")
	return cmd
}

func (s *session) applyFile(cmd *cobra.Command, name, accountID string, options queuefile.Options, a approval) error {
	account, fromQueue, err := s.account(cmd.Context())
	if err != nil {
		return err
	}
	if accountID != "" && account.ID != "" && accountID != account.ID {
		return fmt.Errorf("--account is %s, but the server's account is %s", accountID, account.ID)
	}

	known := cmp.Or(account.ID, accountID)
	account.ID = cmp.Or(known, wire.DefaultAccount)
	file, err := queuefile.Read(name, account, options)
	if err != nil {
		return err
	}
	if known == "" && file.UsesAccount {
		return fmt.Errorf("%s uses the account ID, which this server does not reveal while it has no queues: pass --account", name)
	}
	for _, warning := range slices.Concat(file.Warnings, file.Faults) {
		fmt.Fprintln(cmd.ErrOrStderr(), text.Escape(warning))
	}

	server := s.apiServer(cmd.Context(), account, !fromQueue)
	if err := server.confirmRetentions(cmd, a, file); err != nil {
		return err
	}

	report := &applyReport{session: s, cmd: cmd, warned: map[string]bool{}, skipped: len(file.Faults)}
	err = provision.Apply(cmd.Context(), file, server, report, provision.Options{
		DryRun: a.dryRun, AllSubscriptions: server.allSubscriptions,
		Rules: copies.Rules{Policies: iam.NewCache(account), Enforcement: copies.Possible},
	})
	if err != nil {
		return err
	}

	report.warnOfPolicies(file)
	var ignored error
	if !a.dryRun {
		ignored = s.checkFileTags(cmd, file)
	}

	for _, t := range file.Triggers { // not on standard output, which is empty if nothing has changed
		fmt.Fprintf(cmd.ErrOrStderr(), "To trigger function %s, run:\n  %s\n", text.Escape(t.Function), t.Command(s.Endpoint))
	}
	if report.skipped > 0 {
		return errors.Join(errors.New(report.summary(a.dryRun)), ignored)
	}
	fmt.Fprintln(cmd.ErrOrStderr(), report.summary(a.dryRun))
	return ignored
}

// checkFileTags checks each setting in the first queue that turns it on, which stands for the others.
func (s *session) checkFileTags(cmd *cobra.Command, file *queuefile.File) (failed error) {
	checked := map[string]bool{}
	for _, q := range file.Queues {
		tags := map[string]string{}
		for _, tag := range q.Tags {
			canonical, _ := wire.CanonicalSetting(tag.Name, tag.Value)
			if canonical != "" && !checked[tag.Name] {
				checked[tag.Name] = true
				tags[tag.Name] = tag.Value
			}
		}
		failed = errors.Join(failed, s.checkNewTags(cmd, q.Queue, tags))
	}
	return failed
}

// exampleURL matches the example with which sqsd rejects a malformed queue URL.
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

// applyReport implements [provision.Reporter].
type applyReport struct {
	*session
	cmd     *cobra.Command
	warned  map[string]bool
	changes int
	skipped int // definitions
}

func labelOf(id queuefile.ID) string { return strings.TrimPrefix(id.String(), "queue ") }

func (r *applyReport) line(id queuefile.ID, change string) {
	r.changes++
	fmt.Fprintf(r.cmd.OutOrStdout(), "%s: %s\n", labelOf(id), text.Escape(change))
}

// summary tells a dry run from a real one, which lists the same changes.
func (r *applyReport) summary(dryRun bool) string {
	switch {
	case r.skipped > 0 && dryRun: // the changes of a skipped definition may have been listed
		return "Dry run: would skip " + english.Plural(r.skipped, "definition", "") + ", and apply the others."
	case r.skipped > 0:
		return "Skipped " + english.Plural(r.skipped, "definition", "") + ", and applied the others."
	case r.changes == 0:
		return "No changes to apply."
	case dryRun:
		return "Dry run: would apply " + english.Plural(r.changes, "change", "") + "."
	}
	return "Applied " + english.Plural(r.changes, "change", "") + "."
}

func (r *applyReport) Created(id queuefile.ID) { r.line(id, "new") }

func (r *applyReport) Differs(d provision.Difference) {
	r.line(d.Of, d.String())
	if d.Deletes != "" && d.Name != wire.AttrMessageRetentionPeriod { // confirmRetentions knows the ages of the messages
		r.Warn(fmt.Sprintf("%s: applying the file deletes %s", d.Of, d.Deletes))
	}
}

func (r *applyReport) Warn(text string) {
	if !r.warned[text] {
		r.warned[text] = true
		cmdkit.Warn(r.cmd, text)
	}
}

// warnOfPolicies reports the declared policies that do not work as written, such as those with the ARNs of another account.
func (r *applyReport) warnOfPolicies(file *queuefile.File) {
	policies := iam.NewCache(file.Account)
	for _, d := range slices.Concat(file.Queues, file.Topics) {
		policy := d.Get(wire.AttrPolicy)
		resource := wire.Queue(d.Queue)
		if d.IsTopic() {
			resource = wire.Topic(d.Topic)
		}

		if _, err := policies.QueuePolicy(policy); err != nil {
			continue // a server that has accepted the policy is AWS, or does not evaluate policies
		}
		if warning := policies.Warning(resource, policy); warning != nil {
			r.Warn(fmt.Sprintf("the Policy of %s does not work as written: %v", d.ID, warning))
		}
	}
}

func (r *applyReport) Granted(queue string, topics []string) {
	for _, topic := range topics {
		r.line(queuefile.ID{Queue: queue}, "new permission for topic "+topic+" to send")
	}
}

// Failed skips topics if the server has none or the caller no permission, so that a template with topics still serves for its queues.
func (r *applyReport) Failed(d *queuefile.Definition, err error) error {
	if d.External || (!d.IsQueue() && hasCode(err, "InvalidAction", "AuthorizationError", "SignatureDoesNotMatch", "NotFound")) {
		if !d.External { // the file only refers to it
			r.skipped++
		}
		fmt.Fprintf(r.cmd.ErrOrStderr(), "skipping %s: %v\n", d.ID, r.explain(err))
		return nil
	}
	return fmt.Errorf("%s: %w", labelOf(d.ID), r.explain(err))
}

func lastPart(arn string) string { return arn[strings.LastIndexByte(arn, ':')+1:] }

// settings are the attributes and tags of a queue.
func (s *session) settings(ctx context.Context, url *string) (attributes, tags wire.Pairs, err error) {
	all, err := s.extendedAttributes(ctx, *url)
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
	for _, name := range slices.Sorted(maps.Keys(m)) {
		all = append(all, wire.Pair{Name: name, Value: m[name]})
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

func first(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}
