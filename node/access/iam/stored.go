package iam

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// StoredPolicy parses the policy of a queue or topic that may have unsupported elements: it was set while policies were off, or came from
// a queue file or a backup. The result's Warning reports such an element.
//
// Invariant: the result never allows a request that the full policy would deny. An unsupported Allow statement is therefore ignored, and
// anything unsupported that may be a Deny makes the policy deny everything.
func (a Account) StoredPolicy(text string) *Policy {
	p, parseErr := a.QueuePolicy(text)
	if parseErr == nil {
		return p
	}

	header, statements, err := splitPolicy(text)
	if err != nil || mayDeny(header) {
		return denyAll(parseErr)
	}

	_, headerErr := a.QueuePolicy(string(header)) // an unknown version or element could change the meaning of every statement
	p = &Policy{Warning: fmt.Errorf("an Allow statement that sqsd cannot evaluate grants nothing: %w", parseErr)}
	for i, raw := range statements {
		var c wire.PolicyStatement
		readErr := json.Unmarshal(raw, &c, json.RejectUnknownMembers(true))
		_ = a.updateRestrictions(&c) // the policy already has a warning
		s, err := a.statement(&c, true)
		s.name = cmp.Or(c.Sid, strconv.Itoa(i+1))
		switch err = cmp.Or(headerErr, readErr, err); {
		case err == nil:
			p.statements = append(p.statements, s)
		case !isAllow(raw):
			return denyAll(fmt.Errorf("statement %s: %w", s.name, err))
		}
	}
	return p
}

// splitPolicy returns a policy with an empty list of statements, and the statements.
func splitPolicy(text string) (header jsontext.Value, statements wire.OneOrMore[jsontext.Value], err error) {
	var members map[string]jsontext.Value
	if err := json.Unmarshal([]byte(text), &members); err != nil {
		return nil, nil, err
	}
	if raw, found := members["Statement"]; found {
		if err := json.Unmarshal(raw, &statements); err != nil {
			return nil, nil, err
		}
		members["Statement"] = jsontext.Value("[]")
	}

	header, err = json.Marshal(members, json.Deterministic(true))
	return header, statements, err
}

func isAllow(statement jsontext.Value) bool {
	var s struct{ Effect string }
	return json.Unmarshal(statement, &s) == nil && s.Effect == "Allow" && !mayDeny(statement)
}

// MayDeny reports whether a policy may have a Deny, even if it is invalid.
func MayDeny(text string) bool { return mayDeny(jsontext.Value(text)) }

// mayDeny reports whether a value has, at any depth and in any case, a member named Deny or an Effect other than Allow. It finds a Deny
// below a misspelled element, such as "Statements".
func mayDeny(value jsontext.Value) bool {
	dec := jsontext.NewDecoder(strings.NewReader(string(value)))
	isEffect := false
	for {
		token, err := dec.ReadToken()
		if err != nil {
			return false // the end: the value is valid JSON
		}

		word := strings.ToLower(strings.TrimSpace(token.String()))
		parent, tokens := dec.StackIndex(dec.StackDepth())
		isName := parent == '{' && tokens%2 == 1
		isOtherEffect := isEffect && word != "allow"
		isDenyMember := isName && word == "deny"
		if isOtherEffect || isDenyMember {
			return true
		}
		isEffect = isName && word == "effect"
	}
}

// denyAll replaces a policy that cannot be parsed, since any request could match one of its Deny statements.
func denyAll(parseErr error) *Policy {
	return &Policy{
		statements: []statement{{effect: Deny, actions: slices.Concat(permissions, topicPermissions), resources: resources{not: true}}},
		parseError: parseErr.Error(),
		Warning:    fmt.Errorf("the policy cannot be parsed, so it denies every request except from admins: %w", parseErr),
	}
}
