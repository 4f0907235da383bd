package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/wire"
)

// placeholder returns the word that stands for an argument in a command's usage line.
func placeholder(cmd *cobra.Command, index int) string {
	if words := strings.Fields(cmd.Use)[1:]; index < len(words) {
		return strings.Trim(words[index], "[]()")
	}
	return ""
}

// resolveArguments replaces the arguments that the usage line calls QUEUE, TOPIC or PREFIX with names.
func (s *session) resolveArguments(cmd *cobra.Command, args []string) (err error) {
	if len(args) == 1 && strings.Contains(cmd.Use, "SUBSCRIPTION-ARN") {
		return nil
	}

	for i := 0; i < len(args) && err == nil; i++ {
		switch placeholder(cmd, i) {
		case "QUEUE":
			args[i], err = s.references.Resolve(wire.QueueKind, args[i])
		case "TOPIC":
			args[i], err = s.references.Resolve(wire.TopicKind, args[i])
		case "PREFIX":
			if ref, err := cmdkit.ParseReference(wire.QueueKind, args[i]); err == nil {
				args[i] = ref.Name
				if ref.URL != "" {
					s.references[ref.Resource] = ref
				}
			}
		}
	}
	return err
}

// confirmReferences rejects a queue URL or ARN of another server, which would otherwise select this server's queue of the same name.
func (s *session) confirmReferences(ctx context.Context) error {
	for _, ref := range s.references {
		if err := s.confirmRegion(ctx, ref); err != nil {
			return fmt.Errorf("%s: %w", ref.ARN, err)
		}

		endpoint := ref.Endpoint()
		mayBeWebhook := s.forTopics && ref.Account == "" && !queueURLShape.MatchString(ref.URL) // see checkSubscriber
		if endpoint == "" || mayBeWebhook || s.hasIssued(ctx, ref) {
			continue
		}

		if err := s.confirmHost(ctx, adminclient.Server{URL: endpoint}); err != nil {
			return fmt.Errorf("queue %s: %w", ref.Name, err)
		}
	}
	return nil
}

// confirmRegion checks that the server serves the region of a queue's ARN, which requests do not carry as they do a topic's. Only a
// server without authentication accepts a signature for another region than its own.
func (s *session) confirmRegion(ctx context.Context, ref cmdkit.Reference) error {
	region, _, _, isQueueARN := wire.ParseARN(ref.ARN)
	if !isQueueARN || region == s.sqs.Options().Region {
		return nil
	}
	if s.nodeRegion != "" { // the socket checks no signatures
		return fmt.Errorf("the queue is in the region %s, but the server's region is %s", region, s.nodeRegion)
	}

	_, err := s.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &ref.Name}, func(o *sqs.Options) { o.Region = region })
	switch {
	case hasCode(err, wire.InvalidSignature.Query()):
		return fmt.Errorf("the server rejects a request for the region %s: %w", region, s.explain(err))
	case isClientFault(err), s.forWorker: // a worker may start before its server
		return nil
	}
	return s.explain(err)
}

// confirmHost checks the host of a queue URL. One that is down may be a node of this cluster or another server, so a flag must decide.
func (s *session) confirmHost(ctx context.Context, host adminclient.Server) error {
	own := s.server(s.Endpoint)
	err := fmt.Errorf("%s is an AWS endpoint, but the command uses %s", host, own)
	if !isAWSService(host.URL) {
		err = s.admin.Confirm(ctx, own, host)
	}

	down, _ := errors.AsType[adminclient.DownError](err)
	switch {
	case err == nil, down.Server == host && s.hasServerFlag:
		return nil
	case down.Server == host:
		return fmt.Errorf("%w: start that server, or specify a running node of its cluster with --endpoint", err)
	}
	return fmt.Errorf("%w: to use the server in the URL, specify --endpoint %s", err, text.Escape(adminclient.WithScheme(host.URL)))
}

// hasIssued reports whether a queue URL is the server's own. With --public-url, its host may be unreachable from here.
func (s *session) hasIssued(ctx context.Context, ref cmdkit.Reference) bool {
	if adminclient.WithScheme(ref.Endpoint()) == strings.TrimSuffix(s.Endpoint, "/") {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, cmdkit.AdviceTimeout)
	defer cancel()
	own, err := s.sqs.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &ref.Name})
	return err == nil && aws.ToString(own.QueueUrl) == ref.URL
}

// isInOwnAccount reports whether the user has named no other account for a queue than the server's.
func (s *session) isInOwnAccount(ctx context.Context, queue string) bool {
	named := s.references[wire.Queue(queue)].Account
	if named == "" {
		return true
	}
	own, _, err := s.account(ctx)
	return err == nil && (own.ID == "" || own.ID == named)
}

// completeName completes an argument that the usage line calls QUEUE or TOPIC.
func (s *session) completeName(cmd *cobra.Command, args []string, prefix string) (names []string, _ cobra.ShellCompDirective) {
	switch word := placeholder(cmd, len(args)); {
	case word == "FILE":
		return nil, cobra.ShellCompDirectiveDefault
	case s.openFor(cmd, args) != nil:
	case word == "QUEUE":
		if page, err := s.sqs.ListQueues(cmd.Context(), &sqs.ListQueuesInput{QueueNamePrefix: &prefix}); err == nil {
			names = namesOf(page.QueueUrls)
		}
	case word == "TOPIC":
		arns, _ := s.topicARNs(cmd.Context(), prefix)
		for _, arn := range arns {
			names = append(names, lastPart(arn))
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// queueURL returns the QueueUrl parameter for a queue's name.
func (s *session) queueURL(name string) *string {
	ref := s.references[wire.Queue(name)]
	if ref.ARN != "" {
		return new(wire.QueueURL(strings.TrimSuffix(s.Endpoint, "/"), ref.Account, name))
	}
	return new(cmp.Or(ref.URL, name))
}

// topicARN returns the ARN for a topic's name. Unless the user gave the ARN, that needs the permission to list topics.
func (s *session) topicARN(ctx context.Context, name string) (*string, error) {
	if ref, given := s.references[wire.Topic(name)]; given {
		return &ref.ARN, nil
	}

	page, err := s.sns.ListTopics(ctx, &sns.ListTopicsInput{})
	switch {
	case hasCode(err, "AuthorizationError"):
		return nil, errors.New("you may not list topics, so give the topic's ARN in place of its name")
	case err != nil:
		return nil, err
	case len(page.Topics) == 0 || !wire.IsTopicName(name):
		return nil, errNoTopic
	}

	region, account, _, _ := wire.ParseTopicARN(aws.ToString(page.Topics[0].TopicArn))
	return new(wire.TopicARN(region, account, name)), nil
}
