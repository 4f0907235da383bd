package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/worker"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/wire"
)

// extension is a set of queue attributes that one release added to those of SQS.
type extension struct {
	features    string
	attributes  []types.QueueAttributeName
	format      codec.Format
	lastWithout string // a release
}

// extensions is ordered newest first.
var extensions = []extension{
	newExtension(codec.FormatFairShare, "0.7.0", "these settings"),
	newExtension(codec.Format8, "0.6.0", "these settings"),
	newExtension(codec.FormatDeliveryLimits, "0.5.0", "delivery limits and sqsd queue retry", wire.AttrMessagesInBackoff, wire.AttrRetryNow),
	newExtension(codec.FormatRetryBackoff, "0.4.0", "pauses and retry backoff", wire.AttrPaused),
}

// newExtension returns the settings that a format has added, together with its other attributes.
func newExtension(format codec.Format, lastWithout, features string, attributes ...types.QueueAttributeName) extension {
	for s := range wire.QueueSettings() {
		if codec.Format(s.Since) == format {
			attributes = append(attributes, types.QueueAttributeName(s.Name))
		}
	}
	return extension{features, attributes, format, lastWithout}
}

func (e extension) has(attribute string) bool {
	return slices.Contains(e.attributes, types.QueueAttributeName(attribute))
}

func extensionIndex(attribute string) int {
	return slices.IndexFunc(extensions, func(e extension) bool { return e.has(attribute) })
}

// lacks reports whether extendedAttributes has found that the server does not have an attribute of the extensions. A lenient setting
// works without its attribute.
func (s *session) lacks(attribute string) bool {
	setting, _ := wire.LookupSetting(attribute)
	return !setting.Lenient && extensionIndex(attribute) < int(s.lackedExtensions.Load())
}

// extendedAttributes returns a queue's attributes, including those of the extensions that the server has.
func (s *session) extendedAttributes(ctx context.Context, name string) (map[string]string, error) {
	for lacked := s.lackedExtensions.Load(); ; lacked++ {
		var names []types.QueueAttributeName
		for _, e := range extensions[lacked:] {
			names = append(names, e.attributes...)
		}

		attributes, err := s.attributes(ctx, name, names...)
		if err == nil {
			s.lackedExtensions.Store(lacked)
		}
		// Servers differ in the code with which they reject an unknown name.
		if names == nil || !isClientFault(err) || isMissing(err) || hasCode(err, wire.AccessDenied.Query(), wire.RequestThrottled.Query()) {
			return attributes, err
		}
	}
}

func (s *session) errUnsupported(what, attribute string) error {
	return fmt.Errorf("%s cannot %s: it is not sqsd, or runs release %s or earlier", s.server(s.Endpoint), what,
		extensions[extensionIndex(attribute)].lastWithout)
}

// noWaitForUpgrade is an SDK option. The server has already waited for a format upgrade, so retries would only delay the error.
func noWaitForUpgrade(o *sqs.Options) { o.Retryer = upgradeRetryer{o.Retryer} }

type upgradeRetryer struct{ aws.Retryer }

func (r upgradeRetryer) IsErrorRetryable(err error) bool {
	return !worker.NeedsUpgrade(err) && r.Retryer.IsErrorRetryable(err)
}

// formatError explains the error of a request that sets a queue's attributes or tags, of which only the extensions need a format.
func formatError(err error, attributes, tags map[string]string) error {
	needed := queue.MinFormat(&wire.CreateQueueRequest{Attributes: pairsOf(attributes), Tags: pairsOf(tags)})
	for _, e := range extensions {
		if worker.NeedsUpgrade(err) && e.format == codec.Format(needed) {
			return fmt.Errorf("%s need data format %d: upgrade all nodes and remove any --max-format; "+
				"sqsd doctor shows what the upgrade waits for", e.features, e.format)
		}
	}
	return err
}

// addSettingFlags adds the flags that set the [wire.SettingTags] in tags. They store the portable spelling there, and the user's in
// typed.
func addSettingFlags(flags *pflag.FlagSet, tags, typed pairs) {
	for s := range wire.QueueSettings() {
		flags.Func(s.Flag(), s.Help, func(text string) error {
			tags[s.Name] = wire.PortableTag(s.Name, text)
			typed[s.Name] = text
			return s.Check("", text)
		})
	}
}

// withSpelling is an SDK option that sends the user's spelling of a request's tags. AWS and older releases ignore it.
func withSpelling(typed wire.Pairs) func(*sqs.Options) {
	_, spelling := wire.PortableTags(typed)
	if len(spelling) == 0 {
		return sqs.WithAPIOptions()
	}
	return sqs.WithAPIOptions(smithyhttp.SetHeaderValue(wire.SpellingHeader, wire.FormatSpelling(spelling)))
}

// checkTags reports those of a queue's new tags that look like settings, but have no effect. Other servers store them like any tag, which
// is an error only for a setting's own flag.
func (s *session) checkTags(cmd *cobra.Command, queue string, tags map[string]string) (failed error) {
	read := sync.OnceValues(func() (map[string]string, error) { return s.extendedAttributes(cmd.Context(), queue) })
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		if wire.IsUnknownTag(tag) {
			cmdkit.Warn(cmd, "queue "+queue+": "+value.UnknownTag(tag))
		}

		setting, found := wire.LookupSetting(tag)
		if !found {
			continue
		}

		attributes, err := read()
		switch fault := value.TagFault(queue, tag, tags[tag], attributes[tag]); {
		case err != nil || fault == "": // the caller may not be allowed to read the attributes
			continue
		case s.lacks(tag):
			err = s.errUnsupported("apply it", tag)
		default:
			err = errors.New(fault)
		}

		err = fmt.Errorf("queue %s has the tag %s, but it has no effect: %w", queue, tag, err)
		if failed == nil && cmd.Flags().Changed(setting.Flag()) {
			failed = err
		} else {
			cmdkit.Warn(cmd, err.Error())
		}
	}
	return failed
}
