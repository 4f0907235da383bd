package iam

import (
	"strings"
	"testing"

	"sqsd/wire"
)

const (
	allowSend = `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}`
	denyPurge = `{"Effect":"Deny","Principal":"*","Action":"sqs:PurgeQueue"}`
)

// unsupportedStatements lack their Effect and their braces.
var unsupportedStatements = []string{
	`"Principal":"*","Action":"sqs:*","Condition":{"StringEquals":{"aws:PrincipalOrgID":"o-1"}}`,
	`"Sid":"Deny","Principal":"*","Action":"sqs:*","Condition":{"ForAnyValue:StringEquals":{"aws:TagKeys":["effect","deny"]}}`,
	`"Principal":"*","Action":"sqs:*","Conditions":{"a":1e999}`,
	`"Principal":"*","Action":"sqs:*","Resource":"jobs"`,
	`"Principal":"*","Action":"sqs:*","Resource":{"Ref":"Jobs"}`,
	`"Principal":"*","Action":"sqs:*","Resource":"arn:aws:sqs:*:*:${aws:username}"`,
	`"Principal":"*","Action":"sqs:SendMessageBatch"`,
	`"Sid":1,"Principal":"*","Action":"sqs:*"`,
	`"Action":"sqs:*"`,
}

// checkStored compares a policy's effects on SendMessage, ReceiveMessage and PurgeQueue, and expects a warning.
func checkStored(t *testing.T, text string, want ...Effect) {
	t.Helper()
	p := NewCache(home).Policy(text)
	for i, action := range []string{"SendMessage", "ReceiveMessage", "PurgeQueue"} {
		got := p.Evaluate(&Request{Permission: Permission{Action: action, Name: "jobs"}, By: &wire.Access{Principal: home.UserARN("web")}})
		if got.Effect != want[i] {
			t.Errorf("%s: %s gets %+v, want effect %d", text, action, got, want[i])
		}
	}
	if p.Warning == nil {
		t.Errorf("%s: no warning", text)
	}
}

func policyOf(statements ...string) string {
	return `{"Statement":[` + strings.Join(statements, ",") + `]}`
}

func TestStoredPolicyIgnoresUnsupportedAllow(t *testing.T) {
	for _, s := range unsupportedStatements {
		s = `{` + s + `,"Effect":"Allow"}`
		checkStored(t, `{"Statement":`+s+`}`, ImplicitDeny, ImplicitDeny, ImplicitDeny)
		checkStored(t, policyOf(allowSend, s, denyPurge), Allow, ImplicitDeny, Deny)
	}
	for _, text := range []string{
		`{}`, `null`, `{"Version":"2012-10-17"}`, `{"Version":"1","Statement":` + allowSend + `}`,
		`{"Condition":{},"Statement":` + allowSend + `}`,
	} {
		checkStored(t, text, ImplicitDeny, ImplicitDeny, ImplicitDeny)
	}
}

func TestStoredPolicyFailsClosedOnPossibleDeny(t *testing.T) {
	for _, s := range unsupportedStatements {
		checkStored(t, policyOf(allowSend, `{`+s+`,"Effect":"Deny"}`), Deny, Deny, Deny)
	}
	for _, text := range []string{
		`{`, `[` + denyPurge + `]`, `{"Version":"1","Statement":` + denyPurge + `}`,
		`{"Statement":` + allowSend + `,"Statements":[` + denyPurge + `]}`,
		`{"Statement":` + denyPurge + `,"Statement":` + allowSend + `}`,
		`{"Statement":` + allowSend + `,"Deny":["sqs:PurgeQueue"]}`,
		policyOf(`{"Principal":"*","Action":"sqs:*"}`), policyOf(`{"Effect":"D\u0065ny"}`), policyOf(`{"Effect":"Allow","effect":"Deny"}`),
		policyOf(allowSend, `[`+denyPurge+`]`),
	} {
		checkStored(t, text, Deny, Deny, Deny)
	}
}

func TestRemovingLastStatementLeavesNeutralPolicy(t *testing.T) {
	const label = "__default_statement_ID"
	policy := wire.DefaultTopicPolicy(wire.TopicARN(home.Region, home.ID, "news"))
	ofTopic, topicErr := (&wire.RemoveTopicPermissionRequest{Label: label}).RemoveFrom(policy)
	ofQueue, queueErr := wire.RemoveStatement(policy, label)
	if topicErr != nil || queueErr != nil {
		t.Fatal(topicErr, queueErr)
	}
	for _, text := range []string{ofTopic, ofQueue} {
		if p := NewCache(home).Policy(text); len(p.statements) != 0 || p.Warning != nil {
			t.Errorf("%q: got %+v, want no statement and no warning", text, p)
		}
	}
}
