package config

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// LongFlags gives flags of the server two dashes where they have one. It stops at the first other word, which is a command: there one dash
// is for flags of one letter.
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

// DidYouMean suggests names that are like a wrong one, and puts a prefix before each. It leaves it to cobra, which compares commands, to say
// what is alike.
func DidYouMean(prefix, wrong string, names []string) string {
	all := cobra.Command{SuggestionsMinimumDistance: 2}
	for _, name := range names {
		all.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	near := all.SuggestionsFor(wrong)
	if len(near) == 0 {
		return ""
	}
	return " (did you mean " + prefix + strings.Join(near, " or "+prefix) + "?)"
}
