package queuecmd

import (
	"regexp"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
)

// awsEndpoint matches the public SQS endpoints of AWS, which serves SNS on other hosts.
var awsEndpoint = regexp.MustCompile(`^(https?://)sqs((-fips)?\.[a-z0-9-]+\.(amazonaws\.com(\.cn)?|api\.aws)(:\d+)?/?)$`)

// awsHost matches all endpoints of AWS, including those in a VPC.
var awsHost = regexp.MustCompile(`\.(amazonaws\.com(\.cn)?|api\.aws)(:\d+)?/?$`)

// snsEndpointBeside returns the SNS endpoint of the server with an SQS endpoint.
func snsEndpointBeside(sqsEndpoint string) string {
	return awsEndpoint.ReplaceAllString(sqsEndpoint, "${1}sns${2}")
}

// openSNS makes the SNS client, with the credentials of the SQS client. An endpoint that is configured for SNS alone applies unless
// the SQS endpoint has chosen the server: otherwise one command could write to two of them.
func (s *session) openSNS(settings aws.Config, followsSQS bool) (err error) {
	s.snsEndpoint = snsEndpointBeside(s.Endpoint)
	s.sns = sns.NewFromConfig(settings, func(o *sns.Options) {
		if own := aws.ToString(o.BaseEndpoint); !followsSQS && own != aws.ToString(settings.BaseEndpoint) {
			s.snsEndpoint = adminclient.WithScheme(own)
		}

		o.BaseEndpoint = &s.snsEndpoint
		o.Credentials = s.sqs.Options().Credentials
		o.HTTPClient = withDialer(o.HTTPClient)
		if s.CA != "" {
			o.HTTPClient, err = s.Reach(&s.snsEndpoint)
		}
	})
	return err
}
