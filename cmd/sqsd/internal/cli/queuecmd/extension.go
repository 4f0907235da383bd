package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire"
)

// extendedAttributes returns a queue's attributes, including the pause and the retry backoff if the server has them.
func (s *session) extendedAttributes(ctx context.Context, name string) (map[string]string, error) {
	if !s.lacksExtensions.Load() {
		attributes, err := s.attributes(ctx, name, wire.AttrPaused, wire.AttrRetryBackoff)
		if !isClientFault(err) || isMissing(err) || hasCode(err, wire.AccessDenied.Query(), wire.RequestThrottled.Query()) {
			return attributes, err
		}
	}
	attributes, err := s.attributes(ctx, name) // servers differ in the code with which they reject an unknown name
	if err == nil {
		s.lacksExtensions.Store(true)
	}
	return attributes, err
}

func (s *session) errUnsupported(what string) error {
	return fmt.Errorf("%s cannot %s: it is not sqsd, or runs release 0.4.0 or earlier", s.serverName(s.Endpoint), what)
}

var errNeedsFormat = errors.New("pauses and retry backoff need data format 6: upgrade all nodes and remove any --max-format; " +
	"sqsd doctor shows what the upgrade waits for")

// needsUpgrade reports whether the server has rejected a request because of its data format.
func needsUpgrade(err error) bool {
	rejected, ok := errors.AsType[smithy.APIError](err)
	return ok && (&wire.Error{Code: wire.ServiceUnavailable, Text: rejected.ErrorMessage()}).Reason() == wire.ReasonNeedsUpgrade
}

// noWaitForUpgrade is an SDK option. The server has already waited for a format upgrade, so retries would only delay the error.
func noWaitForUpgrade(o *sqs.Options) { o.Retryer = upgradeRetryer{o.Retryer} }

type upgradeRetryer struct{ aws.Retryer }

func (r upgradeRetryer) IsErrorRetryable(err error) bool {
	return !needsUpgrade(err) && r.Retryer.IsErrorRetryable(err)
}

// formatError explains the error of a request that sets a queue's attributes or tags, of which only the extensions need a format.
func formatError(err error) error {
	if needsUpgrade(err) {
		return errNeedsFormat
	}
	return err
}

const backoffFlag = "retry-backoff"

// addBackoffFlag adds the flag that sets [wire.RetryBackoffTag] in tags.
func addBackoffFlag(flags *pflag.FlagSet, tags pairs) {
	const usage = "`schedule` of the waits before retries, such as 10s or 'initial=10s factor=2 max=15m jitter=0.2'; or off"
	flags.Func(backoffFlag, usage, func(text string) error {
		_, err := wire.ParseBackoff(text)
		tags[wire.RetryBackoffTag] = text
		return err
	})
}

// warnOfUnknownTags warns of tags that look like settings of sqsd, but are not.
func warnOfUnknownTags(cmd *cobra.Command, tags map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		switch {
		case key == wire.AttrPaused:
			cmdkit.Warn(cmd, "the tag "+key+" has no effect: use sqsd queue pause")
		case strings.HasPrefix(strings.ToLower(key), "sqsd:") && key != wire.RetryBackoffTag && key != wire.SizeLimitTag:
			cmdkit.Warn(cmd, fmt.Sprintf("the tag %q has no effect: the known ones are %s and %s", key, wire.RetryBackoffTag, wire.SizeLimitTag))
		}
	}
}

// checkBackoff reports a backoff tag among a queue's new tags that has no effect. Other servers store it like any tag, which is an error
// only for --retry-backoff.
func (s *session) checkBackoff(cmd *cobra.Command, queue string, tags map[string]string) error {
	warnOfUnknownTags(cmd, tags)
	tag, isSet := tags[wire.RetryBackoffTag]
	if !isSet {
		return nil
	}
	attributes, err := s.extendedAttributes(cmd.Context(), queue)
	switch fault := value.BackoffFault(queue, tag, attributes[wire.AttrRetryBackoff]); {
	case err != nil || fault == "": // the caller may not be allowed to read the attributes
		return nil
	case s.lacksExtensions.Load():
		err = s.errUnsupported("apply retry backoff")
	default:
		err = errors.New(fault)
	}
	err = fmt.Errorf("queue %s has the tag %s, but it has no effect: %w", queue, wire.RetryBackoffTag, err)
	if cmd.Flags().Changed(backoffFlag) {
		return err
	}
	cmdkit.Warn(cmd, err.Error())
	return nil
}
