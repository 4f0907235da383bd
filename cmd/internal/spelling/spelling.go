// Package spelling suggests corrections for misspelt names. It has no dependencies, because every user of sqsdtest compiles it.
package spelling

import "strings"

const maxEdits = 2

// DidYouMean returns a parenthesized suggestion of the names that resemble wrong, each preceded by prefix, or "" if none does. Ignoring
// case, such a name starts with wrong or is at most two edits away.
func DidYouMean(prefix, wrong string, names []string) string {
	var near []string
	wrong = strings.ToLower(wrong)
	for _, name := range names {
		if lower := strings.ToLower(name); strings.HasPrefix(lower, wrong) || within(maxEdits, lower, wrong) {
			near = append(near, prefix+name)
		}
	}

	if len(near) == 0 {
		return ""
	}
	return " (did you mean " + strings.Join(near, " or ") + "?)"
}

// within reports whether the Levenshtein distance of a and b is at most edits.
func within(edits int, a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) <= edits
	}
	return edits > 0 && (within(edits-1, a[1:], b) || within(edits-1, a, b[1:]) || within(edits-1, a[1:], b[1:]))
}
