package cmdkit

import (
	"fmt"
	"path"
	"strings"

	"github.com/spf13/pflag"

	"sqsd/wire"
)

// DefaultRegion is the region of a server that is given none.
const DefaultRegion = "us-east-1"

// Reference is a queue or topic as the user gave it: by name, URL or ARN. Commands work with names, but requests carry what the reference
// says about its account, so that the ARN of another account's queue cannot select a local queue of the same name.
type Reference struct {
	wire.Resource
	URL, ARN string // at most one is set
	Account  string // empty if unknown
}

// ParseReference takes a bare name to be of the given kind, and leaves its validation to the server.
func ParseReference(kind wire.Kind, given string) (Reference, error) {
	if _, account, name, ok := wire.ParseARN(given); ok {
		return Reference{Resource: wire.Queue(name), ARN: given, Account: account}, nil
	}
	if _, account, name, ok := wire.ParseTopicARN(given); ok {
		return Reference{Resource: wire.Topic(name), ARN: given, Account: account}, nil
	}
	if topic, ok := TopicOfSubscription(given); ok {
		_, _, name, _ := wire.ParseTopicARN(topic)
		return Reference{}, fmt.Errorf("%s is the ARN of a subscription to topic %s, but a %s is required", given, name, kind)
	}
	if !strings.ContainsAny(given, ":/") {
		return Reference{Resource: wire.Resource{Kind: kind, Name: given}}, nil
	}

	owner, name := path.Split(strings.TrimSuffix(given, "/"))
	account := path.Base(owner)
	switch {
	case !wire.IsQueueName(name) || strings.HasPrefix(given, "arn:") || strings.HasSuffix(owner, "://"):
	case wire.IsDigits(account):
		return Reference{Resource: wire.Queue(name), URL: given, Account: account}, nil
	case owner == "" || account == "queue" || strings.HasPrefix(given, "/") || strings.Contains(given, "://"): // as in ElasticMQ
		return Reference{Resource: wire.Queue(name), URL: given}, nil
	}

	if kind == wire.TopicKind {
		return Reference{}, fmt.Errorf("%q is not the name or ARN of a topic, such as orders or %s", given,
			wire.TopicARN(DefaultRegion, wire.DefaultAccount, "orders"))
	}
	return Reference{}, fmt.Errorf("%q is not the name, URL or ARN of a queue, such as jobs or %s", given,
		wire.QueueARN(DefaultRegion, wire.DefaultAccount, "jobs"))
}

// Endpoint returns the server's part of a queue URL, or "" if the reference has no host.
func (r Reference) Endpoint() string {
	owner, _ := path.Split(strings.TrimSuffix(r.URL, "/"))
	owner = strings.TrimSuffix(owner, "/")
	if rest, account := path.Split(owner); !strings.HasSuffix(rest, "//") && (account == r.Account || account == "queue") {
		owner = strings.TrimSuffix(rest, "/")
	}

	if strings.HasPrefix(owner, "/") {
		return ""
	}
	return owner
}

// TopicOfSubscription returns the topic's ARN in the ARN of a subscription.
func TopicOfSubscription(arn string) (topic string, ok bool) {
	topic = arn[:max(0, strings.LastIndexByte(arn, ':'))]
	_, _, _, ok = wire.ParseTopicARN(topic)
	return topic, ok
}

// References holds the queues and topics that a command was given by URL or ARN.
type References map[wire.Resource]Reference

// Resolve returns the name of a queue or topic, and remembers how it was given.
func (r References) Resolve(kind wire.Kind, given string) (name string, _ error) {
	ref, err := ParseReference(kind, given)
	if err != nil {
		return "", err
	}
	if ref.Kind != kind {
		return "", fmt.Errorf("%s is a %s, but a %s is required here; see sqsd %[2]s -h", given, ref.Kind, kind)
	}

	if ref.Name != given {
		r[ref.Resource] = ref
	}
	return ref.Name, nil
}

// NameVar declares a flag that takes a name, URL or ARN, and stores the name.
func (r References) NameVar(flags *pflag.FlagSet, kind wire.Kind, name *string, flag, usage string) {
	flags.Func(flag, usage, func(given string) (err error) {
		*name, err = r.Resolve(kind, given)
		return err
	})
}
