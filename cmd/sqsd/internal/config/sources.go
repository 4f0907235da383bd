package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
)

// Complete fills in the settings that no flag has set, first from environment variables and then from the configuration file, and validates
// the result.
func (s *Settings) Complete() error {
	if err := s.checkVariableNames(); err != nil {
		return err
	}
	if err := s.readEnvironment(); err != nil {
		return err
	}
	if s.configFile != "" {
		if err := s.readFile(s.configFile); err != nil {
			return err
		}
	}

	err := s.check()
	if err != nil {
		setting, _, _ := strings.Cut(strings.TrimPrefix(err.Error(), "--"), " ")
		if place := s.places[setting]; place != "" {
			err = fmt.Errorf("%s: %w", place, err)
		}
	}
	return err
}

// neverEmpty lists the settings that name a server, keys or access. An empty variable or line leaves any other setting unset. Here, the
// default would be another data directory, a separate cluster or no protection.
var neverEmpty = []string{
	"config", "data-dir", "peers", "join", "access", "credentials", "encryption-keys", "tls-cert", "tls-key", "peer-certs",
}

// maxConfig limits the size of a configuration file.
const maxConfig = 1 << 20

// readFile reads the settings that are not set yet. Of several lines with one setting, only the last is parsed.
func (s *Settings) readFile(name string) error {
	content, err := text.ReadCommented(name, maxConfig)
	if err != nil {
		return fmt.Errorf("--config: %w", err)
	}

	given := s.given()
	lastLine := map[string]int{}
	for number, line := range text.Lines(content) {
		setting, _ := parseLine(line)
		lastLine[setting] = number
	}

	place := func(number int) string { return fmt.Sprintf("%s:%d", name, number) }
	for number, line := range text.Lines(content) {
		switch setting, value := parseLine(line); {
		case setting == "" || given[setting]:
		case number < lastLine[setting]:
			s.duplicates = append(s.duplicates, duplicate{setting, place(number), place(lastLine[setting])})
		default:
			if err := s.setLine(setting, value); err != nil {
				return fmt.Errorf("%s: %w", place(number), err)
			}
			s.places[setting] = place(number)
		}
	}
	return nil
}

// DataDirIn returns the data directory that a configuration file sets, or "" if it sets none. It ignores other lines, which may be meant
// for another release.
func DataDirIn(file string) (dir string, _ error) {
	content, err := text.ReadCommented(value.Unquote(file), maxConfig)
	if err != nil {
		return "", err
	}

	for number, line := range text.Lines(content) {
		setting, given := parseLine(line)
		if setting != "data-dir" {
			continue
		}
		if dir, err = value.Path(given); dir == "" {
			return "", fmt.Errorf("%s: line %d: data-dir %w", file, number, cmp.Or(err, errors.New("has no value")))
		}
	}
	return dir, nil
}

// duplicate is a setting that two lines of the configuration file set. The later line applies.
type duplicate struct{ setting, ignored, used string }

// WarnDuplicates warns about settings that the configuration file sets more than once.
func (s *Settings) WarnDuplicates(logger *slog.Logger) {
	for _, d := range s.duplicates {
		logger.Warn("the configuration file repeats a setting; using the later line", "setting", d.setting, "ignored", d.ignored, "used", d.used)
	}
}

// setLine applies one line of the configuration file.
func (s *Settings) setLine(name, text string) error {
	f := s.Flags.Lookup(name)
	switch {
	case removedSettings[name] != "":
		return fmt.Errorf("the setting %s was removed: rename it to %s", name, removedSettings[name])
	case f == nil:
		return fmt.Errorf("unknown setting %q%s: write each line as \"name value\"", name, spelling.DidYouMean("", name, Names(s.Flags)))
	case value.Unquote(text) != "":
		return s.Flags.Set(name, text)
	case text == "" && f.NoOptDefVal != "":
		return s.Flags.Set(name, f.NoOptDefVal)
	case slices.Contains(neverEmpty, name):
		return fmt.Errorf("%s has no value: write the line as \"name value\", or remove it", name)
	}
	return nil
}

// parseLine returns the name and the value of a line's setting. After a space, # starts a comment, except within quotes.
func parseLine(line string) (name, value string) {
	if strings.HasPrefix(line, "#") {
		return "", ""
	}

	name = line
	rest := ""
	if end := strings.IndexFunc(line, unicode.IsSpace); end >= 0 {
		name, rest = line[:end], line[end:]
	}
	if m := quotedValue.FindStringSubmatch(rest); m != nil {
		return name, m[1]
	}
	return name, strings.TrimSpace(comment.ReplaceAllString(rest, ""))
}

var (
	quotedValue = regexp.MustCompile(`^\s+("[^"]*"|'[^']*')\s*(?:\s#.*)?$`)
	comment     = regexp.MustCompile(`\s#.*$`)
)

// given are the settings that have been given so far.
func (s *Settings) given() map[string]bool {
	names := map[string]bool{}
	s.Flags.VisitAll(func(f *pflag.Flag) { names[f.Name] = f.Changed })
	return names
}

// Names returns the names of all flags in a set.
func Names(flags *pflag.FlagSet) (all []string) {
	flags.VisitAll(func(f *pflag.Flag) { all = append(all, f.Name) })
	return all
}
