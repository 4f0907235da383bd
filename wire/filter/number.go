package filter

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

const (
	// Numbers are compared to five decimals, as on AWS.
	decimals = 5
	scale    = 1e5
	// maxScaled bounds the numbers for which a float64 has that precision: ±10^10. AWS supports ±10^9.
	maxScaled = 1e15
)

// decimal is a number rounded to five decimals. Invariant: equal numbers have equal fields, so a decimal can be a map key.
type decimal struct {
	// scaled is the number times scale, or an infinity with its sign if that exceeds maxScaled.
	scaled float64
	// If scaled is infinite, the magnitude is 0.digits × 10^exponent, and digits has no leading or trailing zero. The exponent is never
	// expanded, so 1e999999999 costs no more than its text.
	exponent int64
	digits   string
}

func (a decimal) compare(b decimal) int {
	if a.scaled != b.scaled {
		return cmp.Compare(a.scaled, b.scaled)
	}
	if a.scaled < 0 {
		a, b = b, a
	}
	return cmp.Or(cmp.Compare(a.exponent, b.exponent), strings.Compare(a.digits, b.digits))
}

// number is a leaf that is too large for the precision of a float64, or the operand of a comparison.
type number struct {
	decimal
	nearest float64
}

// Number converts a valid decimal number into a value for [Policy.Matches]. That is a float64 within ±10^10, and otherwise an opaque value
// that keeps the digits, so that 64-bit IDs stay distinct.
func Number(text string) any {
	nearest, _ := strconv.ParseFloat(text, 64) // infinite if it is out of range
	if _, fits := scaled(nearest); fits {
		return nearest
	}
	return parseLarge(text, nearest)
}

func scaled(f float64) (units float64, fits bool) {
	units = math.Round(f * scale)
	return units, math.Abs(units) <= maxScaled
}

// asNumber converts a numeric leaf, and reports false for any other value.
func asNumber(leaf any) (number, bool) {
	f, isFloat := leaf.(float64)
	if !isFloat {
		n, ok := leaf.(number)
		return n, ok
	}

	if units, fits := scaled(f); fits {
		return number{decimal{scaled: units}, f}, true
	}
	return parseLarge(strconv.FormatFloat(f, 'e', -1, 64), f), true
}

func parseLarge(text string, nearest float64) number {
	mantissa, power, _ := strings.Cut(strings.ToLower(strings.TrimLeft(text, "+-")), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	exponent, _ := strconv.ParseInt(power, 10, 32) // 0 if absent; saturates far beyond any number that a policy can have
	exponent += int64(len(digits) - len(fraction))

	// Round half up to five decimals.
	if keep := max(0, exponent+decimals); keep < int64(len(digits)) {
		switch head := strings.TrimRight(digits[:keep], "9"); {
		case digits[keep] < '5':
			digits = digits[:keep]
		case head == "":
			digits, exponent = "1", exponent+1
		default:
			digits = head[:len(head)-1] + string(head[len(head)-1]+1)
		}
	}

	return number{decimal{math.Copysign(math.Inf(1), nearest), exponent, strings.TrimRight(digits, "0")}, nearest}
}
