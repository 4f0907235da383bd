package iam

import "strings"

// like says whether a text is as a pattern says, in which * stands for any characters and ? for any one.
//
// The shortest text is tried for each * first. Where the rest does not fit, the latest * takes one byte more; an earlier one need
// not, because what follows it fits as early as it can.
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

// matchARNPrefix compares the first parts of an ARN with a pattern, and returns what the pattern says of the next one. A * at the end of
// the pattern stands for all parts that follow ("IAM JSON policy elements: Resource").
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
