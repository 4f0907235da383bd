package spec

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/model"
	"sqsd/wire"
)

// AllowsTopic reports whether a queue with a policy accepts a topic's copies: a statement must allow them, and none may deny them.
//
// Like [Matches], it shares no code with the server's evaluator, and supports only what simulated policies use.
func AllowsTopic(c *model.Config, policy, queue, topic string) bool {
	if !c.EnforcesPolicies || policy == "" {
		return !c.EnforcesPolicies
	}

	var document struct {
		Version   string
		ID        string `json:"Id"`
		Statement wire.OneOrMore[jsontext.Value]
	}
	err := json.Unmarshal([]byte(policy), &document, json.RejectUnknownMembers(true))
	if err != nil || !slices.Contains([]string{"", "2008-10-17", "2012-10-17"}, document.Version) {
		return false // no statement can be evaluated
	}

	keys := map[string]string{ // the supported keys; "" means absent for a copy
		"aws:sourcearn": wire.TopicARN(c.Region, c.Account, topic), "aws:sourceaccount": c.Account, "aws:sourceowner": c.Account,
		"aws:securetransport": "true", "aws:currenttime": roughlyNow, "aws:epochtime": roughlyNow,
		"aws:principalaccount": "", "aws:principalarn": "", "aws:username": "", "aws:sourceip": "", "sns:protocol": "", "sns:endpoint": "",
	}

	effects := map[string]bool{}
	for _, text := range document.Statement {
		var s wire.PolicyStatement
		isSupported := json.Unmarshal(text, &s, json.RejectUnknownMembers(true)) == nil && isWellFormed(&s)
		applies := isSupported && coversCopiesTo(&s, wire.QueueARN(c.Region, c.Account, queue))
		for operator, tests := range s.Condition { // order: all must hold
			for key, patterns := range tests { // order: all must hold
				value, isKnownKey := keys[strings.ToLower(key)]
				holds, ok := evaluateCondition(operator, patterns, value)
				applies = applies && holds
				isSupported = isSupported && isKnownKey && ok
			}
		}

		if isSupported && applies {
			effects[s.Effect] = true
		} else if !isSupported && possibleDeny.Match(text) {
			return false
		}
	}

	return effects["Allow"] && !effects["Deny"]
}

var (
	possibleDeny  = regexp.MustCompile(`(?i)"deny"\s*:|"effect"\s*:\s*"deny"`)
	validResource = regexp.MustCompile(`^(\*|arn:[^$]*\*|arn(:[^$]*){5})$`)
)

func isWellFormed(s *wire.PolicyStatement) bool {
	isInvalid := func(resource wire.PolicyWord) bool { return !validResource.MatchString(string(resource)) }
	return (s.Principal == nil) != (s.NotPrincipal == nil) && (s.Action == nil) != (s.NotAction == nil) &&
		(s.Resource == nil || s.NotResource == nil) && !slices.ContainsFunc(slices.Concat(s.Resource, s.NotResource), isInvalid)
}

// roughlyNow stands in for the leader's wall clock, which the log does not record. Dates in simulated policies are decades away.
const roughlyNow = "2030"

func coversCopiesTo(s *wire.PolicyStatement, queueARN string) bool {
	named := *cmp.Or(s.Principal, s.NotPrincipal)
	namesTopics := slices.Contains(named["AWS"], "*") || slices.Contains(named["Service"], "sns.amazonaws.com")
	isAction := func(pattern, action string) bool { return isLike(strings.ToLower(pattern), action) }
	return namesTopics == (s.Principal != nil) &&
		anyMatches(slices.Concat(s.Action, s.NotAction), "sqs:sendmessage", isAction) == (s.Action != nil) &&
		anyMatches(slices.Concat(s.Resource, s.NotResource), queueARN, isLike) == (s.Resource != nil)
}

// comparisons are the condition operators without their negations. A wildcard cannot span the parts of an ARN if the pattern has them all.
var comparisons = map[string]func(pattern, value string) bool{
	"StringEquals": func(p, v string) bool { return p == v }, "StringEqualsIgnoreCase": strings.EqualFold, "StringLike": isLike,
	"ArnEquals": isLike, "ArnLike": isLike, "Bool": strings.EqualFold, "IpAddress": nil, "DateEquals": strings.EqualFold,
	"DateLessThan": func(p, v string) bool { return v < p }, "DateLessThanEquals": func(p, v string) bool { return v <= p },
	"DateGreaterThan": func(p, v string) bool { return v > p }, "DateGreaterThanEquals": func(p, v string) bool { return v >= p },
}

var operatorModifiers = strings.NewReplacer("ForAllValues:", "", "ForAnyValue:", "", "Not", "", "IfExists", "")

// evaluateCondition tests a key's value, which is empty if the copy lacks the key.
func evaluateCondition(operator string, patterns []wire.PolicyWord, value string) (holds, isSupported bool) {
	has := func(modifier string) bool { return strings.Contains(operator, modifier) }
	compare, isKnown := comparisons[operatorModifiers.Replace(operator)]
	switch {
	case operator == "Null":
		return (patterns[0] == "true") == (value == ""), true
	case !isKnown, anyMatches(patterns, "${", strings.Contains):
		return false, false
	case value != "":
		return anyMatches(patterns, value, compare) != has("Not"), true
	case has("IfExists"), has("ForAllValues"):
		return true, true
	}
	return has("Not") && !has("ForAnyValue"), true
}

func anyMatches(patterns []wire.PolicyWord, value string, matches func(pattern, value string) bool) bool {
	return slices.ContainsFunc(patterns, func(p wire.PolicyWord) bool { return matches(string(p), value) })
}

func isLike(pattern, text string) bool {
	matches, _ := path.Match(pattern, text)
	return matches
}
