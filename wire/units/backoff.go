package units

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// MaxBackoff is the longest delay of a [Backoff], which is the longest visibility timeout.
const MaxBackoff = 12 * time.Hour

// Backoff is a queue's retry schedule. After its nth failed delivery, a message waits for Initial × Factor^(n−1), at most Max, less a share
// of up to Jitter. The zero value is a queue without backoff.
//
// Replicas parse it when they apply the log, so its syntax and defaults are part of the data format.
type Backoff struct {
	Initial, Max   time.Duration // whole milliseconds
	Factor, Jitter int           // in hundredths
}

// defaultBackoff has the values that a tag may omit. The maximum is at least the initial delay.
var defaultBackoff = Backoff{Max: 15 * time.Minute, Factor: 200, Jitter: 20}

var spacedEquals = regexp.MustCompile(`\s*=\s*`)

// ParseBackoff parses a schedule, such as "10s" or "initial=10s factor=3 max=1h jitter=0.2". Tags cannot contain
// commas or percent signs. "", "0" and "off" mean no backoff.
func ParseBackoff(text string) (Backoff, error) {
	words := strings.Fields(spacedEquals.ReplaceAllString(strings.ToLower(text), "="))
	isOff := len(words) == 1 && (words[0] == "off" || words[0] == "0" || words[0] == "0s")
	if len(words) == 0 || isOff {
		return Backoff{}, nil
	}
	if strings.Contains(text, ",") {
		return Backoff{}, errors.New("a tag cannot contain commas: separate the values with spaces")
	}

	b := defaultBackoff
	given := map[string]bool{}
	for i, word := range words {
		name, value, isNamed := strings.Cut(word, "=")
		switch {
		case !isNamed && i > 0:
			return Backoff{}, fmt.Errorf("%q is not NAME=VALUE", word)
		case !isNamed && !strings.ContainsAny(word, "0123456789"):
			return Backoff{}, fmt.Errorf("%q is neither a duration nor off", word)
		case !isNamed:
			name, value = "initial", word
		case given[name]:
			return Backoff{}, fmt.Errorf("%s is given twice", name)
		}

		if err := b.set(name, value); err != nil {
			return Backoff{}, err
		}
		given[name] = true
	}

	switch {
	case !given["initial"]:
		return Backoff{}, errors.New("the initial delay is missing")
	case !given["max"]:
		b.Max = max(b.Max, b.Initial)
	case b.Max < b.Initial:
		return Backoff{}, errors.New("max is shorter than the initial delay")
	}

	return b, nil
}

// backoffDuration matches a duration of a schedule, with what precedes it. A word that is followed by = is not a unit, but the next name.
var backoffDuration = regexp.MustCompile(`(?i)(^|initial=|max=)((?:[^= ]+(?: |$))+)`)

// CanonicalBackoff extends [ParseBackoff] to the durations of [ParseStoredDuration], as in "5min max=2 hours".
func CanonicalBackoff(text string) (string, error) {
	if b, err := ParseBackoff(text); err == nil {
		return b.String(), nil
	}

	b, err := ParseBackoff(backoffDuration.ReplaceAllStringFunc(withPlainSpacing(text), func(match string) string {
		start := strings.Index(match, "=") + 1
		d, err := ParseStoredDuration(match[start:])
		if err != nil {
			return match
		}
		return match[:start] + FormatDuration(d) + " "
	}))
	return b.String(), err
}

// CheckBackoff requires the durations of a schedule to follow [ParseDuration]. [ParseBackoff] alone reads 1h30 as 1h0m30s.
func CheckBackoff(text string) error {
	for _, m := range backoffDuration.FindAllStringSubmatch(withPlainSpacing(text), -1) {
		if _, err := ParseDuration(m[2]); err != nil {
			return err
		}
	}
	return nil
}

func withPlainSpacing(schedule string) string {
	return spacedEquals.ReplaceAllString(strings.Join(strings.Fields(schedule), " "), "=")
}

func (b *Backoff) set(name, value string) (err error) {
	switch name {
	case "initial":
		b.Initial, err = backoffDelay(value)
	case "max":
		b.Max, err = backoffDelay(value)
	case "factor":
		b.Factor, err = hundredths(value, 1, 100)
	case "jitter":
		b.Jitter, err = hundredths(value, 0, 1)
	default:
		return fmt.Errorf("%q is not initial, factor, max or jitter", name)
	}

	if err != nil {
		return fmt.Errorf("%s %w", name, err)
	}
	return nil
}

// backoffDelay parses a duration. A number without a unit is in seconds, as everywhere in SQS.
func backoffDelay(text string) (time.Duration, error) {
	d, ok := ParseOriginalDuration(text)
	if !ok {
		d, ok = ParseOriginalDuration(text + "s")
	}
	if !ok || d > MaxBackoff {
		return 0, errors.New("must be a duration from 1ms to 12h, such as 30s or 5m")
	}
	return d, nil
}

var decimal = regexp.MustCompile(`^([0-9]+|[0-9]*\.[0-9]{1,2}0*)$`)

func hundredths(text string, least, most float64) (int, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !decimal.MatchString(text) || n < least || n > most {
		return 0, fmt.Errorf("must be a number from %v to %v, with at most two decimals", least, most)
	}
	return int(math.Round(n * 100)), nil
}

// String returns the canonical form, which names all values. It is empty for the zero value.
func (b Backoff) String() string {
	if b == (Backoff{}) {
		return ""
	}
	return fmt.Sprintf("initial=%s factor=%v max=%s jitter=%v",
		formatDuration(b.Initial), float64(b.Factor)/100, formatDuration(b.Max), float64(b.Jitter)/100)
}
