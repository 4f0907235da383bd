package queuecmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/cli/cmdkit"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/node/codec"
	"sqsd/wire"
)

// extensionAttributes returns the queue attributes that sqsd has added to those of SQS, up to a data format.
func extensionAttributes(format codec.Format) []types.QueueAttributeName {
	names := []types.QueueAttributeName{wire.AttrPaused, wire.AttrMessagesInBackoff, wire.AttrRetryNow}
	for s := range wire.QueueSettings() {
		if codec.Format(s.Since) <= format {
			names = append(names, types.QueueAttributeName(s.Name))
		}
	}
	return names
}

// extendedAttributes returns a queue's attributes, including those of the extensions that the server has. It may run the previous release.
func (s *session) extendedAttributes(ctx context.Context, name string) (map[string]string, error) {
	return s.withExtensions(ctx, name, types.QueueAttributeNameAll)
}

// withExtensions is like extendedAttributes for some of the attributes of SQS.
func (s *session) withExtensions(ctx context.Context, name string, names ...types.QueueAttributeName) (map[string]string, error) {
	for format := codec.NewestFormat; format >= codec.ServedFormat && !s.lacksExtensions.Load(); format-- {
		attributes, err := s.attributes(ctx, name, append(extensionAttributes(format), names...)...)
		if err == nil {
			s.formatsBehind.Store(int32(codec.NewestFormat - format))
		}
		// Servers differ in the code with which they reject an unknown name.
		if !isClientFault(err) || isMissing(err) || hasCode(err, wire.AccessDenied.Query(), wire.RequestThrottled.Query()) {
			return attributes, err
		}
	}

	attributes, err := s.attributes(ctx, name, names...)
	if err == nil {
		s.lacksExtensions.Store(true)
	}
	return attributes, err
}

func (s *session) errUnsupported(what string) error {
	return fmt.Errorf("%s cannot %s: it is not sqsd, or runs an older release", s.server(s.Endpoint), what)
}

// addSettingFlags adds the flags that set the [wire.SettingTags] in tags.
func addSettingFlags(flags *pflag.FlagSet, tags pairs) {
	for s := range wire.QueueSettings() {
		flags.Func(s.Flag(), s.Help, func(text string) error {
			tags[s.Name] = text
			return s.Check("", text)
		})
	}
}

// checkSettings rejects an invalid setting before a command makes the first of its changes.
func checkSettings(queue string, tags pairs) error {
	for s := range wire.QueueSettings() {
		if err := s.Check(queue, tags[s.Name]); err != nil {
			return fmt.Errorf("nothing was changed: %s=%s: %w", s.Name, tags[s.Name], err)
		}
	}
	return nil
}

// checkNewTags is checkTags for the tags of a request. It skips the valid value of a lenient setting: the queue may have that value in
// another spelling, which needs no attribute.
func (s *session) checkNewTags(cmd *cobra.Command, queue string, tags map[string]string) error {
	tags = maps.Clone(tags)
	for setting := range wire.QueueSettings() {
		if setting.Lenient && setting.Check(queue, tags[setting.Name]) == nil {
			delete(tags, setting.Name)
		}
	}
	return s.checkTags(cmd, queue, tags)
}

// checkTags reports those of a queue's tags that look like settings, but have no effect. Other servers store them like any tag, which
// is an error only for a setting's own flag. A setting that is too new for an sqsd server is always an error.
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
		isTooNew := codec.Format(setting.Since) > codec.NewestFormat-codec.Format(s.formatsBehind.Load())
		switch fault := value.TagFault(queue, tag, tags[tag], attributes[tag]); {
		case err != nil || fault == "": // the caller may not be allowed to read the attributes
			continue
		case isTooNew:
			err = fmt.Errorf("%s runs an older release: upgrade all nodes, then set the tag again", s.server(s.Endpoint))
		case s.lacksExtensions.Load():
			err = s.errUnsupported("apply it")
		default:
			err = errors.New(fault)
		}

		err = fmt.Errorf("queue %s has the tag %s, but it has no effect: %w", queue, tag, err)
		if failed == nil && (isTooNew || cmd.Flags().Changed(setting.Flag())) {
			failed = err
		} else {
			cmdkit.Warn(cmd, err.Error())
		}
	}
	return failed
}
