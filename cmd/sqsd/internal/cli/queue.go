package cli

import (
	"cmp"
	"context"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/sdkfix"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// The defaults of a server.
const (
	defaultPort     = "9324"
	defaultAddress  = "127.0.0.1:" + defaultPort
	defaultEndpoint = "http://" + defaultAddress
	defaultRegion   = "us-east-1"
)

// queue is the command "sqsd queue".
func (s *session) queue() *cobra.Command {
	return s.clientGroup(&cobra.Command{
		Use:   "queue",
		Short: "List, inspect and manage queues",
		Long:  "Lists, inspects and manages queues.",
	}, s.list(), s.show(), s.create(), s.set(), s.delete(), s.purge(), s.send(), s.peek(), s.redrive(),
		s.pauseQueue(), s.resumeQueue(), s.deleteMessages(), s.apply(), s.exportQueues())
}

// clientGroup makes a group of commands that are clients of the SQS endpoint.
func (s *session) clientGroup(root *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	root.Long += `

The server is the one that --endpoint, --data-dir or --admin names, or else AWS_ENDPOINT_URL_SQS (for topics, then
AWS_ENDPOINT_URL_SNS), or else ` + defaultEndpoint + `. With --admin, most commands also need that server's SQS
endpoint. Credentials, profile and region come from the same environment variables and files as for the AWS CLI.
A server without authentication needs no credentials.

If no endpoint, CA or credentials are set, the server's OS user and root use the local node's admin socket instead,
as administrators. So does --data-dir alone, unless the credentials come with that node's own endpoint.

Give a queue by its name, URL or ARN, and a topic by its name or ARN. The host in a URL does not select the server.`
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		if err := checkText(cmd, args); err != nil {
			return err
		}
		return s.openFor(cmd, args)
	}
	group(root, commands...)
	for _, c := range root.Commands() {
		run := c.RunE
		c.RunE = func(cmd *cobra.Command, args []string) error { return nameFlag(cmd, s.explain(run(cmd, args))) }
		c.ValidArgsFunction = s.completeName
	}
	s.endpointFlag(root.PersistentFlags())
	s.addFlags(root.PersistentFlags())
	return root
}

// openFor makes the clients for a command, and replaces the URLs and ARNs among its arguments with names.
func (s *session) openFor(cmd *cobra.Command, args []string) error {
	s.forExport, s.forWorker = cmd.Name() == "export", cmd.Name() == "worker"
	s.admin.isFlag = cmd.Flags().Changed("admin") && s.admin.url != ""
	if s.forTopics = cmd.Parent().Name() == "topic"; s.forTopics {
		arn := first(args)
		if topic, ok := topicOfSubscription(arn); ok {
			arn = topic
		}
		s.region, _, _, _ = wire.ParseTopicARN(arn)
	}
	if err := s.resolveArguments(cmd, args); err != nil {
		return err
	}
	return s.open(cmd.Context())
}

// open makes the clients.
func (s *session) open(ctx context.Context) error {
	// Without this the SDK looks for keys at the metadata service of a cloud, which takes seconds where there is none.
	settings, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.region), config.WithDefaultRegion(defaultRegion),
		config.WithEC2IMDSClientEnableState(imds.ClientDisabled))
	if err != nil {
		return err
	}
	settings.APIOptions = append(settings.APIOptions, sdkfix.KeepResponses)
	configured := aws.ToString(sqs.NewFromConfig(settings).Options().BaseEndpoint)
	forSNS := aws.ToString(sns.NewFromConfig(settings).Options().BaseEndpoint)
	if s.forTopics {
		configured = cmp.Or(configured, forSNS)
	}
	if !s.forWorker {
		s.admin.route = chooseRoute(choices{
			endpointFlag: s.endpoint != "", dataDirFlag: s.admin.dataDir != "", adminFlag: s.admin.isFlag,
			endpointVariable: configured != "", adminVariable: s.admin.url != "", nodeVariable: s.admin.namesNode(),
			clientSettings: hasCredentials(settings) || s.ca != "" || forSNS != "",
		})
	}
	if s.admin.route.socket {
		if found, err := s.openLocal(ctx, settings, configured); found || err != nil {
			return err
		}
	}
	return s.openEndpoints(ctx, settings)
}

// openEndpoints makes clients that call the SQS and SNS endpoints.
func (s *session) openEndpoints(ctx context.Context, settings aws.Config) (err error) {
	hasEndpointFlag := s.endpoint != ""
	var isChosen bool // the endpoint of SQS is no default
	s.sqs = sqs.NewFromConfig(settings, func(o *sqs.Options) {
		isChosen = hasEndpointFlag || os.Getenv("AWS_ENDPOINT_URL_SQS") != "" ||
			aws.ToString(o.BaseEndpoint) != aws.ToString(settings.BaseEndpoint)
		if s.endpoint != "" {
			o.BaseEndpoint = &s.endpoint
		} else if o.BaseEndpoint == nil {
			o.BaseEndpoint = aws.String(defaultEndpoint)
		}
		s.endpoint = withScheme(*o.BaseEndpoint)
		o.BaseEndpoint = &s.endpoint
		o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(httpapi.NoAutoCreateHeader, "true")) // a typo must not create a queue
		o.APIOptions = append(o.APIOptions, s.guard(&s.endpoint))
		o.HTTPClient = withDialer(o.HTTPClient)
		// The SDK knows the CAs of the system and the environment.
		if s.ca != "" {
			o.HTTPClient, err = s.reach(&s.endpoint)
		}
		if _, err := settings.Credentials.Retrieve(ctx); err != nil {
			s.keyless, o.Credentials = true, placeholderKey
		}
	})
	if err != nil {
		return err
	}
	s.admin.sqsHTTP = s.sqs.Options().HTTPClient
	// A topic of sqsd delivers only to that server's queues, so an endpoint for SQS also selects the server of topics.
	err = s.openSNS(settings, hasEndpointFlag || isChosen && !s.forExport && !awsHost.MatchString(s.endpoint))
	if err == nil && s.forTopics && !isChosen && s.snsEndpoint != snsEndpointBeside(s.endpoint) {
		s.endpoint = s.snsEndpoint // a topic's queues are on its own server
		return s.openEndpoints(ctx, settings)
	}
	return err
}

// placeholderKey signs requests to a server that ignores signatures, but takes the region from them.
var placeholderKey = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
	return aws.Credentials{AccessKeyID: "none", SecretAccessKey: "none"}, nil
})

func namesOf(urls []string) (names []string) {
	for _, url := range urls {
		names = append(names, url[strings.LastIndexByte(url, '/')+1:])
	}
	return names
}

// attributes returns a queue's SQS attributes and counters, and the named extensions.
func (s *session) attributes(ctx context.Context, name string, extensions ...types.QueueAttributeName) (map[string]string, error) {
	got, err := s.sqs.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{
		QueueUrl: s.queueURL(name), AttributeNames: append([]types.QueueAttributeName{types.QueueAttributeNameAll}, extensions...),
	})
	if err != nil {
		return nil, err
	}
	return got.Attributes, nil
}
