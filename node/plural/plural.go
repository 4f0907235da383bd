// Package plural makes the nouns and verbs of a message agree with a number.
package plural

import (
	"fmt"
	"strings"
)

type integer interface {
	~int | ~int32 | ~int64 | ~uint32 | ~uint64
}

// Count returns a number with a regular noun, which is given in the singular: "1 message", "2 copies".
func Count[N integer](n N, noun string) string {
	many := noun + "s"
	if stem, found := strings.CutSuffix(noun, "y"); found && strings.TrimRight(stem, "aeou") == stem {
		many = stem + "ies"
	}
	return fmt.Sprintf("%d %s", n, Pick(n, noun, many))
}

// Pick returns one if n is 1, and otherwise many.
func Pick[N integer](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
