package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"

	"sqsd/cmd/internal/text"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// The defaults of a server.
const (
	defaultPort     = "9324"
	defaultEndpoint = "http://127.0.0.1:" + defaultPort
	defaultRegion   = "us-east-1"
)

// queue is the command "sqsd queue".
func (s *session) queue() *cobra.Command {
	return s.clientGroup(&cobra.Command{
		Use:   "queue",
		Short: "List, inspect and manage queues",
		Long:  "Lists, inspects and manages queues.",
	}, s.list(), s.show(), s.create(), s.set(), s.delete(), s.purge(), s.send(), s.peek(), s.redrive(),
		s.deleteMessages(), s.apply(), s.exportQueues())
}

// clientGroup makes a group of commands that are clients of the SQS endpoint.
func (s *session) clientGroup(root *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	root.Long += `

The server is --endpoint, or else AWS_ENDPOINT_URL_SQS, or else ` + defaultEndpoint + `. Credentials, profile and
region come from the same environment variables and files as for the AWS CLI. A server without authentication needs
no credentials.`
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkText(cmd, args); err != nil {
			return err
		}
		return s.open(cmd.Context())
	}
	group(root, commands...)
	for _, c := range root.Commands() {
		run := c.RunE
		c.RunE = func(cmd *cobra.Command, args []string) error { return s.explain(run(cmd, args)) }
	}
	root.PersistentFlags().StringVar(&s.endpoint, "endpoint", "", "`URL` of the SQS endpoint")
	s.addFlags(root.PersistentFlags())
	return root
}

// open makes the client.
func (s *session) open(ctx context.Context) error {
	// Without this the SDK looks for keys at the metadata service of a cloud, which takes seconds where there is none.
	settings, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(defaultRegion),
		config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	if err != nil {
		return err
	}
	s.sqs = sqs.NewFromConfig(settings, func(o *sqs.Options) {
		if s.endpoint != "" {
			o.BaseEndpoint = &s.endpoint
		} else if o.BaseEndpoint == nil {
			o.BaseEndpoint = aws.String(defaultEndpoint)
		}
		s.endpoint = withScheme(*o.BaseEndpoint)
		o.BaseEndpoint = &s.endpoint
		o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(httpapi.NoAutoCreateHeader, "true")) // a typo must not create a queue
		// The SDK knows the CAs of the system and the environment.
		if s.ca != "" {
			o.HTTPClient, err = s.reach(&s.endpoint)
		}
		if _, err := settings.Credentials.Retrieve(ctx); err != nil {
			s.keyless = true
			o.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
				return aws.Credentials{AccessKeyID: "none", SecretAccessKey: "none"}, nil
			})
		}
	})
	return err
}

// explain says what an error of an SQS call means, without the words of the SDK around it. Other errors stay as they are.
func (s *session) explain(err error) error {
	var call *smithy.OperationError
	if !errors.As(err, &call) {
		return err
	}
	var rejected smithy.APIError
	switch {
	case isMissing(err):
		return errors.New("the queue does not exist; run sqsd queue list to see the existing queues")
	case hasCode(err, wire.NotFound.Query()):
		return errNoTopic
	case errors.As(err, &rejected) && s.keyless && rejected.ErrorCode() == wire.UnrecognizedClient.Query():
		return errors.New("the server requires signed requests, but no credentials were found: set AWS_PROFILE, or " +
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	case errors.As(err, &rejected):
		return fmt.Errorf("%s: %s", rejected.ErrorCode(), text.Escape(rejected.ErrorMessage()))
	case isUnknownCA(err):
		return errUnknownCA
	}
	if i := strings.LastIndex(err.Error(), "dial tcp"); i >= 0 {
		return fmt.Errorf("cannot connect to the server at %s: %s", s.endpoint, err.Error()[i:])
	}
	return err
}

func isMissing(err error) bool {
	var missing *types.QueueDoesNotExist
	return errors.As(err, &missing)
}

// names completes the name of a queue.
func (s *session) names(cmd *cobra.Command, args []string, begin string) (all []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 || s.open(cmd.Context()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	if page, err := s.sqs.ListQueues(cmd.Context(), &sqs.ListQueuesInput{QueueNamePrefix: &begin}); err == nil {
		all = namesOf(page.QueueUrls)
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}

func namesOf(urls []string) (names []string) {
	for _, url := range urls {
		names = append(names, url[strings.LastIndexByte(url, '/')+1:])
	}
	return names
}

// attributes are all of a queue, with its counters.
func (s *session) attributes(ctx context.Context, name string) (map[string]string, error) {
	got, err := s.sqs.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: &name, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll},
	})
	if err != nil {
		return nil, err
	}
	return got.Attributes, nil
}
