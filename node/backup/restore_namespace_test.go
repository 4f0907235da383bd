package backup

import (
	"bytes"
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

func TestMoveRewritesOnlyTheOldAccountAndRegion(t *testing.T) {
	move := Move{queue.Namespace{Account: "111111111111", Region: "eu-west-1"}, queue.Namespace{Account: "222222222222", Region: "us-east-1"}}
	for text, want := range map[string]string{
		`"arn:aws:sqs:eu-west-1:111111111111:jobs"`: `"arn:aws:sqs:us-east-1:222222222222:jobs"`,
		`"arn:aws:sns:*:111111111111:news"`:         `"arn:aws:sns:*:222222222222:news"`,
		`"arn:aws:sqs:eu-west-1:*:jobs"`:            `"arn:aws:sqs:us-east-1:*:jobs"`,
		`"arn:aws:iam::111111111111:user/shop"`:     `"arn:aws:iam::222222222222:user/shop"`,
		`"arn:aws:sqs:eu-west-1:*"`:                 `"arn:aws:sqs:us-east-1:*"`,
		`"arn:aws:sqs:eu-west-1:111111111111"`:      `"arn:aws:sqs:us-east-1:222222222222"`,
		`["arn:aws:sqs:eu-west-1","arn:*"]`:         `["arn:aws:sqs:us-east-1","arn:*"]`,
		`"arn:aws:sqs:eu-west-1:333333333333"`:      `"arn:aws:sqs:eu-west-1:333333333333"`,
		`["111111111111","333333333333"]`:           `["222222222222","333333333333"]`,
		`"sns.eu-west-1.amazonaws.com"`:             `"sns.us-east-1.amazonaws.com"`,
		`"arn:aws:sqs:eu-west-1:333333333333:jobs"`: `"arn:aws:sqs:eu-west-1:333333333333:jobs"`,
		`"arn:aws:sqs:us-east-1:111111111111:jobs"`: `"arn:aws:sqs:us-east-1:111111111111:jobs"`,
	} {
		if got := move.Policy(text); got != want {
			t.Errorf("%s becomes %s, want %s", text, got, want)
		}
	}
}

func TestImportStopsForEachRestrictionThatTheMoveDisables(t *testing.T) {
	arn := func(region string) string { return `"` + wire.QueueARN(region, wire.DefaultAccount, jobs) + `"` }
	deny := func(resources string) string {
		return `{"Effect":"Deny","Principal":"*","Action":"sqs:*","Resource":[` + resources + `]}`
	}
	const misspelled = `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMesage"}`
	const unknown = `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Comment":"x"}`

	for statements, isProblem := range map[string]bool{
		deny(arn("r*")):                          true,
		misspelled + "," + deny(arn("r*")):       true,
		unknown + "," + deny(arn("r*")):          true,
		deny(arn("other") + "," + arn("r*")):     true,
		deny(`"arn:aws:sqs:r*"`):                 true,
		deny(`"arn:aws:sqs:r:*"`):                false,
		misspelled + "," + deny(arn("r")):        false,
		deny(arn("other")):                       false,
		deny(arn("r*") + "," + arn("us-east-1")): false,
	} {
		source := newTestCluster(t, 2)
		source.fill(jobs, 0, pairs(wire.AttrPolicy, `{"Statement":[`+statements+`]}`)...)
		target := newTestCluster(t, 2).cluster()
		target.Region = "us-east-1"
		got, err := Restore(t.Context(), target, Selection{DryRun: true}, bytes.NewReader(source.backup(Options{}, 0, 1)))
		if err != nil || (got.Problems != nil) != isProblem {
			t.Errorf("%s: got %q, %v", statements, got.Problems, err)
		}
	}
}
