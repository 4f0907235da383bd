package runner

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"sqsd/sim/world"
)

// ParseFlags parses the arguments of a command that takes only flags. A flag without a description was removed, and is hidden
// from the help.
func ParseFlags(flags *flag.FlagSet, args []string) error {
	flags.Usage = func() {
		out := flags.Output()
		fmt.Fprintf(out, "Usage:\n  sqssim %s [flags]\n\nFlags:\n", flags.Name())
		flags.VisitAll(func(f *flag.Flag) {
			value, text := flag.UnquoteUsage(f)
			if text == "" {
				return
			}
			if !slices.Contains([]string{"", "0", "0s", "false"}, f.DefValue) {
				text += " (default " + f.DefValue + ")"
			}
			fmt.Fprintf(out, "  %-22s %s\n", "--"+f.Name+" "+value, text)
		})
	}

	if err := flags.Parse(args); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q: this command takes only flags", flags.Arg(0))
	}
	return nil
}

// IsSet reports whether the command line has a flag.
func IsSet(flags *flag.FlagSet, name string) (isSet bool) {
	flags.Visit(func(f *flag.Flag) { isSet = isSet || f.Name == name })
	return isSet
}

// ParseProfiles parses the value of --profiles.
func ParseProfiles(list string) (profiles []world.Profile, err error) {
	for name := range strings.SplitSeq(list, ",") {
		p, err := world.ParseProfile(name)
		if err != nil {
			return nil, err
		}
		profiles = append(profiles, p)
	}
	return profiles, nil
}

// ParseStore parses the value of --store.
func ParseStore(name string) (pebble bool, err error) {
	switch name {
	case "mem":
		return false, nil
	case "pebble":
		return true, nil
	}
	return false, fmt.Errorf("unknown store %q: want mem or pebble", name)
}
