package config

import (
	"strings"

	"github.com/spf13/pflag"
)

// HelpWidth is the column at which flag descriptions wrap.
const HelpWidth = 120

// group is a section of the help.
type group struct {
	title string
	flags *pflag.FlagSet
}

// beginGroup starts the section that lists the settings declared next.
func (s *Settings) beginGroup(title string) {
	flags := pflag.NewFlagSet(title, pflag.ContinueOnError)
	flags.SortFlags = false
	s.groups = append(s.groups, group{title, flags})
}

// addFlag registers a flag and lists it in the current section.
func (s *Settings) addFlag(f *pflag.Flag) {
	s.Flags.AddFlag(f)
	s.groups[len(s.groups)-1].flags.AddFlag(f)
}

// Help lists all settings by section, in the order of their declaration.
func (s *Settings) Help() string {
	var sections []string
	for _, g := range s.groups {
		sections = append(sections, g.title+":\n"+g.flags.FlagUsagesWrapped(HelpWidth))
	}
	return strings.TrimSpace(strings.Join(sections, "\n"))
}
