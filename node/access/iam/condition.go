package iam

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"sqsd/wire"
)

// condition is a key of a Condition element with the values that it is compared with ("IAM JSON policy elements: Condition
// operators").
type condition struct {
	keyName  string
	key      func(Request) (v value, present bool)
	tests    []test // one per value; one must match, or none if not is set
	not      bool
	ifAbsent bool // the result for a request that lacks the key
}

type test func(value) bool

func (k *condition) holds(c *Request, effect Effect) bool {
	v, present := k.key(*c)
	if !present {
		return k.ifAbsent
	}
	if v.unknown {
		return effect == Allow
	}
	if v.hidden && len(k.tests) > 0 { // Null has no tests, and needs no value
		return effect == Deny
	}

	matches := slices.ContainsFunc(k.tests, func(t test) bool { return t(v) }) != k.not
	if v.mayBeAbsent && matches != k.ifAbsent {
		return effect == Deny
	}
	return matches
}

// value is the value of a condition key in a request. The key's kind selects the field.
type value struct {
	text    string
	flag    bool
	address netip.Addr
	time    time.Time
	unknown bool // see AnyEndpoint
	// hidden means that the request has a value, but that it could be any. A condition then never allows, and always denies.
	hidden bool
	// mayBeAbsent means that a policy may also expect the request to lack the key. The stricter result then applies.
	mayBeAbsent bool
}

type kind string

const (
	text    kind = "a string"
	flag    kind = "a boolean"
	address kind = "an IP address"
	date    kind = "a date"
)

// key is a condition key ("AWS global condition context keys").
type key struct {
	kind kind
	of   func(Request) (v value, present bool)
}

// keys has the supported condition keys in lower case, because they are case-insensitive. Only a copy from a topic has a source
// account and ARN, and only a Subscribe has an endpoint and a protocol.
var keys = map[string]key{
	"aws:currenttime":      {date, now},
	"aws:epochtime":        {date, now},
	"aws:principalaccount": {text, principalAccount},
	"aws:principalarn":     {text, func(c Request) (value, bool) { return value{text: c.By.Principal}, c.By.Principal != "" }},
	"aws:securetransport":  {flag, func(c Request) (value, bool) { return value{flag: c.By.Secure}, true }},
	"aws:sourceaccount":    {text, sourceAccount},
	"aws:sourceowner":      {text, sourceAccount},
	"aws:sourcearn":        {text, func(c Request) (value, bool) { return value{text: c.By.SourceARN}, c.By.SourceARN != "" }},
	"aws:sourceip":         {address, sourceIP},
	"aws:username":         {text, userName},
	"sns:endpoint": {text, func(c Request) (value, bool) {
		return value{text: c.Endpoint, unknown: c.Endpoint == AnyEndpoint}, c.Endpoint != ""
	}},
	"sns:protocol": {text, func(c Request) (value, bool) { return value{text: "sqs"}, c.Endpoint != "" }},
}

func now(c Request) (value, bool) { return value{time: c.Time}, true }
func sourceAccount(c Request) (value, bool) {
	if c.By.SourceARN == "" {
		return value{}, false
	}
	return value{text: strings.Split(c.By.SourceARN, ":")[4]}, true
}

// sourceIP is absent only for a copy. Every client has an address, although a proxy may hide it.
func sourceIP(c Request) (value, bool) {
	return value{address: c.By.Address, hidden: !c.By.Address.IsValid()}, c.By.SourceARN == ""
}

// userName is absent for a role, as on AWS.
func userName(c Request) (value, bool) {
	_, name, isUser := strings.Cut(c.By.Principal, ":user/")
	return value{text: name}, isUser
}

// principalAccount is absent only for a copy. An unsigned request has a value as on AWS, but had none in releases up to 0.7.0, and the
// policies that rely on that must not start to admit it.
func principalAccount(c Request) (value, bool) {
	if c.By.Principal == "" {
		return value{text: wire.AnonymousAccount, mayBeAbsent: true}, c.By.SourceARN == ""
	}
	account, _, _ := strings.Cut(c.By.Principal[len(userARN):], ":")
	return value{text: account}, true
}

// newCondition parses a condition. It rejects unsupported keys and operators.
func newCondition(operatorName, keyName string, wants []string) (k condition, err error) {
	key, known := keys[strings.ToLower(keyName)]
	if !known {
		return k, fmt.Errorf("the condition key %s is not supported: %s", keyName, keyAdvice(keyName))
	}

	if operatorName == "Null" { // no value can be right, so only the key's presence counts
		present := slices.Equal(wants, []string{"false"})
		if !present && !slices.Equal(wants, []string{"true"}) {
			return k, errors.New("the value of Null must be true or false")
		}
		return condition{keyName: keyName, key: key.of, not: present, ifAbsent: !present}, nil
	}

	name, ifExists := strings.CutSuffix(operatorName, "IfExists")
	name, forAll := strings.CutPrefix(name, "ForAllValues:")
	name, forAny := strings.CutPrefix(name, "ForAnyValue:")
	o, known := operators[name]
	hasBothPrefixes := forAll && forAny
	switch {
	case !known || hasBothPrefixes:
		return k, fmt.Errorf("the condition operator %s is not supported: use a String, Arn, Date, IpAddress, Bool or Null operator",
			operatorName)
	case o.kind != key.kind:
		return k, fmt.Errorf("%s compares %s, but %s is %s", operatorName, o.kind, keyName, key.kind)
	case len(wants) == 0:
		return k, fmt.Errorf("the condition %s has no value for %s", operatorName, keyName)
	}

	// Every key has at most one value, so a set operator decides only the result for an absent key.
	isPlainNegation := o.not && !forAny
	k = condition{keyName: keyName, key: key.of, not: o.not, ifAbsent: ifExists || forAll || isPlainNegation}
	for _, want := range wants {
		t, err := o.test(want)
		if err != nil {
			return k, fmt.Errorf("%s of %s: %w", operatorName, keyName, err)
		}
		k.tests = append(k.tests, t)
	}
	return k, nil
}

// keyAdvice says what can replace an unsupported condition key.
func keyAdvice(keyName string) string {
	key := strings.ToLower(keyName)
	startsWith := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
	}

	switch {
	case startsWith("aws:sourcevpc", "aws:vpc"):
		return "name the network with aws:SourceIp"
	case startsWith("aws:principalisawsservice"):
		return `only a topic's copy comes from a service, so write "Null": {"aws:SourceArn": "true"} to match all other requests`
	case startsWith("aws:principal", "aws:userid"):
		return "name the callers with aws:PrincipalArn or aws:PrincipalAccount"
	case startsWith("aws:resource", "aws:request", "aws:tagkeys"):
		return "name the queues or topics by their ARNs in Resource"
	case !startsWith("aws:", "sqs:", sns) && strings.Contains(key, ":"):
		return "move it, with the actions of its service, to a statement of their own"
	}
	return "remove the statement, or rewrite it with the keys in docs/reference/access.md"
}
