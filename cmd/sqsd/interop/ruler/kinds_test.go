//go:build interop

package ruler

import (
	"regexp"
	"slices"
	"strings"

	"sqsd/wire/filter"
)

const (
	sqsdAccepts, rulerAccepts = "only sqsd accepts", "only event-ruler accepts"
	sqsdMatches, rulerMatches = "only sqsd matches", "only event-ruler matches"
	oneMatches                = "matches" // either of the two
)

func differenceOf(ours, theirs string) string {
	switch {
	case ours == theirs:
		return ""
	case theirs == invalid:
		return sqsdAccepts
	case ours == invalid:
		return rulerAccepts
	case ours == match:
		return sqsdMatches
	}
	return rulerMatches
}

const inexact = `(12345678901234567\d\d|1e999)` // not a float64

// kinds lists the known differences; docs/reference/filters.md states those that ordinary messages can meet. Each tests a minimal pair.
var kinds = []struct {
	name, difference string
	test             func(pair) bool
}{
	{"SNS's limits", rulerAccepts, failsWith(`more than 5 keys|150 combinations|at most 3 asterisks`)},
	{"undocumented operator", rulerAccepts, like(`"exactly"`)},
	{"empty negated operand", rulerAccepts, like(`"anything-but":\{"[a-z-]+":(""|\[\])`)},
	{"number beyond float64", rulerAccepts, like(`\[1e999\]`)},
	{"number beyond float64", sqsdAccepts, like(`"(numeric|anything-but)":[^}]*` + inexact)},
	{"operator's name as a key", sqsdAccepts, like(`"\$or":(\["a"\]|.*":\{"(anything-but|numeric)")`)},
	{"lenient wildcard", sqsdAccepts, like(`"wildcard":"[^"]*(\*\*|\\\\[a"])`)},

	{"empty message", rulerMatches, like(`"exists":false.* \{\}$`)},
	{"sixth decimal", oneMatches, oneKey(`(1e-7|1\.000001).* .*:\d|[:,[]\d.* .*(1e-7|1\.000001)`)},
	{"number beyond float64", sqsdMatches, oneKey(`"numeric".* .*` + inexact)},
	{"Unicode case", oneMatches, oneKey(`ignore-case":"(a?(😀|\\ud83d)|(ß|σ|ς|Σ|k|\\u212a)".* .*"(SS|σ|ς|Σ|k|\\u212a)")`)},
	{"quote at the end of a prefix", oneMatches, oneKey(`"prefix":"a\\"".* .*:"a"`)},
	{"IPv4 in another notation", oneMatches, oneKey(`"(10\.0\.0\.01|::ffff:a00:1)"`)},
	{"0.0.0.0/0 beyond IPv4", rulerMatches, oneKey(`"0.0.0.0/0".* .*":(\d|"[^"]*::)`)},
	{"repeated key in a message", oneMatches, func(p pair) bool { return repeatsKey(p.message) }},
	{"dotted key beside an array", sqsdMatches, func(p pair) bool { return hasDottedKeyBesideArray(p.message) }},
	{"repeated path in a policy", rulerMatches, func(p pair) bool { return hasDuplicate(paths(p.policy, "")) }},
}

func classify(p pair, difference string, ruler func(pair) string) string {
	for _, k := range kinds {
		if strings.HasSuffix(difference, k.difference) && k.test(p) {
			return k.name
		}
	}
	matchesAlone := func(policy value) bool { return ruler(pair{policy, p.message, p.onBody}) == match }
	if strings.HasSuffix(difference, oneMatches) && slices.ContainsFunc(split(p.policy), matchesAlone) == (difference == sqsdMatches) {
		return "event-ruler contradicts itself"
	}
	return ""
}

// split returns the policies without alternatives whose union is the given one.
func split(policy value) []value {
	all := []value{object()}
	for _, v := range policy.children {
		var options []value
		if v.text == "{}" {
			for _, nested := range split(v) {
				options = append(options, object(nested.as(v.key)))
			}
		}
		for _, member := range v.children {
			if v.key == "$or" {
				options = append(options, split(member)...)
			} else if v.text == "[]" {
				options = append(options, object(array(member).as(v.key)))
			}
		}
		var product []value
		for _, p := range all {
			for _, option := range options {
				product = append(product, object(slices.Concat(p.children, option.children)...))
			}
		}
		all = product
	}
	return all
}

// like matches the policy, a space and the message.
func like(expression string) func(pair) bool {
	re := regexp.MustCompile(expression)
	return func(p pair) bool { return re.MatchString(p.String()) }
}

// oneKey is like [like], for a policy that tests the value of one key. Others may be absent, since that depends on the key's element.
func oneKey(expression string) func(pair) bool {
	test := like(expression)
	return func(p pair) bool {
		return len(paths(p.policy, ""))-strings.Count(p.String(), `[{"exists":false}]`) == 1 && test(p)
	}
}

func failsWith(expression string) func(pair) bool {
	re := regexp.MustCompile(expression)
	return func(p pair) bool {
		_, err := filter.Parse(p.policy.String())
		return err != nil && re.MatchString(err.Error())
	}
}

func paths(policy value, prefix string) (all []string) {
	for _, v := range policy.children {
		switch {
		case v.key == "$or" || v.key == "":
			all = append(all, paths(v, prefix)...)
		case v.text == "{}":
			all = append(all, paths(v, prefix+v.key+".")...)
		default:
			all = append(all, prefix+v.key)
		}
	}
	return all
}

func hasDottedKeyBesideArray(v value) bool {
	return slices.ContainsFunc(v.children, func(a value) bool {
		extends := func(b value) bool { return strings.HasPrefix(b.key, a.key+".") }
		return (strings.Contains(a.String(), "},{") && slices.ContainsFunc(v.children, extends)) || hasDottedKeyBesideArray(a)
	})
}

func repeatsKey(v value) bool {
	var keys []string
	for _, child := range v.children {
		keys = append(keys, child.key)
	}
	return (v.text == "{}" && hasDuplicate(keys)) || slices.ContainsFunc(v.children, repeatsKey)
}

func hasDuplicate(texts []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(texts)))) < len(texts)
}
