package value

import (
	"errors"
	"math/big"
	"regexp"
	"strings"
	"time"
	"unicode"

	"sqsd/wire"
)

var (
	days   = regexp.MustCompile(`([0-9.]+) ?d(ays?)?`)
	spaced = regexp.MustCompile(`^([0-9.]+ ?[a-zµ]+ ?)+$`)
)

// Duration reads 90s, 1h30m, 10 s, 7d, 5min or 2 weeks. Unlike [wire.ParseDuration], it requires a unit.
func Duration(text string) (time.Duration, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}

	hours := days.ReplaceAllStringFunc(text, func(all string) string {
		number := days.FindStringSubmatch(all)[1]
		n, ok := new(big.Rat).SetString(number) // with a float64, 0.3d would be a nanosecond short
		if !ok {
			return all
		}
		return n.Mul(n, big.NewRat(24, 1)).FloatString(len(number)) + "h"
	})
	if spaced.MatchString(hours) {
		hours = strings.ReplaceAll(hours, " ", "")
	}

	d, err := time.ParseDuration(hours)
	if err != nil && strings.ContainsFunc(text, unicode.IsLetter) {
		d, err = wire.ParseDuration(text)
	}
	if err != nil {
		return 0, errors.New("must be a duration with a unit, such as 90s, 10m, 1h30m or 7d")
	}
	return d, nil
}

// Size parses a number of bytes; see [wire.ParseSize]. It also accepts Kubernetes' units, as in 512Mi.
func Size(text string) (int64, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	if strings.HasSuffix(strings.ToLower(text), "i") {
		text += "B"
	}
	return wire.ParseSize(text)
}
