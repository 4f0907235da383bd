package wire

import (
	"strings"
	"testing"

	"sqsd/wire/wiretest"
)

func TestPolicyIsStoredVerbatim(t *testing.T) {
	for _, text := range []string{
		"",
		wiretest.Policy(`"Principal":"*"`),
		wiretest.Policy(`"Action":["sqs:*","SQS:sendmessage","sqs:SetQueueAttributes"]`),
		wiretest.Policy(`"Principal":{"AWS":["arn:aws:iam::111111111111:user/dept/Jörg K",` +
			`"arn:aws-cn:sts::111111111111:assumed-role/r/s"],"Service":"sns.amazonaws.com"}`),
		wiretest.Policy(`"Resource":["*","arn:aws:sqs:*:*:jobs-*","arn:aws:sqs:us-east-1:000000000000:${aws:username}",` +
			`"arn:aws:iam::aws:policy/Any","arn:aws:s3:::b/ c"]`),
		wiretest.Policy(`"Condition":{"ArnEquals":{"k":[` + wiretest.List("1", 20) + `]},` +
			`"StringLike":{"aws:SourceAccount":["111111111111","1*"]},` +
			`"DateLessThan":{"aws:CurrentTime":["2030-12-31T23:59:59Z","1924991999"]}}`),
		`{ "Version":"2012-10-17", "Id":"x", ` +
			`"Statement":[ {"Sid":"","Effect":"Deny","NotPrincipal":{"AWS":"*"},"NotAction":"sqs:PurgeQueue"} ] }`,
	} {
		attributes := Pairs{{AttrPolicy, text}}
		if err := canonicalAttributes(attributes, false); err != nil || attributes[0].Value != text {
			t.Errorf("%s became %s, %v", text, attributes[0].Value, err)
		}
	}
}

func TestLintIncompletePolicy(t *testing.T) {
	for text, wantText := range map[string]string{
		wiretest.Policy(`"Conditions":{}`):                  "/Statement/Conditions: unknown element",
		`{"Statement":{"Effect":"Allow","Action":"sqs:*"}}`: "either Principal or NotPrincipal",
		`{"Statement":{"Effect":"Allow","Principal":"*"}}`:  "either Action or NotAction",
	} {
		wantAcceptedWithWarning(t, text, wantText)
	}
}

func TestLintAcceptsTheAccountOfUnsignedRequests(t *testing.T) {
	text := `{"Statement":{"Effect":"Deny","Principal":"*","Action":"sqs:*",` +
		`"Condition":{"StringEquals":{"aws:PrincipalAccount":"anonymous"}}}}`
	if err := LintPolicy(QueueKind, text); err != nil {
		t.Error(err)
	}
}

func wantAcceptedWithWarning(t *testing.T, text, wantText string) {
	t.Helper()
	if _, err := policy(AttrPolicy, text); err != nil {
		t.Errorf("%s is rejected: %v", text, err)
	}
	if err := LintPolicy(QueueKind, text); err == nil || !strings.Contains(err.Error(), wantText) {
		t.Errorf("%s: the warning is %v, want %s", text, err, wantText)
	}
}

// AWS stores such policies. The warning matters because a Deny that never matches does not deny.
func TestLintUnmatchablePolicy(t *testing.T) {
	const shop, jobs = "arn:aws:iam::000000000000:user/shop", "arn:aws:sqs:us-east-1:000000000000:jobs"
	for _, members := range []string{
		`"Principal":{"AWS":"` + shop + ` "}`, `"Principal":{"AWS":["*","arn:aws:iam::000000000000:users/shop"]}`,
		`"Principal":{"AWS":"arn:aws:iam::000000000000:User/shop"}`,
		`"Principal":{"Service":"sns.amazonaws.com "}`, `"Resource":"$QUEUE_ARN"`, `"Principal":{"AWS":"` + shop + `,` + shop + `2"}`,
		`"Resource":"` + jobs + ` "`, `"Resource":"jobs"`, `"Resource":"arn:aws:sqs:US-East-1:000000000000:jobs"`,
		`"Resource":"arn:aws:SQS:*:*:jobs"`,
		`"Resource":"arn:aws:sqs:us-east-1:0000:jobs"`, `"Resource":"` + jobs + `/x"`,
		`"Resource":"arn:aws:sqs::000000000000:jobs"`, `"Resource":"arn:aws:sqs:us-east-1::jobs"`,
		`"Condition":{"stringEquals":{"aws:username":"shop"}}`, `"Condition":{"ArnLike":{"aws:SourceArn":"` + jobs + ` "}}`,
		`"Condition":{"StringEquals":{"aws:username ":"shop"}}`,
		`"Condition":{"StringEquals":{"aws:PrincipalArn":"arn:aws:iam::000000000000:users/shop"}}`,
		`"Condition":{"StringEquals":{"aws:username":"shop "}}`, `"Condition":{"StringEquals":{"aws:SourceAccount":12345678901}}`,
		`"Condition":{"DateLessThan":{"aws:CurrentTime":"20301231"}}`, `"Condition":{"DateLessThan":{"aws:EpochTime":1924991999000}}`,
		`"Condition":{"DateLessThan":{"aws:CurrentTime":"31.12.2030"}}`,
	} {
		wantAcceptedWithWarning(t, wiretest.Policy(members), "statement 1: ")
	}
}

func TestSamePolicy(t *testing.T) {
	const one = `"Sid":"a","Principal":{"AWS":["000000000000","arn:aws:iam::000000000000:user/u"]},"Action":"sqs:SendMessage"`
	for members, want := range map[string]bool{
		`"Sid":"b","Principal":{"AWS":["arn:aws:iam::000000000000:user/u","arn:aws:iam::000000000000:root"]},"Action":["SQS:sendmessage"]`: true,
		strings.Replace(one, "Principal", "NotPrincipal", 1):                                                                               false,
		strings.Replace(one, "Action", "NotAction", 1):                                                                                     false,
		strings.Replace(one, "SendMessage", "ReceiveMessage", 1):                                                                           false,
		strings.Replace(one, "user/u", "user/v", 1):                                                                                        false,
		one + `,"Resource":"*"`: false,
		one + `,"Condition":{"StringEquals":{"aws:username":["u","v"]}}`: false,
	} {
		if got := samePolicy(wiretest.Policy(one), wiretest.Policy(members)); got != want {
			t.Errorf("%s: got %v", members, got)
		}
	}
}

func TestValidateStoredLegacyPolicy(t *testing.T) {
	const old = `{"Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"jobs "}}`
	for _, req := range []Request{
		&CreateQueueRequest{QueueName: "q", Attributes: Pairs{{AttrPolicy, old}}},
		&SetQueueAttributesRequest{Attributes: Pairs{{AttrPolicy, old}}},
	} {
		if err := Validate(req); err == nil {
			t.Errorf("%s: Validate accepted a legacy policy", req.Action())
		}
		if err := ValidateStored(req); err != nil {
			t.Errorf("%s: %v", req.Action(), err)
		}
	}
	if err := ValidateStored(&CreateQueueRequest{QueueName: "q", Attributes: Pairs{{AttrPolicy, "{}"}}}); err == nil {
		t.Error("ValidateStored accepted a policy that no release accepts")
	}
}
