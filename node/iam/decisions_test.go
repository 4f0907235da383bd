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

// rule is something that AWS documents, with policies that show it and decisions that follow from it.
type rule struct {
	title string // of the page, and of the section behind the colon
	user  string // statements of the caller's policy
	queue string // statements of the queue's policy
	// decisions are lines of caller, action, queue, perhaps more of the call, and what is decided: allow, deny (by a statement), or
	// none (nothing allows it). The caller "anyone" has not signed. More of a call is tls, from=ADDRESS and at=TIME.
	decisions string
}

// policy reads statements, which may be none.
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

// call reads a call, and what is to be decided about it.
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

func TestDecisionsAreThoseThatAWSDocuments(t *testing.T) {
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
