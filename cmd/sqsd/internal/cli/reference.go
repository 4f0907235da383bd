package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/wire"
)

// reference is a queue or topic as the user gave it: by name, URL or ARN. Commands work with names, but requests carry what the reference
// says about its account, so that the ARN of another account's queue cannot select a local queue of the same name.
type reference struct {
	wire.Resource
	url, arn string // at most one is set
	account  string // empty if unknown
}

// parseReference takes a bare name to be of the given kind, and leaves its validation to the server.
func parseReference(kind wire.Kind, given string) (reference, error) {
	if _, account, name, ok := wire.ParseARN(given); ok {
		return reference{Resource: wire.Queue(name), arn: given, account: account}, nil
	}
	if _, account, name, ok := wire.ParseTopicARN(given); ok {
		return reference{Resource: wire.Topic(name), arn: given, account: account}, nil
	}
	if topic, ok := topicOfSubscription(given); ok {
		return reference{}, fmt.Errorf("%s is the ARN of a subscription to topic %s, but a %s is required", given, lastPart(topic), kind)
	}
	if !strings.ContainsAny(given, ":/") {
		return reference{Resource: wire.Resource{Kind: kind, Name: given}}, nil
	}
	owner, name := path.Split(strings.TrimSuffix(given, "/"))
	account := path.Base(owner)
	switch {
	case !wire.IsQueueName(name) || strings.HasPrefix(given, "arn:") || strings.HasSuffix(owner, "://"):
	case wire.IsDigits(account):
		return reference{Resource: wire.Queue(name), url: given, account: account}, nil
	case owner == "" || account == "queue" || strings.HasPrefix(given, "/") || strings.Contains(given, "://"): // as in ElasticMQ
		return reference{Resource: wire.Queue(name), url: given}, nil
	}
	if kind == wire.TopicKind {
		return reference{}, fmt.Errorf("%q is not the name or ARN of a topic, such as orders or %s", given,
			wire.TopicARN(defaultRegion, wire.DefaultAccount, "orders"))
	}
	return reference{}, fmt.Errorf("%q is not the name, URL or ARN of a queue, such as jobs or %s", given,
		wire.QueueARN(defaultRegion, wire.DefaultAccount, "jobs"))
}

// topicOfSubscription returns the topic's ARN in the ARN of a subscription.
func topicOfSubscription(arn string) (topic string, ok bool) {
	topic = arn[:max(0, strings.LastIndexByte(arn, ':'))]
	_, _, _, ok = wire.ParseTopicARN(topic)
	return topic, ok
}

// resolve returns the name of a queue or topic, and remembers how it was given.
func (s *session) resolve(kind wire.Kind, given string) (name string, _ error) {
	ref, err := parseReference(kind, given)
	if err != nil {
		return "", err
	}
	if ref.Kind != kind {
		return "", fmt.Errorf("%s is a %s, but a %s is required here; see sqsd %[2]s -h", given, ref.Kind, kind)
	}
	if ref.Name != given {
		s.references[ref.Resource] = ref
	}
	return ref.Name, nil
}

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
			args[i], err = s.resolve(wire.QueueKind, args[i])
		case "TOPIC":
			args[i], err = s.resolve(wire.TopicKind, args[i])
		case "PREFIX":
			if ref, err := parseReference(wire.QueueKind, args[i]); err == nil {
				args[i] = ref.Name
			}
		}
	}
	return err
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

// nameVar declares a flag that takes a name, URL or ARN, and stores the name.
func (s *session) nameVar(flags *pflag.FlagSet, kind wire.Kind, name *string, flag, usage string) {
	flags.Func(flag, usage, func(given string) (err error) {
		*name, err = s.resolve(kind, given)
		return err
	})
}

// queueURL returns the QueueUrl parameter for a queue's name.
func (s *session) queueURL(name string) *string {
	ref := s.references[wire.Queue(name)]
	if ref.arn != "" {
		return new(wire.QueueURL(strings.TrimSuffix(s.endpoint, "/"), ref.account, name))
	}
	return new(cmp.Or(ref.url, name))
}

// topicARN returns the ARN for a topic's name. Unless the user gave the ARN, that needs the permission to list topics.
func (s *session) topicARN(ctx context.Context, name string) (*string, error) {
	if ref, given := s.references[wire.Topic(name)]; given {
		return &ref.arn, nil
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
