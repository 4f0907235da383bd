package units

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	maxLimit      = 1_000_000_000
	maxRatePeriod = 31 * day
)

// Rate is a token bucket that holds up to Burst messages, and gains Count of them per Period. The zero value is no limit.
type Rate struct {
	Count, Burst int
	Period       time.Duration // whole milliseconds
}

var (
	rateSyntax = regexp.MustCompile(`^([0-9]*)(?:\.([0-9]{1,3}))?(?: ?(?:messages?|msgs?|requests?|reqs?))?` +
		`(?: ?/ ?| (?:per|every|an?) )([0-9]{0,10}) ?([a-z]+)(?: burst ?[= ] ?([0-9]+))?$`)
	rateUnits = map[string]time.Duration{
		"ms": time.Millisecond, "millisecond": time.Millisecond,
		"s": time.Second, "sec": time.Second, "second": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour,
		"d": day, "day": day,
	}
	// errZeroLimit rejects a value that could mean both "no limit" and "no deliveries".
	errZeroLimit = errors.New("0 is ambiguous: use off to remove the limit, or pause the queue to stop its deliveries")
)

// ParseRate parses a rate such as "14/s", "0.5/s", "600 per minute" or "100/10s burst=5". The burst defaults to one second of the rate,
// rounded up. "" and "off" mean no limit.
func ParseRate(text string) (r Rate, err error) {
	text = strings.Join(strings.Fields(strings.ToLower(text)), " ")
	m := rateSyntax.FindStringSubmatch(text)
	switch {
	case text == "" || text == "off":
		return Rate{}, nil
	case text == "0":
		return Rate{}, errZeroLimit
	case m == nil:
		return Rate{}, errors.New(`a rate is a number without separators and with at most three decimals, and one unit of time, ` +
			`as in "100/10s burst=2"`)
	case len(m[2]) == 3 && strings.Trim(m[1], "0") != "":
		return Rate{}, fmt.Errorf("%s.%s is ambiguous: omit the thousands separator, or give at most two decimals", m[1], m[2])
	}

	decimals := strings.TrimRight(m[2], "0")
	if r.Count, err = parseLimit(m[1] + decimals); err != nil {
		return Rate{}, err
	}
	if r.Period, err = parsePeriod(cmp.Or(m[3], "1")+strings.Repeat("0", len(decimals)), m[4]); err != nil { // 0.5/s is 5/10s
		return Rate{}, err
	}
	if time.Duration(r.Count)*time.Microsecond > r.Period {
		return Rate{}, errors.New("the rate must be at most 1000000/s")
	}

	if r.Burst, err = parseLimit(cmp.Or(m[5], strconv.Itoa(r.defaultBurst()))); err != nil {
		return Rate{}, fmt.Errorf("the burst must be from 1 to %d", maxLimit)
	}
	return r, nil
}

func parsePeriod(number, unitName string) (time.Duration, error) {
	unit := cmp.Or(rateUnits[unitName], rateUnits[strings.TrimSuffix(unitName, "s")])
	if unit == 0 {
		return 0, fmt.Errorf("%q is not a second, minute, hour or day", unitName)
	}

	n, _ := strconv.ParseInt(number, 10, 64)
	if n == 0 || n > int64(maxRatePeriod/unit) {
		return 0, errors.New("the period must be from 1ms to 31 days, for a whole number of messages")
	}
	return time.Duration(n) * unit, nil
}

func (r Rate) defaultBurst() int {
	return int((time.Duration(r.Count)*time.Second + r.Period - 1) / r.Period)
}

// PerSecond returns the sustained rate, or 0 if there is no limit.
func (r Rate) PerSecond() float64 {
	if r.Count == 0 {
		return 0
	}
	return float64(r.Count) / r.Period.Seconds()
}

// String returns the canonical form, which names the burst. It is empty for the zero value.
func (r Rate) String() string {
	if r.Count == 0 {
		return ""
	}

	var period string
	for _, name := range []string{"ms", "s", "min", "h", "d"} { // the largest unit that fits
		if unit := rateUnits[name]; r.Period == unit {
			period = name
		} else if r.Period%unit == 0 {
			period = fmt.Sprintf("%d%s", r.Period/unit, name)
		}
	}
	return fmt.Sprintf("%d/%s burst=%d", r.Count, period, r.Burst)
}

// ParseMaxInFlight parses a number of messages. It returns 0 for "" and "off", which mean no limit.
func ParseMaxInFlight(text string) (int, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == "" || text == "off" {
		return 0, nil
	}
	return parseLimit(text)
}

func parseLimit(text string) (int, error) {
	switch n, err := strconv.Atoi(text); {
	case err != nil || n < 0 || n > maxLimit:
		return 0, fmt.Errorf("the number of messages must be from 1 to %d, without separators", maxLimit)
	case n == 0:
		return 0, errZeroLimit
	default:
		return n, nil
	}
}
