package queuecmd

import (
	"context"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/spf13/cobra"

	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
)

// queue is the command "sqsd queue".
func (s *session) queue() *cobra.Command {
	return s.clientGroup(&cobra.Command{
		Use:   "queue",
		Short: "List, inspect and manage queues",
		Long:  "Lists, inspects and manages queues.",
	}, s.list(), s.show(), s.create(), s.set(), s.delete(), s.purge(), s.send(), s.peek(), s.redrive(),
		s.queueClients(), s.pauseQueue(), s.resumeQueue(), s.retryQueue(), s.deleteMessages(), s.apply(), s.exportQueues())
}

// clientGroup makes a group of commands that are clients of the SQS endpoint.
func (s *session) clientGroup(root *cobra.Command, commands ...*cobra.Command) *cobra.Command {
	root.Long += `

The server is the one that --endpoint, --data-dir or --admin names, or else AWS_ENDPOINT_URL_SQS (for topics, then
AWS_ENDPOINT_URL_SNS), or else ` + adminclient.DefaultEndpoint + `. With --admin, most commands also need that server's SQS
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

	cmdkit.Group(root, commands...)
	for _, c := range root.Commands() {
		run := c.RunE
		c.RunE = func(cmd *cobra.Command, args []string) error { return nameFlag(cmd, s.explain(run(cmd, args))) }
		c.ValidArgsFunction = s.completeName
	}

	s.AddEndpointFlag(root.PersistentFlags())
	s.admin.AddFlags(root.PersistentFlags())
	s.output.AddFlag(root.PersistentFlags())
	return root
}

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
