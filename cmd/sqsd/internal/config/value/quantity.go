package value

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	days   = regexp.MustCompile(`([0-9]+(?:\.[0-9]+)?) ?d(ays?)?`)
	spaced = regexp.MustCompile(`^([0-9.]+ ?[a-zµ]+ ?)+$`)
)

// Duration reads 90s, 1h30m, 10 s or 7d.
func Duration(text string) (time.Duration, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	hours := days.ReplaceAllStringFunc(text, func(all string) string {
		n, _ := strconv.ParseFloat(days.FindStringSubmatch(all)[1], 64)
		return strconv.FormatFloat(24*n, 'f', -1, 64) + "h"
	})
	if spaced.MatchString(hours) {
		hours = strings.ReplaceAll(hours, " ", "")
	}
	d, err := time.ParseDuration(hours)
	if err != nil {
		return 0, errors.New("must be a duration with a unit, such as 90s, 10m, 1h30m or 7d")
	}
	return d, nil
}

var quantity = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?([A-Za-z]+)$`)

var sizes = map[string]int64{"b": 1, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}

// Size parses a number of bytes, such as 262144 or 256 KiB. It rejects KB, which can mean 1000 or 1024 bytes.
func Size(text string) (int64, error) {
	text, err := Clean(text)
	if err != nil {
		return 0, err
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return n, nil
	}
	m := quantity.FindStringSubmatch(text)
	if m == nil {
		return 0, errors.New("must be a number of bytes, such as 262144 or 256KiB")
	}
	unit := strings.ToLower(m[2])
	n, _ := strconv.ParseFloat(m[1], 64)
	if bytes := n * float64(sizes[unit]); bytes > 0 && bytes < math.MaxInt64 && bytes == math.Trunc(bytes) {
		return int64(bytes), nil
	}
	if len(unit) <= 2 && strings.Contains("kmg", unit[:1]) {
		return 0, fmt.Errorf("has an ambiguous unit (1000 or 1024): write %s%siB, or the number of bytes", m[1], strings.ToUpper(unit[:1]))
	}
	return 0, errors.New("must be a number of bytes, such as 262144 or 256KiB")
}
