package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/cli/adminclient"
	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/wire"
)

var (
	errNoQueue = errors.New("the queue does not exist; run sqsd queue list to see the existing queues")
	errNoTopic = errors.New("the topic does not exist; run sqsd topic list to see the existing topics")
)

// explain describes the error of an SQS or SNS call without the SDK's wrapping. It returns other errors unchanged.
func (s *session) explain(err error) error {
	call, ok := errors.AsType[*smithy.OperationError](err)
	if !ok {
		return err
	}
	if failed, ok := errors.AsType[*exchangeError](err); ok {
		return failed
	}

	endpoint := s.Endpoint
	if call.Service() == sns.ServiceID {
		endpoint = s.snsEndpoint
	}
	const advice = "check that --endpoint is the server's --listen address (by default port " + adminclient.DefaultPort +
		"), not its admin or peer port"
	rejected, isRejected := errors.AsType[smithy.APIError](err)
	response, _ := errors.AsType[*smithyhttp.ResponseError](err)
	unsent, _ := errors.AsType[*url.Error](err)

	switch {
	case isMissing(err) && !isForeign(err):
		return errNoQueue
	case hasCode(err, wire.NotFound.Query()) && rejected.ErrorMessage() == wire.NoSuchTopic().Text:
		return errNoTopic
	case s.keyless && hasCode(err, wire.UnrecognizedClient.Query()):
		return errors.New("the server requires signed requests, but no credentials were found: " + s.role.advice() + s.socketAdvice())
	case isRejected && rejected.ErrorCode() != "UnknownError": // the SDK's code for a response without one
		return fmt.Errorf("%s: %s%s", rejected.ErrorCode(), text.Escape(rejected.ErrorMessage()), suggestAttribute(rejected))
	case adminclient.IsUnknownCA(err):
		return adminclient.ErrUnknownCA
	case errors.Is(err, context.Canceled):
		return cmdkit.ErrInterrupted
	case unsent != nil && strings.Contains(unsent.Error(), "dial "):
		return fmt.Errorf("cannot connect to the server at %s: %v", endpoint, unsent.Err)
	case unsent != nil:
		return fmt.Errorf("no response from %s (%v): %s", endpoint, unsent.Err, advice)
	case response != nil && !adminclient.IsAPIResponse(response.Response.Response) && isGatewayError(response.HTTPStatusCode()):
		return fmt.Errorf("the load balancer or proxy at %s has no ready server (HTTP status %d): check the nodes with sqsd status", endpoint,
			response.HTTPStatusCode())
	case response != nil && !adminclient.IsAPIResponse(response.Response.Response):
		return fmt.Errorf("%s did not respond like an %s endpoint (HTTP status %d): %s", endpoint, call.Service(), response.HTTPStatusCode(),
			advice)
	}
	return err
}

// suggestAttribute suggests a correction if the server has rejected the name of a queue attribute.
func suggestAttribute(rejected smithy.APIError) string {
	name, isUnknown := strings.CutPrefix(strings.TrimSuffix(rejected.ErrorMessage(), "."), "Unknown Attribute ")
	known := []string{wire.AttrPolicy, wire.AttrRedrivePolicy, wire.AttrRedriveAllowPolicy, wire.AttrKMSMasterKeyID, wire.AttrKMSReusePeriod}
	for _, p := range wire.DefaultAttributes(true) {
		known = append(known, p.Name)
	}

	if !isUnknown || name == "" || slices.Contains(known, name) { // a standard queue does not know the attributes of FIFO queues
		return ""
	}
	return spelling.DidYouMean("", name, known)
}

// socketAdvice says how to do without credentials.
func (s *session) socketAdvice() string {
	if s.forWorker {
		return ""
	}
	return "; or run the command on a node with sudo, with --data-dir in place of an endpoint"
}

func isGatewayError(status int) bool {
	return status == http.StatusBadGateway || status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout
}

// parameterFlags maps words in the API's errors to the flag that corrects them. The first row whose flag a command has applies.
var parameterFlags = []struct{ words, flag string }{
	{"MessageGroupId", "group"}, {"MessageDeduplicationId", "deduplication-id"}, {"DelaySeconds", "delay"}, {"Subject", "subject"},
	{"Message attribute", "attribute"}, {"maxReceiveCount must", "max-receives"}, {"RedrivePolicy", "dead-letter-queue"},
	{"Filter policy scope", "filter-scope"}, {"FilterPolicy", "filter"}, {"DestinationArn", "to"}, {"MaxNumberOfMessagesPerSecond", "rate"},
	{"is the admin endpoint", "endpoint"},
}

// nameFlag adds to an error about a parameter of the API the flag that sets it.
func nameFlag(cmd *cobra.Command, err error) error {
	for _, p := range parameterFlags {
		if f := cmd.Flag(p.flag); err != nil && f != nil && strings.Contains(err.Error(), p.words) {
			_, usage := pflag.UnquoteUsage(f)
			return fmt.Errorf("%w\nsee --%s: %s", err, f.Name, usage)
		}
	}
	return err
}

func hasCode(err error, codes ...string) bool {
	rejected, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(codes, rejected.ErrorCode())
}

// isClientFault reports whether the server has responded that a request is at fault.
func isClientFault(err error) bool {
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	return ok && response.HTTPStatusCode()/100 == 4
}

func isMissing(err error) bool {
	_, missing := errors.AsType[*types.QueueDoesNotExist](err)
	return missing
}

// isForeign reports whether a queue is missing because its URL cannot belong to the server.
func isForeign(err error) bool { return isMissing(err) && exampleURL.MatchString(err.Error()) }
