package iam

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/wire"
)

const (
	allowAll   = `{"Effect":"Allow","Action":["sqs:*","sns:*"],"Resource":"*"}`
	sendOrBulk = `["sqs:SendMessage","sqs:SendMessageBatch"]`
	oldQueue   = `"arn:aws:sqs:eu-west-1:123456789012:jobs"`
	ownQueue   = `"arn:aws:sqs:us-east-2:111122223333:jobs"`
)

func TestIdentityPoliciesFromAWSKeepTheirMeaning(t *testing.T) {
	const viaKMS = `"Condition":{"StringLike":{"kms:ViaService":"sqs.*.amazonaws.com"}}`
	const byTag = `"Condition":{"StringEquals":{"aws:ResourceTag/team":"${aws:PrincipalTag/team}"}}`
	for _, c := range []struct {
		statements    string
		send, receive Effect
	}{
		{`{"Effect":"Allow","Action":` + sendOrBulk + `,"Resource":"*"}`, Allow, ImplicitDeny},
		{`{"Effect":"Allow","NotAction":` + sendOrBulk + `,"Resource":"*"}`, ImplicitDeny, Allow},
		{allowAll + `,{"Effect":"Deny","Action":` + sendOrBulk + `,"Resource":"*"}`, Deny, Allow},
		{allowAll + `,{"Effect":"Deny","NotAction":` + sendOrBulk + `,"Resource":"*"}`, Allow, Deny},
		{`{"Effect":"Allow","Action":["sqs:*Message","sqs:Change*","sqs:*Batch"],"Resource":"*"}`, Allow, Allow},
		{`{"Effect":"Allow","Action":["sns:Publish","sns:PublishBatch"],"Resource":"*"}`, ImplicitDeny, ImplicitDeny},
		{`{"Effect":"Allow","Action":"kms:Decrypt","Resource":"*",` + viaKMS + `}`, ImplicitDeny, ImplicitDeny},
		{allowAll + `,{"Effect":"Deny","Action":"ec2:*","Resource":"*",` + byTag + `}`, Allow, Allow},
		{allowAll + `,{"Effect":"Deny","NotAction":["sqs:*","sns:*"],"Resource":"*",` + byTag + `}`, Allow, Allow},
		{allowAll + `,{"Effect":"Deny","Action":"*","Resource":"arn:aws:s3:::logs/*",` + byTag + `}`, Allow, Allow},
		{`{"Effect":"Allow","Action":["s3:*","sqs:Send*"],"Resource":["arn:aws:s3:::${aws:username}",` + ownQueue + `]}`, Allow, ImplicitDeny},
		{allowAll + `,{"Effect":"Deny","Action":"*","NotResource":"arn:aws:s3:::${aws:username}"}`, Deny, Deny},
	} {
		p := policy(t, c.statements, home.UserPolicy)
		send, _ := call(t, "web SendMessage jobs none")
		receive, _ := call(t, "web ReceiveMessage jobs none")
		if s, r := p.Evaluate(send).Effect, p.Evaluate(receive).Effect; s != c.send || r != c.receive || p.Warning != nil {
			t.Errorf("%s: got the effects %d and %d, and the warning %v", c.statements, s, r, p.Warning)
		}
	}
}

func TestRejectionSaysWhatToChange(t *testing.T) {
	on := func(key string) string { return `"Resource":"*","Condition":{"StringEquals":{"` + key + `":"x"}}` }
	for elements, says := range map[string]string{
		`"Action":"sqs:SendMessageBatch","Resource":"*"`:                                        "write sqs:SendMessage",
		`"NotAction":["sqs:SendMessage","sqs:DeleteMessageBatch"],"Resource":"*"`:               "write sqs:DeleteMessage",
		`"Action":"sqs:Describe*","Resource":"*"`:                                               "correct its spelling",
		`"Action":"sqs:*","Resource":"arn:aws:sqs:*:*:${aws:username}"`:                         "write the value itself",
		`"Action":"sqs:*","Resource":"arn:aws:*:*:*:${aws:username}"`:                           "write the value itself",
		`"Action":"*","NotResource":"arn:aws:s3:::a","Condition":{"Bool":{"aws:ViaX":"false"}}`: "remove the statement",
		`"Action":["sqs:*","kms:*"],` + on("kms:ViaService"):                                    "a statement of their own",
		`"NotAction":"iam:*",` + on("aws:RequestedRegion"):                                      "ARNs in Resource",
		`"Action":"sns:Publish",` + on("aws:ResourceTag/team"):                                  "ARNs in Resource",
		`"Action":"sqs:*",` + on("aws:SourceVpce"):                                              "aws:SourceIp",
		`"Action":"sqs:*",` + on("aws:PrincipalOrgID"):                                          "aws:PrincipalArn",
	} {
		for _, effect := range []string{"Allow", "Deny"} {
			if _, err := home.UserPolicy(policyOf(`{"Effect":"` + effect + `",` + elements + `}`)); !strings.Contains(fmt.Sprint(err), says) {
				t.Errorf("%s %s: got %v, want %q", effect, elements, err, says)
			}
		}
	}
}

func TestStoredQueuePolicyGainsNothingFromTheToleranceOfIdentityPolicies(t *testing.T) {
	checkStored(t, policyOf(`{"Effect":"Allow","Principal":"*","Action":`+sendOrBulk+`}`), ImplicitDeny, ImplicitDeny, ImplicitDeny)
	const aboutKMS = `{"Effect":"Deny","Principal":"*","Action":"kms:*","Resource":"*","Condition":{"Null":{"kms:ViaService":"true"}}}`
	checkStored(t, policyOf(allowSend, aboutKMS), Deny, Deny, Deny)
}

func TestForeignNameInARestrictionIsReported(t *testing.T) {
	const deny, allow = `"Effect":"Deny","Principal":"*",`, `"Effect":"Allow","Principal":"*",`
	const oldTopic = `{"aws:SourceArn":"arn:aws:sns:eu-west-1:111122223333:news"}}`
	for elements, want := range map[string]string{
		deny + `"Resource":` + oldQueue:                                        "write arn:aws:sqs:us-east-2:111122223333:jobs",
		allow + `"NotResource":` + oldQueue:                                    "write arn:aws:sqs:us-east-2:111122223333:jobs",
		`"Effect":"Deny","Principal":{"AWS":"123456789012"}`:                   "write 111122223333",
		`"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::123456789012:root"}`: "write arn:aws:iam::111122223333:root",
		deny + `"Condition":{"ArnEquals":` + oldTopic:                          "write arn:aws:sns:us-east-2:111122223333:news",
		deny + `"Condition":{"ArnNotEquals":` + oldTopic:                       "<nil>",
		deny + `"Resource":[` + oldQueue + `,` + ownQueue + `]`:                "<nil>",
		deny + `"Resource":"arn:aws:sqs:us-*:*:other"`:                         "<nil>",
		allow + `"Resource":` + oldQueue:                                       "<nil>",

		`"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::111122223333:role/apps/shop"}`:        "write arn:aws:iam::111122223333:role/shop",
		`"Effect":"Deny","Principal":{"AWS":"arn:aws:sts::111122223333:assumed-role/shop/pod"}`: "write arn:aws:iam::111122223333:role/shop",
	} {
		text := policyOf(allowSend, `{"Action":"sqs:*",`+elements+`}`)
		if got := NewCache(home).Warning(wire.Queue("jobs"), text); !strings.HasSuffix(fmt.Sprint(got), want) {
			t.Errorf("%s: got %v, want %s", elements, got, want)
		}
	}
}

func TestIdentityPolicyForAnotherAccountIsReported(t *testing.T) {
	const onOld = `","Action":"sqs:*","Resource":` + oldQueue + `}`
	for statements, isReported := range map[string]bool{
		`{"Effect":"Allow` + onOld: true, allowAll + `,{"Effect":"Deny` + onOld: true, allowAll + `,{"Effect":"Allow` + onOld: false,
	} {
		if got := policy(t, statements, home.UserPolicy).Warning; (got != nil) != isReported {
			t.Errorf("%s: got %v", statements, got)
		}
	}
}

func TestRoleHasNoUserName(t *testing.T) {
	p := policy(t, `{"Effect":"Allow","Action":"*","Resource":"*","Condition":{"Null":{"aws:username":"true"}}}`, home.UserPolicy)
	for principal, want := range map[string]Effect{home.UserARN("web"): ImplicitDeny, "arn:aws:iam::111122223333:role/web": Allow} {
		c := &Request{Permission: Permission{Action: "SendMessage"}, By: &wire.Access{Principal: principal}}
		if got := p.Evaluate(c); got.Effect != want {
			t.Errorf("%s: got %+v", principal, got)
		}
	}
}
