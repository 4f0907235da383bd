package iam

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

// home is the account of the tests.
var home = Account{ID: "111122223333", Region: "us-east-2"}

// rule is a rule that AWS documents, with example policies and the expected decisions.
type rule struct {
	title string // "page: section"
	user  string // statements of the caller's policy
	queue string // statements of the queue's policy
	// decisions has one line per call: caller, action, queue, options, and the expected result. That is allow, deny (explicit) or none
	// (implicit deny). The caller "anyone" is unsigned. The options are tls, from=ADDRESS and at=TIME.
	decisions string
}

// policy parses a list of statements, which may be empty.
func policy(t *testing.T, statements string, read func(string) (*Policy, error)) *Policy {
	t.Helper()
	if statements == "" {
		return &Policy{}
	}
	p, err := read(`{"Version":"2012-10-17","Statement":[` + statements + `]}`)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// call parses a call and its expected decision.
func call(t *testing.T, line string) (c *Request, want Effect) {
	t.Helper()
	words := strings.Fields(line)
	c = &Request{Permission: Permission{Action: words[1], Name: words[2]}, By: &wire.Access{Address: netip.MustParseAddr("203.0.113.7")},
		Time: time.Date(2026, 6, 15, 12, 0, 0, 0, time.UTC)}
	if words[0] != "anyone" {
		c.By.Principal = home.UserARN(words[0])
	}
	for _, word := range words[3 : len(words)-1] {
		name, value, _ := strings.Cut(word, "=")
		var err error
		switch name {
		case "tls":
			c.By.Secure = true
		case "from":
			c.By.Address, err = netip.ParseAddr(value)
		case "at":
			c.Time, err = wire.PolicyTime(value)
		default:
			t.Fatalf("%s: what is %s?", line, word)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	want, known := map[string]Effect{"allow": Allow, "deny": Deny, "none": ImplicitDeny}[words[len(words)-1]]
	if !known {
		t.Fatalf("%s: the last word must be allow, deny or none", line)
	}
	return c, want
}

func TestDecisionsMatchAWSDocumentation(t *testing.T) {
	count := 0
	for _, r := range append(elementRules, conditionRules...) {
		t.Run(r.title, func(t *testing.T) {
			user, queue := policy(t, r.user, home.UserPolicy), policy(t, r.queue, home.QueuePolicy)
			for line := range strings.Lines(strings.TrimSpace(r.decisions)) {
				count++
				c, want := call(t, line)
				own := Finding{}
				if c.By.Principal != "" {
					own = user.Evaluate(c)
				}
				if d := Decide(own, queue.Evaluate(c)); d.Effect != want {
					t.Errorf("%s: decided %+v", strings.TrimSpace(line), d)
				}
			}
		})
	}
	if count < 200 {
		t.Errorf("only %d decisions", count)
	}
}

// Up to release 0.7.0 an unsigned request had no aws:PrincipalAccount, and a policy may rely on that.
func TestUnsignedRequestGainsNothingFromItsAccount(t *testing.T) {
	const open = `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"},`
	c, _ := call(t, "anyone SendMessage jobs none")
	for _, statements := range []string{
		allowIf(`"Null":{"aws:PrincipalAccount":false}`),
		allowIf(`"StringLike":{"aws:PrincipalAccount":"*"}`),
		open + denyIf(`"Null":{"aws:PrincipalAccount":true}`),
	} {
		if policy(t, statements, home.QueuePolicy).Evaluate(c).Effect == Allow {
			t.Errorf("%s allows it", statements)
		}
	}
}
