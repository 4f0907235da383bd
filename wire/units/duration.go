package units

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	bareNumber   = regexp.MustCompile(`^[0-9.]+$`)
	durationTerm = regexp.MustCompile(`^([0-9]{0,12}\.[0-9]{1,9}|[0-9]{1,12}) ?([A-Za-z]+)(?: and | )?`)
	longUnits    = map[string]time.Duration{"w": week, "wk": week, "week": week, "y": year, "yr": year, "year": year}
)

const (
	day  = 24 * time.Hour
	week = 7 * day
	year = 365 * day
)

// ParseDuration parses a duration as people type it, such as "90s", "5min", "1h30m", "2 hours", "1.5 days" or "1w". A number without a unit
// is in seconds, as everywhere in SQS, and a year has 365 days. The result is a whole number of milliseconds, and may be 0.
func ParseDuration(text string) (time.Duration, error) {
	d, err := ParseStoredDuration(text)
	if err != nil {
		return 0, err
	}
	if strings.TrimSpace(text) == FormatDuration(d) { // sqsd itself prints 1.234s
		return d, nil
	}
	if err := CheckDecimalPoint(text); err != nil {
		return 0, err
	}
	return d, nil
}

var likeThousands = regexp.MustCompile(`^\s*(\+?0*[1-9][0-9]*\.[0-9]{3})(?:[^0-9]|$)`)

// CheckDecimalPoint rejects a quantity that begins with a number such as 1.500, which is 1500 in many countries.
func CheckDecimalPoint(text string) error {
	if m := likeThousands.FindStringSubmatch(text); m != nil {
		return fmt.Errorf("%s is ambiguous: omit the thousands separator, or give at most two decimals", m[1])
	}
	return nil
}

// ParseStoredDuration is [ParseDuration] without its check for ambiguity. Replicas parse settings with it when they apply the log, so its
// syntax is part of the data format.
func ParseStoredDuration(text string) (time.Duration, error) {
	rest := strings.Join(strings.Fields(text), " ")
	if bareNumber.MatchString(rest) {
		rest += "s"
	}

	var sum big.Rat // exact, so that every platform computes the same result
	previous := time.Duration(math.MaxInt64)
	for more := true; more; more = rest != "" {
		m := durationTerm.FindStringSubmatch(rest)
		if bareNumber.MatchString(rest) {
			return 0, errors.New("each number of a duration needs its unit, as in 1h30m")
		}
		if m == nil {
			return 0, errors.New("a duration is a number and a unit, such as 90s, 5min, 2h or 30d")
		}

		unit, err := durationUnit(m[2])
		if err != nil {
			return 0, err
		}
		if unit >= previous { // a list such as "1s 5s 30s" is not a sum
			return 0, errors.New("the units of a duration must decrease, as in 1h30m")
		}

		n, _ := new(big.Rat).SetString(m[1])
		sum.Add(&sum, n.Mul(n, big.NewRat(unit.Milliseconds(), 1)))
		rest = rest[len(m[0]):]
		previous = unit
	}

	if !sum.IsInt() || sum.Cmp(big.NewRat((100*year).Milliseconds(), 1)) > 0 {
		return 0, errors.New("a duration must be a whole number of milliseconds, and at most 100 years")
	}
	return time.Duration(sum.Num().Int64()) * time.Millisecond, nil
}

func durationUnit(name string) (time.Duration, error) {
	lower := strings.ToLower(name)
	singular := strings.TrimSuffix(lower, "s")
	switch unit := cmp.Or(rateUnits[lower], rateUnits[singular], longUnits[singular]); {
	case name == "M":
		return 0, errors.New("the unit M is ambiguous: write min for minutes, or 30d for a month")
	case singular == "mo" || singular == "month":
		return 0, errors.New("months differ in length: write a number of days, such as 30d")
	case unit == 0:
		return 0, fmt.Errorf("%q is not a second, minute, hour, day, week or year", name)
	default:
		return unit, nil
	}
}

// FormatDuration returns the canonical form of a result of [ParseDuration], such as "30d", "1d12h" or "1m30s".
func FormatDuration(d time.Duration) string {
	switch {
	case d < day:
		return formatDuration(d)
	case d%day == 0:
		return fmt.Sprintf("%dd", d/day)
	}
	return fmt.Sprintf("%dd%s", d/day, formatDuration(d%day))
}

var leadingDays = regexp.MustCompile(`^([0-9]{1,4})d(.*)$`)

// ParseOriginalDuration parses a positive duration in a stored backoff or pause: Go's syntax, preceded by an optional number of days.
func ParseOriginalDuration(text string) (time.Duration, bool) {
	days := 0
	if m := leadingDays.FindStringSubmatch(text); m != nil {
		days, _ = strconv.Atoi(m[1])
		text = cmp.Or(m[2], "0")
	}

	rest, err := time.ParseDuration(text)
	d := (time.Duration(days)*24*time.Hour + rest).Round(time.Millisecond)
	return d, err == nil && rest >= 0 && d > 0
}

// formatDuration omits the trailing zero units of [time.Duration.String].
func formatDuration(d time.Duration) string {
	text := strings.Replace(d.String(), "m0s", "m", 1)
	if hours, ok := strings.CutSuffix(text, "h0m"); ok {
		return hours + "h"
	}
	return text
}
