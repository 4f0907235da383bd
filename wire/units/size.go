package units

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// ParseSize parses a number of bytes as people type it, such as 4096, 500MB, "1.5 GB" or 1Gi. The prefixes k, M, G and T are powers of
// 1000, and Ki, Mi, Gi and Ti of 1024. Case does not matter.
func ParseSize(text string) (int64, error) {
	if err := CheckDecimalPoint(text); err != nil {
		return 0, err
	}
	return ParseStoredSize(text)
}

var sizePattern = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) ?([A-Za-z]+)$`)

var sizeUnits = map[string]int64{"b": 1, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30}

// ParseOriginalSize parses a size limit that takes effect without an attribute, such as 262144 or 256 KiB. Its syntax is part of the data
// format.
func ParseOriginalSize(text string) (int64, error) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return n, nil
	}

	m := sizePattern.FindStringSubmatch(text)
	if m == nil {
		return 0, errors.New("must be a number of bytes, such as 262144 or 256KiB")
	}

	unit := strings.ToLower(m[2])
	n, _ := strconv.ParseFloat(m[1], 64)
	if bytes := n * float64(sizeUnits[unit]); bytes > 0 && bytes < math.MaxInt64 && bytes == math.Trunc(bytes) {
		return int64(bytes), nil
	}

	if len(unit) <= 2 && strings.Contains("kmg", unit[:1]) {
		return 0, fmt.Errorf("has an ambiguous unit (1000 or 1024): write %s%siB, or the number of bytes", m[1], strings.ToUpper(unit[:1]))
	}
	return 0, errors.New("must be a number of bytes, such as 262144 or 256KiB")
}

// typedSize has at most two decimals, because 1.000 may have a thousands separator.
var typedSize = regexp.MustCompile(`^([0-9]{0,20}\.[0-9]{1,2}|[0-9]{1,20}) ?([kmgt]i?)?(?:b|bytes?)?$`)

var sizePrefixes = map[string]int64{
	"": 1, "k": 1e3, "m": 1e6, "g": 1e9, "t": 1e12, "ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
}

// ParseStoredSize is [ParseSize] without its check for ambiguity. Replicas parse size limits with it when they apply the log, so its syntax
// is part of the data format.
func ParseStoredSize(text string) (int64, error) {
	text = strings.Join(strings.Fields(strings.ToLower(text)), " ")
	if bytes, err := ParseOriginalSize(text); err == nil {
		return bytes, nil
	}

	m := typedSize.FindStringSubmatch(text)
	if m == nil {
		return 0, errors.New("a size is a number without separators and with at most two decimals, and a unit such as MB or GiB")
	}

	n, _ := new(big.Rat).SetString(m[1])
	n.Mul(n, big.NewRat(sizePrefixes[m[2]], 1))
	bytes := new(big.Int).Quo(n.Num(), n.Denom())
	if !bytes.IsInt64() || bytes.Sign() == 0 {
		return 0, errors.New("a size with a unit must be at least 1 byte and below 8 EiB")
	}
	return bytes.Int64(), nil
}
