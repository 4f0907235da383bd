package iam

import "strings"

// like reports whether a text matches a glob pattern, in which * matches any sequence of bytes and ? matches one.
//
// Each * first matches nothing. On a mismatch, the latest * takes one more byte. No earlier * needs to backtrack, because the part
// of the pattern after it has already matched at the earliest possible position.
func like(pattern, text string) bool {
	p, t := 0, 0
	star, taken := -1, 0 // index of the latest * in pattern, and the end of the text that it matches
	for t < len(text) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, taken = p, t
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == text[t]):
			p, t = p+1, t+1
		case star >= 0:
			taken++
			p, t = star+1, taken
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// likeARN compares an ARN with a pattern part by part, so that a * stays within its part ("Amazon Resource Name (ARN) condition
// operators").
func likeARN(pattern, arn string) bool {
	last := 0 // where the sixth part begins, which may have colons
	for range 5 {
		colon := strings.IndexByte(arn[last:], ':')
		if colon < 0 {
			return false
		}
		last += colon + 1
	}

	rest, ok := matchARNPrefix(pattern, arn[:last-1])
	return ok && like(rest, arn[last:])
}

// matchARNPrefix matches the first parts of an ARN against a pattern, and returns the rest of the pattern. A * at the end of
// the pattern matches all parts that follow ("IAM JSON policy elements: Resource").
func matchARNPrefix(pattern, parts string) (rest string, ok bool) {
	for more := true; more; {
		var part, p string
		var goesOn bool
		part, parts, more = strings.Cut(parts, ":")
		p, pattern, goesOn = strings.Cut(pattern, ":")
		if !like(p, part) {
			return "", false
		}
		if !goesOn {
			return "*", strings.HasSuffix(p, "*")
		}
	}
	return pattern, true
}
