package iam

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sqsd/wire"
)

func denyOf(elements string) string {
	return policyOf(`{"Effect":"Deny","Action":"*",` + elements + `}`)
}

func TestEveryFormOfARNIsCheckedInANewDeny(t *testing.T) {
	resource := func(arn string) string { return `"Resource":"` + arn + `"` }
	source := func(operator, arns string) string {
		return `"Resource":"*","Condition":{"` + operator + `":{"aws:SourceArn":[` + arns + `]}}`
	}

	for elements, write := range map[string]string{
		resource("arn:aws:sqs:eu-west-1:*"):                    "arn:aws:sqs:us-east-2:*",
		resource("arn:aws:sqs:eu-*"):                           "arn:aws:sqs:us-east-2:*",
		resource("arn:aws:sqs:*:123456789012"):                 "arn:aws:sqs:*:111122223333",
		resource("arn:aws:*:eu-west-1:111122223333:payroll"):   "arn:aws:*:us-east-2:111122223333:payroll",
		source("ArnLike", `"arn:aws:sns:*:1234*"`):             "arn:aws:sns:*:111122223333:*",
		source("StringLike", `"arn:aws:sns:eu-west-1:*"`):      "arn:aws:sns:us-east-2:*",
		source("StringLike", `"arn:aws:sns:*:123456789012:a"`): "arn:aws:sns:*:111122223333:a",

		resource("arn:*"):                         "",
		resource("arn:aws:sqs:*"):                 "",
		resource("arn:aws:s3:::bucket"):           "",
		resource("arn:aws:*:::bucket"):            "",
		source("StringLike", `"arn:aws:*:news"`):  "",
		source("StringLike", `"arn:aws:sns:*:a"`): "",

		source("StringLike", `"arn:aws:sns:eu-west-1:111122223333:a","arn:aws:sns:*:a"`): "",
	} {
		err := home.CheckRestrictions(wire.Resource{}, denyOf(elements))
		if (err != nil) != (write != "") || (err != nil && !strings.HasSuffix(err.Error(), "write "+write)) {
			t.Errorf("%s: got %v, want the advice %q", elements, err, write)
		}
	}
}

func TestLocalizeAgreesWithTheEvaluator(t *testing.T) {
	former := Account{ID: "123456789012", Region: "eu-west-1"}
	moved := home
	moved.Former = former.ID + ":" + former.Region

	rapid.Check(t, func(t *rapid.T) {
		pick := func(of ...string) string { return rapid.SampledFrom(of).Draw(t, "part") }
		parts := []string{
			"arn", pick("aws", "*", "aws-cn"), pick("sqs", "*", "s?s", "sq*"),
			pick(home.Region, former.Region, "*", "us-*", "eu-*", "*-1"), pick(home.ID, former.ID, "*", "1111*", "1234*"), pick("jobs", "j*"),
		}
		arn := strings.Join(parts[:rapid.IntRange(3, 6).Draw(t, "parts")], ":")
		parse, principal := Account.UserPolicy, ""
		if rapid.Bool().Draw(t, "ofQueue") {
			parse, principal = Account.QueuePolicy, `"Principal":"*",`
		}
		if _, err := parse(home, denyOf(principal+`"Resource":"`+arn+`"`)); err != nil {
			return
		}

		denies := func(a Account, arn string) bool {
			p, err := parse(a, denyOf(principal+`"Resource":"`+arn+`"`))
			if err != nil {
				t.Fatal(err)
			}
			return !p.Misses(wire.Queue("jobs"))
		}
		if local := home.localize(arn); !denies(home, local) || denies(home, arn) != (local == arn) {
			t.Errorf("%s becomes %s", arn, local)
		}
		if denies(former, arn) && !denies(moved, arn) {
			t.Errorf("%s stops matching after a change of account and region", arn)
		}
	})
}
