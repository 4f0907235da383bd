package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire/units"
)

// setting is the flag value of a setting. Only Set parses its text, whether that comes from the command line, the environment or the
// configuration file. The text passes through [value.Clean] before parse, unless it is a path.
type setting struct {
	text     string
	parse    func(text string) error
	isSwitch bool
	isPath   bool
}

// Set is part of [pflag.Value], as are the other methods.
func (v *setting) Set(text string) (err error) {
	if v.isPath {
		text, err = value.Path(text)
	} else {
		text, err = value.Clean(text)
	}
	if err == nil {
		err = v.parse(text)
	}
	if err == nil {
		v.text = text
	}
	return err
}

func (v *setting) String() string { return v.text }

// Type shows in the help, unless the flag's text names the value.
func (v *setting) Type() string {
	if v.isSwitch {
		return "bool"
	}
	return "value"
}

// add declares a setting. Without a default its value stays as it is.
func (s *Settings) add(name string, parse func(text string) error, byDefault, usage string) {
	s.declare(name, &setting{parse: parse}, byDefault, usage)
}

// addPath declares the setting of a file or directory.
func (s *Settings) addPath(name string, target *string, byDefault, usage string) {
	s.declare(name, &setting{parse: anyText(target), isPath: true}, byDefault, usage)
}

func (s *Settings) declare(name string, v *setting, byDefault, usage string) {
	if byDefault != "" {
		if err := v.Set(byDefault); err != nil {
			panic(fmt.Sprintf("invalid default for --%s: %v", name, err))
		}
	}
	s.addFlag(&pflag.Flag{Name: name, Usage: usage, Value: v, DefValue: v.text})
}

// addSwitch declares a setting that is on if it is given without a value.
func (s *Settings) addSwitch(name string, target *bool, usage string) {
	v := &setting{text: "false", isSwitch: true, parse: func(text string) (err error) {
		if *target, err = strconv.ParseBool(text); err != nil {
			return errors.New("must be true or false")
		}
		return nil
	}}
	s.addFlag(&pflag.Flag{Name: name, Usage: usage, Value: v, DefValue: v.text, NoOptDefVal: "true"})
}

// addOptionalSwitch declares a switch that is nil unless it is given.
func (s *Settings) addOptionalSwitch(name string, target **bool, usage string) {
	isOn := new(bool)
	s.addSwitch(name, isOn, usage)

	flag := s.Flags.Lookup(name)
	flag.DefValue = ""
	v := flag.Value.(*setting)
	parse := v.parse
	v.parse = func(text string) error {
		*target = isOn
		return parse(text)
	}
}

func anyText(target *string) func(string) error {
	return func(text string) error {
		*target = text
		return nil
	}
}

// parsed returns a setter that parses its value with a function.
func parsed[T any](target *T, parse func(string) (T, error)) func(string) error {
	return func(text string) (err error) {
		*target, err = parse(text)
		return err
	}
}

// count parses an integer from 1 to most.
func count[N ~int | ~uint8](target *N, most N) func(string) error {
	return func(text string) error {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > int(most) {
			return fmt.Errorf("must be a whole number from 1 to %d", most)
		}
		*target = N(n)
		return nil
	}
}

func oneOf[S ~string](target *S, choices ...S) func(string) error {
	return func(text string) error {
		*target = S(text)
		if slices.Contains(choices, *target) {
			return nil
		}

		var names []string
		for _, c := range choices {
			names = append(names, string(c))
		}
		last := len(names) - 1
		return fmt.Errorf("must be %s or %s", strings.Join(names[:last], ", "), names[last])
	}
}

const maxWindow = 24 * time.Hour

// window parses the duration for which an operation is rejected or postponed.
func window(target *time.Duration) func(string) error {
	return func(text string) error {
		d, err := value.Duration(text)
		if err != nil {
			return err
		}
		if d > maxWindow {
			return fmt.Errorf("must be a duration from 0s to %s, such as 60s", units.FormatDuration(maxWindow))
		}
		*target = d
		return nil
	}
}

// gracePeriod parses a [window] after which messages expire or replicas are given up, so that 24 must not mean 24 seconds by mistake.
func gracePeriod(target *time.Duration) func(string) error {
	return func(text string) error {
		if err := value.RequireUnit(text); err != nil {
			return err
		}
		return window(target)(text)
	}
}

// rate parses bytes per second. Below its minimum, a large message would delay others for too long.
func rate(target *int) func(string) error {
	return func(text string) error {
		n, err := value.Size(text)
		if err != nil {
			return err
		}
		if n < 1<<20 || n > 1<<40 {
			return errors.New("must be from 1MiB to 1024GiB")
		}
		*target = int(n)
		return nil
	}
}

// sizeLimit parses a number of bytes or off, as the tag of a queue's size limit does.
func sizeLimit(target *uint64) func(string) error {
	return func(text string) error {
		if strings.EqualFold(text, "off") {
			text = "0"
		}
		n, err := value.Size(text)
		*target = uint64(n)
		return err
	}
}

// label parses a name that is shown in tables.
func label(target *string, maxLength int) func(string) error {
	return func(text string) error {
		if len(text) > maxLength || strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return fmt.Errorf("must be at most %d printable ASCII characters, without spaces", maxLength)
		}
		*target = text
		return nil
	}
}

const maxZoneLength = 64

// listSyntax has the characters of other notations for lists, which would silently become part of a zone's name.
const listSyntax = "[];"

// zones parses a set of zone names.
func zones(target *[]string) func(string) error {
	return func(text string) error {
		*target = nil
		if text == "" {
			return nil
		}

		var all []string
		for name := range strings.SplitSeq(text, ",") {
			var zone string
			if err := label(&zone, maxZoneLength)(strings.TrimSpace(name)); err != nil {
				return fmt.Errorf("each zone %w", err)
			}
			if zone == "" || strings.ContainsAny(zone, listSyntax) {
				return errors.New("must be zone names with commas between them, such as east-1,east-2")
			}
			all = append(all, zone)
		}
		slices.Sort(all)
		*target = slices.Compact(all)
		return nil
	}
}
