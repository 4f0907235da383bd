package iam

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/wire"
)

const (
	denyAnyone   = `"Effect":"Deny","Principal":"*","Action":"sqs:*",`
	allowAnyone  = `"Effect":"Allow","Principal":"*","Action":"sqs:*",`
	mistypedUser = `{"AWS":"arn:aws:iam::111122223333:users/shop"}`
	mistypedDeny = `{"Effect":"Deny","Action":"sqs:*","Principal":` + mistypedUser + `}`
)

func TestRestrictionThatCannotMatchIsRejected(t *testing.T) {
	for elements, says := range map[string]string{
		`"Effect":"Deny","Action":"sqs:*","Principal":` + mistypedUser:           "users/shop",
		`"Effect":"Allow","Action":"sqs:*","NotPrincipal":` + mistypedUser:       "users/shop",
		`"Effect":"Deny","Action":"sqs:*","Principal":{"AWS":"123456789012"}`:    "write 111122223333",
		`"Effect":"Deny","Principal":"*","Action":"sns:Publsh"`:                  "matches no SNS permission",
		denyAnyone + `"Resource":` + oldQueue:                                    "write arn:aws:sqs:us-east-2:111122223333:jobs",
		allowAnyone + `"NotResource":` + oldQueue:                                "write arn:aws:sqs:us-east-2:111122223333:jobs",
		denyAnyone + `"Condition":{"DateLessThan":{"aws:CurrentTime":"2099"}}`:   "January 1970",
		allowAnyone + `"Condition":{"DateGreaterThan":{"aws:EpochTime":"2099"}}`: "January 1970",
		allowAnyone + `"Condition":{"StringNotEquals":{"aws:username":"shop "}}`: "extra space",
	} {
		err := home.CheckRestrictions(wire.Queue("jobs"), policyOf(allowSend, `{`+elements+`}`))
		if !strings.Contains(fmt.Sprint(err), says) || !strings.HasPrefix(err.Error(), "statement 2 ") {
			t.Errorf("%s: got %v, want %q", elements, err, says)
		}
	}
}

func TestMismatchThatGrantsNothingIsAccepted(t *testing.T) {
	for _, elements := range []string{
		`"Effect":"Allow","Action":"sqs:*","Principal":` + mistypedUser,
		allowAnyone + `"Resource":` + oldQueue,
		denyAnyone + `"Resource":"arn:aws:sqs:us-east-2:111122223333:payroll"`,
		denyAnyone + `"Resource":"arn:aws:sqs:eu-west-1:123456789012:payroll"`,
		denyAnyone + `"Resource":[` + oldQueue + `,` + ownQueue + `]`,
		denyAnyone + `"Condition":{"StringNotEquals":{"aws:PrincipalAccount":"123456789012"}}`,
		denyAnyone + `"Condition":{"DateGreaterThan":{"aws:CurrentTime":"1970-01-01T00:00:00Z"}}`,
	} {
		if err := home.CheckRestrictions(wire.Queue("jobs"), policyOf(`{`+elements+`}`)); err != nil {
			t.Errorf("%s: %v", elements, err)
		}
	}
}

func TestTopicPolicyMayDenyOnlyActionsOnTopics(t *testing.T) {
	for action, isRejected := range map[string]bool{"sqs:SendMessage": true, "SNS:Publish": false, "*": false} {
		err := home.CheckRestrictions(wire.Topic("news"), policyOf(`{"Effect":"Deny","Principal":"*","Action":"`+action+`"}`))
		if (err != nil) != isRejected {
			t.Errorf("%s: got %v", action, err)
		}
	}
}

func TestOnlyTheStoredStatementsAreExemptFromTheCheckOfRestrictions(t *testing.T) {
	stored := policyOf(mistypedDeny)
	respelled := `{"Sid":"old","Effect":"Deny","Action":["SQS:*"],"Principal":` + mistypedUser + `}`
	if err := home.CheckRestrictions(wire.Queue("jobs"), policyOf(allowSend, respelled), stored); err != nil {
		t.Errorf("extending the stored policy: %v", err)
	}

	copied := strings.Replace(mistypedDeny, "sqs:*", "sqs:PurgeQueue", 1)
	if home.CheckRestrictions(wire.Queue("jobs"), policyOf(mistypedDeny, copied), stored) == nil {
		t.Error("accepted a new statement with the stored mistake")
	}
}

func TestIdentityPolicyIsCheckedOnlyForQueuesAndTopics(t *testing.T) {
	const foreign = `,"Condition":{"StringEquals":{"aws:PrincipalAccount":"123456789012"}}}`
	for statement, isRejected := range map[string]bool{
		`{"Effect":"Deny","Action":"sqs:*","Resource":` + oldQueue + `}`:      true,
		`{"Effect":"Deny","Action":"sqs:*","Resource":"*"` + foreign:          true,
		`{"Effect":"Deny","Action":"s3:*","Resource":"*"` + foreign:           false,
		`{"Effect":"Deny","Action":"*","Resource":"arn:aws:s3:::a"` + foreign: false,
	} {
		if err := home.CheckRestrictions(wire.Resource{}, policyOf(statement)); (err != nil) != isRejected {
			t.Errorf("%s: got %v", statement, err)
		}
	}
}

func TestOnlyRestrictionsFollowAChangeOfAccount(t *testing.T) {
	moved := home
	moved.Former = "000000000000:us-east-1 123456789012:eu-west-1"
	const formerQueue, foreignQueue = `"arn:aws:sqs:eu-west-1:123456789012:jobs"`, `"arn:aws:sqs:us-east-1:123456789012:jobs"`
	const denyAllBut = `"Effect":"Deny","Action":"sqs:*","NotPrincipal":`

	for elements, want := range map[string]Effect{
		denyAnyone + `"Resource":` + formerQueue:                              Deny,
		denyAnyone + `"Resource":"arn:aws:sqs:*:000000000000:j*"`:             Deny,
		`"Effect":"Deny","Action":"sqs:*","Principal":{"AWS":"000000000000"}`: Deny,
		denyAllBut + `{"AWS":"arn:aws:iam::000000000000:user/shop"}`:          ImplicitDeny,
		denyAnyone + `"Resource":` + foreignQueue:                             ImplicitDeny,
		allowAnyone + `"Resource":` + formerQueue:                             ImplicitDeny,
		allowAnyone + `"NotResource":` + formerQueue:                          ImplicitDeny,
	} {
		request := &Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{Principal: home.UserARN("shop")}}
		if got := moved.StoredPolicy(policyOf(`{` + elements + `}`)).Evaluate(request).Effect; got != want {
			t.Errorf("%s: got %v, want %v", elements, got, want)
		}
	}
}
