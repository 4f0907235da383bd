package backup

import (
	"testing"

	"sqsd/node/queue"
)

func TestMoveRewritesOnlyTheOldAccountAndRegion(t *testing.T) {
	move := Move{queue.Namespace{Account: "111111111111", Region: "eu-west-1"}, queue.Namespace{Account: "222222222222", Region: "us-east-1"}}
	for text, want := range map[string]string{
		`"arn:aws:sqs:eu-west-1:111111111111:jobs"`: `"arn:aws:sqs:us-east-1:222222222222:jobs"`,
		`"arn:aws:sns:*:111111111111:news"`:         `"arn:aws:sns:*:222222222222:news"`,
		`"arn:aws:sqs:eu-west-1:*:jobs"`:            `"arn:aws:sqs:us-east-1:*:jobs"`,
		`"arn:aws:iam::111111111111:user/shop"`:     `"arn:aws:iam::222222222222:user/shop"`,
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
