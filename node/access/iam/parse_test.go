package iam

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/wire"
)

func TestUnsupportedPolicyIsRejected(t *testing.T) {
	of := func(statement string) string { return `{"Statement":[` + statement + `]}` }
	for _, c := range []struct{ text, says string }{
		{"", "invalid policy document"},
		{"[]", "invalid policy document"},
		{"{}", "the policy has no statement"},
		{`{"Version":"2025-01-01","Statement":{"Effect":"Allow","Principal":"*","Action":"*"}}`, "Version must be 2012-10-17"},
		{`{"Statment":{}}`, "invalid policy document"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","Conditions":{}}`), "invalid policy document"},
		{of(`{"Effect":"allow","Principal":"*","Action":"*"}`), "statement 1: Effect must be Allow or Deny"},
		{of(`{"Sid":"x","Principal":"*","Action":"*"}`), "statement x: Effect"},
		{of(`{"Effect":"Allow","Action":"*"}`), "exactly one of Principal and NotPrincipal"},
		{of(`{"Effect":"Allow","Principal":"*","NotPrincipal":"*","Action":"*"}`), "exactly one of Principal and NotPrincipal"},
		{of(`{"Effect":"Allow","Principal":"web","Action":"*"}`), "a principal must be * or an object"},
		{of(`{"Effect":"Allow","Principal":{},"Action":"*"}`), "the list of principals is empty"},
		{of(`{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::111122223333:user/*"},"Action":"*"}`), "must be * or a complete name"},
		{of(`{"Effect":"Allow","Principal":"*"}`), "exactly one of Action and NotAction"},
		{of(`{"Effect":"Allow","Principal":"*","Action":[]}`), "exactly one of Action and NotAction"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","NotAction":"*"}`), "exactly one of Action and NotAction"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"SendMessage"}`), "must have the form sqs:SendMessage"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"s*:SendMessage"}`), "must have the form sqs:SendMessage"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"sqs:SendMesage"}`), "the action sqs:SendMesage matches no SQS permission"},
		{of(`{"Effect":"Allow","Principal":"*","Action":["*","sqs:SendMessageBatch"]}`), "a batch action is covered by its single action"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*","NotResource":"*"}`), "exactly one of Resource and NotResource"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"jobs"}`), "the resource jobs must be * or an ARN"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"arn:aws:sqs:*:*:${aws:username}"}`), "variables are not supported"},
		{of(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"arn:aws:sqs"}`), "must have all six parts of an ARN"},
		{of(denyIf(`"StringEquals":{"aws:SourceVpce":"vpce-1"}`)), "the condition key aws:SourceVpce is not supported"},
		{of(denyIf(`"NumericEquals":{"aws:EpochTime":1}`)), "the condition operator NumericEquals is not supported"},
		{of(denyIf(`"ForAnyValues:StringEquals":{"aws:username":"a"}`)), "the condition operator ForAnyValues:StringEquals is not supported"},
		{of(denyIf(`"NullIfExists":{"aws:username":"true"}`)), "the condition operator NullIfExists is not supported"},
		{of(denyIf(`"Null":{"aws:username":"no"}`)), "the value of Null must be true or false"},
		{of(denyIf(`"StringEquals":{"aws:SourceIp":"10.0.0.1"}`)), "StringEquals compares a string, but aws:SourceIp is an IP address"},
		{of(denyIf(`"StringEquals":{"aws:username":[]}`)), "has no value for aws:username"},
		{of(denyIf(`"StringEquals":{"aws:username":[null]}`)), "invalid policy document"},
		{of(denyIf(`"StringLike":{"aws:username":"${aws:username}"}`)), "policy variables are not supported"},
		{of(denyIf(`"IpAddress":{"aws:SourceIp":"10.0.0"}`)), `"10.0.0" must be an IP address or a CIDR range`},
		{of(denyIf(`"Bool":{"aws:SecureTransport":"yes"}`)), `"yes" must be true or false`},
		{of(denyIf(`"DateLessThan":{"aws:CurrentTime":"tomorrow"}`)), "a time must have the form 2030-12-31T23:59:59Z"},
	} {
		if _, err := home.QueuePolicy(c.text); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want %s", c.text, err, c.says)
		}
	}
	for text, says := range map[string]string{
		of(`{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}`): "must not have a Principal",
		of(`{"Effect":"Allow","Action":"*"}`):                                "exactly one of Resource and NotResource",
	} {
		if _, err := home.UserPolicy(text); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %v, want %s", text, err, says)
		}
	}
}

func TestStoredPolicyWithUnsupportedDenyDeniesEverything(t *testing.T) {
	p := NewCache(home).Policy(`{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:*","Condition":{"New":{"aws:new":"1"}}}}`)
	got := p.Evaluate(&Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{}})
	if got.Effect != Deny || !strings.Contains(got.ParseError, "the condition key aws:new is not supported") {
		t.Errorf("got %+v", got)
	}
}

// drawn generates queue policy statements, many of which match the same calls.
var drawn = rapid.Custom(func(t *rapid.T) string {
	pick := func(name string, of ...string) string { return rapid.SampledFrom(of).Draw(t, name) }
	return `{"Effect":` + pick("effect", `"Allow"`, `"Deny"`) +
		pick("whom", `,"Principal":"*"`, `,"Principal":{"AWS":"111122223333"}`, `,"NotPrincipal":{"AWS":"arn:aws:iam::111122223333:user/web"}`) +
		pick("what", `,"Action":"sqs:*"`, `,"Action":["sqs:Send*","sqs:GetQueueUrl"]`, `,"NotAction":"sqs:SendMessage"`) +
		pick("where", ``, `,"Resource":"arn:aws:sqs:*:*:j*"`, `,"NotResource":"arn:aws:sqs:*:*:jobs"`) +
		pick("when", ``, `,"Condition":{"Bool":{"aws:SecureTransport":"true"}}`, `,"Condition":{"StringNotEquals":{"aws:username":"ops"}}`) + `}`
})

var drawnCall = rapid.Custom(func(t *rapid.T) *Request {
	caller := rapid.SampledFrom([]string{"", home.UserARN("web"), home.UserARN("ops")}).Draw(t, "caller")
	by := &wire.Access{Principal: caller, Secure: rapid.Bool().Draw(t, "secure")}
	action := rapid.SampledFrom([]string{"SendMessage", "GetQueueUrl", "PurgeQueue"}).Draw(t, "action")
	return &Request{Permission{Action: action, Name: rapid.SampledFrom([]string{"jobs", "other"}).Draw(t, "queue")}, by, time.Unix(0, 0)}
})

func find(t *rapid.T, statements []string, c *Request) Effect {
	if len(statements) == 0 {
		return ImplicitDeny
	}
	p, err := home.QueuePolicy(`{"Statement":[` + strings.Join(statements, ",") + `]}`)
	if err != nil {
		t.Fatal(err)
	}
	return p.Evaluate(c).Effect
}

func TestStatementsCombineMonotonicallyInAnyOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		statements, c := rapid.SliceOfN(drawn, 0, 6).Draw(t, "statements"), drawnCall.Draw(t, "call")
		before := find(t, statements, c)
		if after := find(t, rapid.Permutation(statements).Draw(t, "order"), c); after != before {
			t.Fatalf("in another order %d, was %d", after, before)
		}
		more := drawn.Draw(t, "more")
		after := find(t, append(slices.Clone(statements), more), c)
		isDeny := strings.HasPrefix(more, `{"Effect":"Deny"`)
		if isDeny && after == Allow && before != Allow {
			t.Fatal("a deny allows")
		}
		if !isDeny && after == Deny && before != Deny {
			t.Fatal("an allow denies")
		}
	})
}

func FuzzQueuePolicy(f *testing.F) {
	f.Add(`{"Statement":{"Effect":"Deny","NotPrincipal":{"AWS":["111122223333"]},"NotAction":"sqs:S?nd*","NotResource":"arn:*"}}`, "jobs")
	f.Add(`{"Statement":[`+allowIf(`"ArnLikeIfExists":{"aws:PrincipalArn":"arn:aws:iam::*:user/*b*"},"Null":{"aws:SourceIp":true}`)+`]}`, "")
	f.Fuzz(func(t *testing.T, text, queue string) {
		p, err := home.QueuePolicy(text)
		if err != nil {
			return
		}
		for _, principal := range []string{"", home.UserARN(queue)} {
			c := &Request{Permission{Action: "SendMessage", Name: queue}, &wire.Access{Principal: principal}, time.Unix(0, 0)}
			found := p.Evaluate(c)
			if again := p.Evaluate(c); again != found || (found.Effect == ImplicitDeny) != (found.Statement == "") {
				t.Errorf("found %+v, then %+v", found, again)
			}
		}
	})
}

func TestStoredPolicyWithInvalidPrincipalAppliesWithWarning(t *testing.T) {
	const text = `{"Statement":[{"Effect":"Deny","Principal":{"AWS":["arn:aws:iam::111122223333:users/web","*"]},"Action":"*"}]}`
	p := NewCache(home).Policy(text)
	if p.Warning == nil || !strings.Contains(p.Warning.Error(), "users/web") {
		t.Errorf("its fault is %v", p.Warning)
	}
	if got := p.Evaluate(&Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{}}); got.Effect != Deny {
		t.Errorf("got %+v", got)
	}
}
