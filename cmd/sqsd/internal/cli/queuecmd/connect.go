package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/sdkfix"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// openFor makes the clients for a command, and replaces the URLs and ARNs among its arguments with names.
func (s *session) openFor(cmd *cobra.Command, args []string) error {
	s.forExport = cmd.Name() == "export"
	s.forWorker = cmd.Name() == "worker"
	s.namesAdmin = s.admin.URL != "" || s.admin.DataDir != ""
	s.inspectsAsAdmin = s.admin.DataDir != ""

	s.forTopics = cmd.Parent().Name() == "topic"
	if s.forTopics {
		arn := first(args)
		if topic, ok := cmdkit.TopicOfSubscription(arn); ok {
			arn = topic
		}
		s.region, _, _, _ = wire.ParseTopicARN(arn)
	}

	if err := s.resolveArguments(cmd, args); err != nil {
		return err
	}
	if err := s.open(cmd.Context()); err != nil {
		return err
	}
	return s.confirmReferences(cmd.Context())
}

// open makes the clients.
func (s *session) open(ctx context.Context) error {
	// Otherwise the SDK queries the instance metadata service for credentials, which takes seconds outside a cloud.
	settings, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.region), config.WithDefaultRegion(cmdkit.DefaultRegion),
		config.WithEC2IMDSClientEnableState(imds.ClientDisabled), config.WithWebIdentityRoleCredentialOptions(s.role.attach))
	if err != nil {
		return err
	}
	settings.APIOptions = append(settings.APIOptions, sdkfix.KeepResponses, s.bundleCalls)
	s.role.inspect(settings)

	if err := s.chooseServer(ctx, settings); err != nil || s.viaSocket {
		return err
	}
	if err := s.openEndpoints(ctx, settings); err != nil {
		return err
	}
	return s.openSTS(ctx, settings)
}

// chooseServer applies [adminclient.Client.QueueServer]. It makes the clients if they use the admin socket, and sets the endpoint unless
// the SDK's settings have it.
func (s *session) chooseServer(ctx context.Context, settings aws.Config) error {
	s.hasServerFlag = s.Endpoint != "" || s.admin.DataDir != ""
	if !s.hasServerFlag {
		if err := s.admin.CheckEndpointVariables(s.forTopics); err != nil {
			return err
		}
	}
	if s.forWorker {
		return nil
	}

	configured := aws.ToString(sqs.NewFromConfig(settings).Options().BaseEndpoint)
	if s.forTopics && !s.hasServerFlag {
		var err error
		if configured, err = s.topicEndpoint(ctx, settings, configured); err != nil {
			return err
		}
	}

	server, err := s.admin.QueueServer(ctx, configured)
	switch {
	case err != nil:
		return err
	case server.DataDir != "":
		return s.openNode(ctx, settings, server)
	case configured == "":
		s.Endpoint = server.URL
	}
	return nil
}

// topicEndpoint returns the endpoint that the SDK's settings give a topic command. The command also changes the policies of queues, so
// endpoints for SQS and for SNS must belong to one server, except on AWS.
func (s *session) topicEndpoint(ctx context.Context, settings aws.Config, forSQS string) (string, error) {
	forSNS := aws.ToString(sns.NewFromConfig(settings).Options().BaseEndpoint)
	if !isSetForSQS(settings) {
		return cmp.Or(forSNS, forSQS), nil
	}

	isSetForSNS := os.Getenv("AWS_ENDPOINT_URL_SNS") != "" || forSNS != aws.ToString(settings.BaseEndpoint)
	if !isSetForSNS || awsHost.MatchString(forSQS) {
		return forSQS, nil
	}
	if err := s.admin.Confirm(ctx, adminclient.Server{URL: forSQS}, adminclient.Server{URL: forSNS}); err != nil {
		return "", fmt.Errorf("%w: set AWS_ENDPOINT_URL_SQS and AWS_ENDPOINT_URL_SNS to one server, or specify it with --endpoint", err)
	}
	return forSQS, nil
}

// isSetForSQS reports whether an endpoint is configured for SQS alone.
func isSetForSQS(settings aws.Config) bool {
	own := aws.ToString(sqs.NewFromConfig(settings).Options().BaseEndpoint)
	return os.Getenv("AWS_ENDPOINT_URL_SQS") != "" || own != aws.ToString(settings.BaseEndpoint)
}

// openEndpoints makes clients that call the SQS and SNS endpoints.
func (s *session) openEndpoints(ctx context.Context, settings aws.Config) (err error) {
	hasEndpointFlag := s.Endpoint != ""
	isChosen := hasEndpointFlag || isSetForSQS(settings)
	s.sqs = sqs.NewFromConfig(settings, func(o *sqs.Options) {
		if s.Endpoint != "" {
			o.BaseEndpoint = &s.Endpoint
		} else if o.BaseEndpoint == nil {
			o.BaseEndpoint = aws.String(adminclient.DefaultEndpoint)
		}
		s.Endpoint = adminclient.WithScheme(*o.BaseEndpoint)
		o.BaseEndpoint = &s.Endpoint

		o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(httpapi.NoAutoCreateHeader, "true")) // a typo must not create a queue
		o.HTTPClient = withDialer(o.HTTPClient)
		// The SDK knows the CAs of the system and the environment.
		if s.CA != "" {
			o.HTTPClient, err = s.Reach(&s.Endpoint)
		}

		s.keyless = s.lacksCredentials(ctx, settings)
		if s.keyless {
			o.Credentials = placeholderKey
		}
	})
	if err != nil {
		return err
	}

	s.admin.SQSClient = s.sqs.Options().HTTPClient

	// A topic of sqsd delivers only to that server's queues, so an endpoint for SQS also selects the server of topics.
	err = s.openSNS(settings, hasEndpointFlag || (isChosen && !s.forExport && !awsHost.MatchString(s.Endpoint)))
	if err == nil && s.forTopics && !isChosen && s.snsEndpoint != snsEndpointBeside(s.Endpoint) {
		s.Endpoint = s.snsEndpoint // a topic's queues are on its own server
		return s.openEndpoints(ctx, settings)
	}
	return err
}

// lacksCredentials reports whether there is no identity for the SQS endpoint.
func (s *session) lacksCredentials(ctx context.Context, settings aws.Config) bool {
	if s.role.isSet() {
		return s.role.isForeign(s.role.audience) && !isAWSService(s.Endpoint)
	}
	_, err := settings.Credentials.Retrieve(ctx)
	return err != nil
}

// hasCredentials reports whether the user has chosen an identity for sqsd. Credentials that are set but unusable count: the command must
// fail instead of acting as an administrator.
func (s *session) hasCredentials(settings aws.Config) bool {
	isLastResort := aws.IsCredentialsProvider(settings.Credentials, (*ec2rolecreds.Provider)(nil))
	isIgnoredRole := s.role.isForeign(s.role.audience) && s.role.audience.Contains(awsAudience)
	isFound := !isLastResort && !isIgnoredRole
	return isFound || cmp.Or(os.Getenv("AWS_PROFILE"), os.Getenv("AWS_ACCESS_KEY_ID")) != ""
}

// openNode makes clients that call a local node through its admin socket. A user who has credentials is no administrator without
// --data-dir, and gets only the node's SQS endpoint, where policies apply.
func (s *session) openNode(ctx context.Context, settings aws.Config, node adminclient.Server) error {
	asClient := s.admin.DataDir == "" && s.hasCredentials(settings)
	endpoint, err := s.admin.UseNode(ctx, node)
	if err != nil {
		return err
	}

	if asClient {
		s.Endpoint = endpoint.Address
		if strings.HasSuffix(endpoint.URL, "://"+endpoint.Address) { // only the URL has the scheme, but it may be a load balancer's
			s.Endpoint = endpoint.URL
		}
		return nil
	}

	s.inspectsAsAdmin = true
	s.viaSocket = true
	s.Endpoint = endpoint.URL
	s.snsEndpoint = endpoint.URL

	s.nodeRegion = endpoint.Region
	settings.Region = cmp.Or(s.nodeRegion, s.region, settings.Region)
	client, base := s.admin.SocketAPI() // base is not in settings, where a variable for one service would override it
	settings.HTTPClient = client
	settings.Credentials = placeholderKey
	s.sqs = sqs.NewFromConfig(settings, func(o *sqs.Options) { o.BaseEndpoint = &base })
	s.sns = sns.NewFromConfig(settings, func(o *sns.Options) { o.BaseEndpoint = &base })
	return nil
}

// server returns the server that receives the requests for an SQS or SNS endpoint.
func (s *session) server(endpoint string) adminclient.Server {
	if s.viaSocket {
		return adminclient.Server{DataDir: s.admin.DataDir}
	}
	return adminclient.Server{URL: endpoint}
}

// withDialer applies [adminclient.UseDialer] to the SDK's own client.
func withDialer(client aws.HTTPClient) aws.HTTPClient {
	if own, ok := client.(*awshttp.BuildableClient); ok {
		return own.WithTransportOptions(adminclient.UseDialer)
	}
	return client
}

// placeholderKey signs requests to a server that ignores signatures, but takes the region from them.
var placeholderKey = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
	return aws.Credentials{AccessKeyID: "none", SecretAccessKey: "none"}, nil
})
