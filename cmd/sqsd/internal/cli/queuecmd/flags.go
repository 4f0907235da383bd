package queuecmd

import (
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire"
)

// pairs is a flag of name=value pairs. It may be repeated, or hold a comma-separated list.
type pairs map[string]string

// Set is part of [pflag.Value], as are the other methods.
func (p pairs) Set(text string) error {
	list, err := csv.NewReader(strings.NewReader(text)).Read()
	if err != nil || !isList(text, list) {
		list = []string{text}
	}

	for _, pair := range list {
		name, value, found := strings.Cut(pair, "=")
		name = strings.TrimSpace(name)
		if name == "" || !found {
			return fmt.Errorf("%q must have the form name=value, such as kind=order", pair)
		}
		p[name] = value
	}
	return nil
}

// isList distinguishes a=1,b=2 from one value that contains commas and equals signs, such as url=http://x/?a=1,b=2, or has several lines.
// Quotes around a pair also indicate a list.
func isList(text string, list []string) bool {
	if strings.HasPrefix(text, `"`) {
		return true
	}
	if strings.ContainsAny(text, "\r\n") {
		return false
	}

	for i, pair := range list {
		if n := strings.Count(pair, "="); n == 0 || (i == 0 && n > 1) {
			return false
		}
	}
	return true
}

func (p pairs) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(p)) {
		all = append(all, name+"="+p[name])
	}
	return "[" + strings.Join(all, ",") + "]"
}

// Type shows in the help.
func (p pairs) Type() string { return "name=value" }

// resourceAttributes is a flag of attributes of a queue or topic. Durations and sizes may have units.
type resourceAttributes struct{ pairs }

// Set is part of [pflag.Value].
func (q resourceAttributes) Set(text string) error {
	given := pairs{}
	if err := given.Set(text); err != nil {
		return err
	}

	for name, text := range given {
		plain, err := value.NormalizeAttribute(name, text)
		if err != nil {
			return fmt.Errorf("%s: %q: %w", name, text, err)
		}
		given[name] = plain
	}
	maps.Copy(q.pairs, given)
	return nil
}

// queueTags is a flag of a queue's tags. It rejects an empty setting, which the API would take for its default.
type queueTags struct{ pairs }

// Set is part of [pflag.Value].
func (q queueTags) Set(text string) error {
	if err := q.pairs.Set(text); err != nil {
		return err
	}

	for _, name := range wire.SettingTags() {
		if text, found := q.pairs[name]; found && strings.TrimSpace(text) == "" {
			return fmt.Errorf("%s is empty: give a value, or restore the default with sqsd queue set --untag %[1]s", name)
		}
	}
	return nil
}

// delaySeconds is a flag that takes a number of seconds, or a duration as the attribute DelaySeconds does.
type delaySeconds int32

// Set is part of [pflag.Value], as are the other methods.
func (d *delaySeconds) Set(text string) error {
	if seconds, err := value.NormalizeAttribute(wire.AttrDelaySeconds, text); err == nil {
		text = seconds
	}

	n, err := strconv.ParseInt(text, 10, 32)
	if errors.Is(err, strconv.ErrSyntax) {
		return errors.New("must be a whole number of seconds, such as 5, 90s or 2m")
	}
	*d = delaySeconds(n)
	return err
}

func (d *delaySeconds) String() string { return strconv.Itoa(int(*d)) }

// Type shows in the help.
func (d *delaySeconds) Type() string { return "seconds" }

// parseAssignments parses attributes that are given as arguments, like example.
func parseAssignments(args []string, example string) (attributes map[string]string, err error) {
	attributes = map[string]string{}
	for _, arg := range args {
		name, text, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("%q must have the form ATTRIBUTE=VALUE, such as %s", arg, example)
		}
		if attributes[name], err = value.NormalizeAttribute(name, text); err != nil {
			return nil, fmt.Errorf("%s: %w", arg, err)
		}
	}
	return attributes, nil
}

// checkText rejects arguments and flag values that are not valid UTF-8, which SQS requires.
func checkText(cmd *cobra.Command, args []string) (err error) {
	for i, arg := range args {
		if !utf8.ValidString(arg) {
			return fmt.Errorf("argument %d of %s is not valid UTF-8: %q", i+1, cmd.CommandPath(), arg)
		}
	}

	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !utf8.ValidString(f.Value.String()) {
			err = fmt.Errorf("--%s is not valid UTF-8", f.Name)
		}
	})
	return err
}
