package world

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/wire"
)

// setting is a named value in a plan file.
type setting struct {
	name      string
	text      func() string
	parse     func(text string) error
	omitEmpty bool // it is omitted if zero or empty
}

// value returns a setting of any type.
func value[V any](name string, at *V, text func(V) string, parse func(string) (V, error)) setting {
	return setting{name: name, text: func() string { return text(*at) }, parse: func(given string) error {
		v, err := parse(given)
		if err != nil {
			return fmt.Errorf("%s %q: %w", name, given, err)
		}
		*at = v
		return nil
	}}
}

// number returns a bounded integer setting.
func number[N ~int | ~int64 | ~uint8 | ~uint32 | ~uint64](name string, at *N, least, most int) setting {
	return value(name, at, func(n N) string { return strconv.Itoa(int(n)) }, func(text string) (N, error) {
		n, err := strconv.Atoi(text)
		if err != nil || n < least || n > most {
			err = fmt.Errorf("want %d to %d", least, most)
		}
		return N(n), err
	})
}

// duration returns a bounded duration setting.
func duration(name string, at *time.Duration, least, most time.Duration) setting {
	return value(name, at, time.Duration.String, func(text string) (time.Duration, error) {
		d, err := time.ParseDuration(text)
		if err != nil || d < least || d > most {
			err = fmt.Errorf("want %v to %v, with a unit", least, most)
		}
		return d, err
	})
}

func boolean(name string, at *bool) setting {
	return value(name, at, strconv.FormatBool, func(text string) (bool, error) {
		b, err := strconv.ParseBool(text)
		return b, wanting("true or false", err)
	})
}

func seed(name string, at *uint64) setting {
	return value(name, at, func(n uint64) string { return strconv.FormatUint(n, 10) },
		func(text string) (uint64, error) {
			n, err := strconv.ParseUint(text, 10, 64)
			return n, wanting("an unsigned 64-bit number", err)
		})
}

// wanting replaces an error of package strconv, which does not name the valid values.
func wanting(what string, err error) error {
	if err != nil {
		return fmt.Errorf("want %s", what)
	}
	return nil
}

func list[E any](name string, at *[]E, text func(E) string, parse func(string) (E, error)) setting {
	return value(name, at, func(all []E) string { return listText(all, text) },
		func(given string) ([]E, error) { return parseList(given, parse) })
}

func nodeList(name string, at *[]topology.NodeID) setting { return list(name, at, nodeText, parseNode) }

func omitEmpty(s setting) setting {
	s.omitEmpty = true
	return s
}

// isLeftOut reports whether a plan file omits the setting.
func (s setting) isLeftOut() bool {
	return s.omitEmpty && slices.Contains([]string{"", "0", "0s", "false", nothing}, s.text())
}

// nothing is the text of an empty list.
const nothing = "-"

func nodeText(id topology.NodeID) string { return fmt.Sprintf("n%d", id) }

func listText[E any](list []E, text func(E) string) string {
	if len(list) == 0 {
		return nothing
	}
	return strings.Join(lists.Map(list, text), ",")
}

func parseNode(text string) (topology.NodeID, error) {
	number, ok := strings.CutPrefix(text, "n")
	id, err := strconv.ParseUint(number, 10, 16)
	if !ok || err != nil || id == 0 {
		return 0, fmt.Errorf("want a node, n1 or higher")
	}
	return topology.NodeID(id), nil
}

func parseQueue(text string) (string, error) {
	if !wire.IsQueueName(text) {
		return "", fmt.Errorf("want a comma-separated list of queue names")
	}
	return text, nil
}

func parseList[E any](text string, parse func(string) (E, error)) ([]E, error) {
	if text == nothing {
		return nil, nil
	}
	var list []E
	for part := range strings.SplitSeq(text, ",") {
		e, err := parse(part)
		if err != nil {
			return nil, err
		}
		list = append(list, e)
	}
	return list, nil
}

// parseSettings parses name-value pairs, in any order, into the settings.
func parseSettings(all []setting, words []string) error {
	nameOf := func(s setting) string { return s.name }
	given := map[string]bool{}
	for i := 0; i < len(words); i += 2 {
		var err error
		switch at := slices.IndexFunc(all, func(s setting) bool { return s.name == words[i] }); {
		case at < 0:
			err = unknownWord("setting", words[i], all, nameOf)
		case given[words[i]]:
			err = fmt.Errorf("%s is given twice", words[i])
		case i+1 == len(words):
			err = fmt.Errorf("%s has no value", words[i])
		default:
			err = all[at].parse(words[i+1])
		}
		given[words[i]] = true
		if err != nil {
			return lineError{err, settingAt(i)}
		}
	}

	if missing := lists.Filter(all, func(s setting) bool { return !given[s.name] && !s.omitEmpty }); len(missing) > 0 {
		return fmt.Errorf("missing settings: %s", strings.Join(lists.Map(missing, nameOf), ", "))
	}
	return nil
}
