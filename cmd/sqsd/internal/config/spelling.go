package config

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// LongFlags rewrites the server's -name flags as --name. It stops at the first non-flag argument, which is a command: commands use a single
// dash for one-letter flags.
func LongFlags(flags *pflag.FlagSet, args []string) []string {
	args = slices.Clone(args)
	for i := 0; i < len(args) && strings.HasPrefix(args[i], "-") && strings.Trim(args[i], "-") != ""; i++ {
		word := strings.TrimPrefix(strings.TrimPrefix(args[i], "-"), "-")
		name, _, hasValue := strings.Cut(word, "=")
		args[i] = "--" + word
		if len(name) == 1 {
			args[i] = "-" + word
		}
		if f := flags.Lookup(name); f != nil && f.NoOptDefVal == "" && !hasValue {
			i++ // the next word is its value
		}
	}
	return args
}
