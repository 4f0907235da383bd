// Package filter parses and evaluates the filter policies of SNS subscriptions.
//
// A policy is a JSON object. Every key must match, and a key matches if any member of its list does. A nested object addresses a nested
// value, and "$or" lists alternative policies. docs/reference/filters.md describes the operators, and the differences from AWS's
// event-ruler library, which "make ruler" verifies.
//
// An [Input] evaluates many policies against one message. It traverses the message once, and indexes the values that many operators test.
package filter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// The limits of a policy, as on AWS.
const (
	MaxBytes        = 256 << 10
	maxKeys         = 5
	maxCombinations = 150
	maxWildcards    = 3   // asterisks in a pattern
	maxPoints       = 100 // wildcard complexity
)

var errTooComplex = fmt.Errorf("the filter policy is too complex: it can have at most %d combinations", maxCombinations)

// Policy is a parsed filter policy. It is safe for concurrent use.
type Policy struct {
	conditions []*condition
	choices    [][]*Policy // the lists of "$or"; one policy of each must match

	keys, combinations int
	nested, legacy     bool
}

// condition is a key and its list.
type condition struct {
	path    string // the keys of the enclosing objects and its own, joined by dots
	matches []matcher
	absent  bool // the list has {"exists": false}
}

// largeParse serializes the parsing of policies above maxSmallBytes. While it is parsed, a policy takes up to 100 times its size, and that
// happens before its request is authorized.
var largeParse sync.Mutex

const maxSmallBytes = 8 << 10

// Parse parses a policy. It follows the legacy rules if it has [LegacyMember].
func Parse(text string) (*Policy, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("the filter policy has %d bytes, and can have at most %d", len(text), MaxBytes)
	}
	if len(text) > maxSmallBytes {
		largeParse.Lock()
		defer largeParse.Unlock()
	}

	object, isObject := Decode(text).(map[string]any)
	if !isObject {
		return nil, errors.New("failed to parse JSON: a filter policy must be an object")
	}
	if _, err := decodeStrictly(text); err != nil {
		return nil, errors.New("failed to parse JSON: a filter policy cannot have a lone surrogate, a number beyond 1e308, " +
			"a repeated key with another type, or more than 10,000 levels")
	}

	p := &Policy{combinations: 1, legacy: cutLegacyMember(object)}
	if p.legacy {
		new(translator).policy(object)
	}
	return p, p.addObject(object, "", 1)
}

// IsEmpty reports whether the policy has no conditions.
func (p *Policy) IsEmpty() bool { return p.keys == 0 }

// IsNested reports whether the policy addresses nested values, which only a message body has.
func (p *Policy) IsNested() bool { return p.nested }

// HasCaselessAffix reports whether a prefix or a suffix ignores case, which release 0.8.0 cannot parse.
func (p *Policy) HasCaselessAffix() bool {
	return p.hasMatcher(func(m matcher) bool {
		affix, isPattern := m.(*pattern)
		return isPattern && affix.isCaseless
	})
}

func (p *Policy) hasMatcher(is func(matcher) bool) bool {
	return slices.ContainsFunc(p.allConditions(), func(c *condition) bool { return slices.ContainsFunc(c.matches, is) })
}

// allConditions returns the conditions of the policy and of its alternatives.
func (p *Policy) allConditions() []*condition {
	all := slices.Clone(p.conditions)
	for _, branch := range slices.Concat(p.choices...) {
		all = append(all, branch.allConditions()...)
	}
	return all
}

// addObject adds the members of an object at a depth. prefix is its path, with a trailing dot.
func (p *Policy) addObject(object map[string]any, prefix string, depth int) error {
	if depth > maxCombinations {
		return errTooComplex
	}

	for _, key := range slices.Sorted(maps.Keys(object)) {
		var err error
		switch value := object[key].(type) {
		case map[string]any:
			if len(value) == 0 {
				return fmt.Errorf("%.100q has an empty object", key)
			}
			p.nested = true
			err = p.addObject(value, prefix+key+".", depth+1)
		case []any:
			if key == "$or" && isChoice(value) {
				err = p.addChoice(value, prefix, depth)
			} else {
				err = p.addCondition(prefix+key, value, depth)
			}
		default:
			err = fmt.Errorf("%.100q must be an object or an array", key)
		}

		if err != nil {
			return err
		}
	}
	return nil
}

// isChoice reports whether the list of "$or" holds policies. Otherwise "$or" is an ordinary key.
func isChoice(list []any) bool {
	return len(list) >= 2 && !slices.ContainsFunc(list, func(member any) bool {
		object, _ := member.(map[string]any)
		return len(object) == 0 || slices.ContainsFunc(slices.Sorted(maps.Keys(object)), isOperator)
	})
}

func (p *Policy) addChoice(list []any, prefix string, depth int) error {
	var choice []*Policy
	keys, combinations := 0, 0
	for _, member := range list {
		branch := &Policy{combinations: 1}
		if err := branch.addObject(member.(map[string]any), prefix, depth); err != nil {
			return err
		}

		choice = append(choice, branch)
		p.nested = p.nested || branch.nested
		keys = max(keys, branch.keys)
		combinations += branch.combinations
		if combinations > maxCombinations {
			return errTooComplex
		}
	}

	p.choices = append(p.choices, choice)
	return p.count(keys, combinations)
}

func (p *Policy) addCondition(path string, list []any, depth int) error {
	if len(list) == 0 {
		return fmt.Errorf("%.100q has an empty array", path)
	}
	if err := p.count(1, len(list)*depth); err != nil {
		return err
	}

	c := &condition{path: path}
	for _, member := range list {
		if requiresAbsence(member) {
			c.absent = true
			continue
		}

		match, err := parseMatcher(member)
		if err != nil {
			return fmt.Errorf("%.100q: %w", path, err)
		}
		c.matches = append(c.matches, match)
	}

	p.conditions = append(p.conditions, c)
	return nil
}

func requiresAbsence(member any) bool {
	object, _ := member.(map[string]any)
	return len(object) == 1 && object["exists"] == false
}

func (p *Policy) count(keys, combinations int) error {
	p.keys += keys
	p.combinations *= combinations
	switch {
	case p.keys > maxKeys:
		return fmt.Errorf("the filter policy can not have more than %d keys", maxKeys)
	case p.combinations > maxCombinations:
		return errTooComplex
	}
	return nil
}

// Matches reports whether the policy accepts a value from [Decode]. Only a non-empty object can match.
func (p *Policy) Matches(value any) bool {
	if p.legacy {
		return NewLegacyInput(PathsOf(p), value).Matches(context.Background(), p)
	}
	return NewInput(PathsOf(p), value).Matches(context.Background(), p)
}
