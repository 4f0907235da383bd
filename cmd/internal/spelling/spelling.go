// Package spelling recognizes misspelt names and suggests corrections. It ignores case.
package spelling

import (
	"strings"

	"github.com/agnivade/levenshtein"
)

const maxEdits = 2

// DidYouMean returns a parenthesized suggestion of the names that resemble wrong, each preceded by prefix, or "" if none does. Such a name
// starts with wrong or is at most two edits away.
func DidYouMean(prefix, wrong string, names []string) string {
	var near []string
	for _, name := range names {
		if strings.HasPrefix(strings.ToLower(name), strings.ToLower(wrong)) || edits(name, wrong) <= maxEdits {
			near = append(near, prefix+name)
		}
	}

	if len(near) == 0 {
		return ""
	}
	return " (did you mean " + strings.Join(near, " or ") + "?)"
}

// Meant returns the name of which word is a misspelling, or "". Callers reject such a word, so it is stricter than [DidYouMean]: it allows
// one edit for every three letters of a name, which keeps "host" from counting as "test".
func Meant(word string, names []string) (nearest string) {
	fewest := maxEdits + 1
	for _, name := range names {
		if n := edits(name, word); n < fewest && n <= len(name)/3 {
			nearest = name
			fewest = n
		}
	}
	return nearest
}

func edits(a, b string) int {
	return levenshtein.ComputeDistance(strings.ToLower(a), strings.ToLower(b))
}
