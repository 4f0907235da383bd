package iam

// allowIf returns a queue policy that allows all sends on a condition, and denyIf one that denies them.
func allowIf(condition string) string {
	return `{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Condition":{` + condition + `}}`
}

func denyIf(condition string) string {
	return `{"Effect":"Deny","Principal":"*","Action":"sqs:SendMessage","Condition":{` + condition + `}}`
}

const all = `{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`

var conditionRules = []rule{
	{"IAM JSON policy elements: Condition operators: IpAddress", "", allowIf(`"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}`), `
		web SendMessage jobs allow
		anyone SendMessage jobs allow
		web SendMessage jobs from=203.0.113.255 allow
		web SendMessage jobs from=203.0.114.0 none
		web SendMessage jobs from=2001:db8::1 none`},
	{"IAM JSON policy elements: Condition operators: an address without prefix is one address", "",
		allowIf(`"IpAddress":{"aws:SourceIp":["203.0.113.7","2001:db8::/32"]}`), `
		web SendMessage jobs allow
		web SendMessage jobs from=203.0.113.8 none
		web SendMessage jobs from=2001:db8::1 allow
		web SendMessage jobs from=2001:db9::1 none`},
	{"IAM JSON policy elements: Condition operators: NotIpAddress", all,
		denyIf(`"NotIpAddress":{"aws:SourceIp":["10.0.0.0/8","203.0.113.0/24"]}`), `
		web SendMessage jobs allow
		web SendMessage jobs from=10.1.2.3 allow
		web SendMessage jobs from=192.0.2.1 deny`},
	{"IAM JSON policy elements: Condition operators: Bool", all, denyIf(`"Bool":{"aws:SecureTransport":"false"}`), `
		web SendMessage jobs deny
		web SendMessage jobs tls allow
		web ReceiveMessage jobs allow`},
	{"IAM JSON policy elements: Condition operators: Bool without quotes", "", allowIf(`"Bool":{"aws:SecureTransport":true}`), `
		web SendMessage jobs none
		web SendMessage jobs tls allow`},
	{"IAM JSON policy elements: Condition operators: StringEquals", "", allowIf(`"StringEquals":{"aws:username":["web","ops"]}`), `
		web SendMessage jobs allow
		ops SendMessage jobs allow
		Web SendMessage jobs none
		web2 SendMessage jobs none
		anyone SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: StringNotEquals", "", allowIf(`"StringNotEquals":{"aws:username":["web","ops"]}`), `
		web SendMessage jobs none
		ops SendMessage jobs none
		batch SendMessage jobs allow`},
	{"IAM JSON policy elements: Condition operators: StringEqualsIgnoreCase", "", allowIf(`"StringEqualsIgnoreCase":{"aws:username":"WEB"}`), `
		web SendMessage jobs allow
		Web SendMessage jobs allow
		ops SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: StringNotEqualsIgnoreCase", "",
		allowIf(`"StringNotEqualsIgnoreCase":{"aws:username":"WEB"}`), `
		web SendMessage jobs none
		ops SendMessage jobs allow`},
	{"IAM JSON policy elements: Condition operators: StringLike", "", allowIf(`"StringLike":{"aws:username":["team-?","*.ops"]}`), `
		team-a SendMessage jobs allow
		team-ab SendMessage jobs none
		x.ops SendMessage jobs allow
		ops SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: StringNotLike", all, denyIf(`"StringNotLike":{"aws:username":"team-*"}`), `
		team-a SendMessage jobs allow
		web SendMessage jobs deny`},
	{"IAM JSON policy elements: Condition operators: StringEquals knows no wildcards", "", allowIf(`"StringEquals":{"aws:username":"*"}`), `
		web SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: ArnLike", "",
		allowIf(`"ArnLike":{"aws:PrincipalArn":"arn:aws:iam::111122223333:user/team-*"}`), `
		team-a SendMessage jobs allow
		web SendMessage jobs none
		anyone SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: ArnEquals is the same as ArnLike", "",
		allowIf(`"ArnEquals":{"aws:PrincipalArn":"arn:aws:iam::*:user/w?b"}`), `
		web SendMessage jobs allow
		wb SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: ArnLike checks each part, StringLike the whole", "",
		allowIf(`"ArnLike":{"aws:PrincipalArn":"arn:aws:*:user/web"}`) + `,` +
			`{"Effect":"Allow","Principal":"*","Action":"sqs:ReceiveMessage",
			"Condition":{"StringLike":{"aws:PrincipalArn":"arn:aws:*:user/web"}}}`, `
		web SendMessage jobs none
		web ReceiveMessage jobs allow`},
	{"AWS JSON policy elements: Principal: ArnNotEquals in the place of NotPrincipal", all,
		denyIf(`"ArnNotEquals":{"aws:PrincipalArn":"arn:aws:iam::111122223333:user/web"}`), `
		web SendMessage jobs allow
		ops SendMessage jobs deny
		anyone SendMessage jobs deny`},
	{"IAM JSON policy elements: Condition operators: DateLessThan", "", allowIf(`"DateLessThan":{"AWS:CurrentTime":"2026-06-30T12:00Z"}`), `
		web SendMessage jobs allow
		web SendMessage jobs at=2026-06-30T11:59:59Z allow
		web SendMessage jobs at=2026-06-30T12:00:00Z none
		web SendMessage jobs at=2027-01-01 none`},
	{"IAM JSON policy elements: Condition operators: the other dates", "", allowIf(
		`"DateGreaterThanEquals":{"aws:CurrentTime":"2026-06-01"},"DateLessThanEquals":{"aws:CurrentTime":"2026-06-30T00:00:00Z"}`), `
		web SendMessage jobs allow
		web SendMessage jobs at=2026-06-01 allow
		web SendMessage jobs at=2026-06-30 allow
		web SendMessage jobs at=2026-05-31T23:59:59Z none
		web SendMessage jobs at=2026-06-30T00:00:01Z none`},
	{"IAM JSON policy elements: Condition operators: DateGreaterThan, DateEquals, DateNotEquals", all, denyIf(
		`"DateGreaterThan":{"aws:CurrentTime":"2026-01-01"},"DateNotEquals":{"aws:CurrentTime":"2026-07-01"}`) + `,` +
		denyIf(`"DateEquals":{"aws:CurrentTime":"2025-12-24"}`), `
		web SendMessage jobs deny
		web SendMessage jobs at=2026-01-01 allow
		web SendMessage jobs at=2026-07-01 allow
		web SendMessage jobs at=2025-12-24 deny`},
	{"AWS global condition context keys: aws:EpochTime", "", allowIf(`"DateLessThan":{"aws:EpochTime":1781524800}`), `
		web SendMessage jobs at=2026-06-15T11:59:59Z allow
		web SendMessage jobs at=2026-06-15T12:00:00Z none`},

	{"IAM JSON policy elements: Condition: all operators and keys must match", "",
		allowIf(`"IpAddress":{"aws:SourceIp":"203.0.113.0/24"},"Bool":{"aws:SecureTransport":"true"},"StringEquals":{"aws:username":"web"}`), `
		web SendMessage jobs tls allow
		web SendMessage jobs none
		ops SendMessage jobs tls none
		web SendMessage jobs tls from=192.0.2.1 none`},
	{"IAM JSON policy elements: Condition: the case of keys does not matter", "", allowIf(`"StringEquals":{"AWS:UserName":"web"}`), `
		web SendMessage jobs allow
		ops SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: a key that is absent does not match", "",
		allowIf(`"ArnEquals":{"aws:SourceArn":"arn:aws:sns:us-east-2:111122223333:topic"}`), `
		web SendMessage jobs none
		anyone SendMessage jobs none`},
	{"IAM JSON policy elements: Condition operators: a key that is absent matches where it must not be like the value", "",
		allowIf(`"StringNotEquals":{"aws:SourceAccount":"444455556666"}`), `
		web SendMessage jobs allow
		anyone SendMessage jobs allow`},
	{"IAM JSON policy elements: Condition operators: …IfExists", all, denyIf(`"StringEqualsIfExists":{"aws:username":"web"}`), `
		web SendMessage jobs deny
		ops SendMessage jobs allow
		anyone SendMessage jobs deny`},
	{"IAM JSON policy elements: Condition operators: …IfExists with what is always there", "",
		allowIf(`"IpAddressIfExists":{"aws:SourceIp":"203.0.113.0/24"},"ArnLikeIfExists":{"aws:SourceArn":"arn:aws:sns:*"}`), `
		web SendMessage jobs allow
		web SendMessage jobs from=192.0.2.1 none`},
	{"IAM JSON policy elements: Condition operators: Null", all,
		denyIf(`"Null":{"aws:username":"true"}`) + `,
		{"Effect":"Deny","Principal":"*","Action":"sqs:ReceiveMessage","Condition":{"Null":{"aws:username":false}}}`, `
		web SendMessage jobs allow
		anyone SendMessage jobs deny
		web ReceiveMessage jobs deny
		anyone ReceiveMessage jobs none`},
	{"AWS global condition context keys: aws:PrincipalAccount", "", allowIf(`"StringEquals":{"aws:PrincipalAccount":"111122223333"}`), `
		web SendMessage jobs allow
		anyone SendMessage jobs none`},
	{"AWS global condition context keys: aws:PrincipalAccount is in all requests", "",
		allowIf(`"StringEqualsIfExists":{"aws:PrincipalAccount":"111122223333"}`), `
		web SendMessage jobs allow
		anyone SendMessage jobs none`},
	{"AWS global condition context keys: aws:PrincipalAccount of an anonymous request", "",
		allowIf(`"Bool":{"aws:SecureTransport":false}`) + "," + denyIf(`"StringEquals":{"aws:PrincipalAccount":"anonymous"}`), `
		web SendMessage jobs allow
		anyone SendMessage jobs deny`},
	{"IAM JSON policy elements: Condition: in the policy of a user",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*","Condition":{"IpAddress":{"aws:SourceIp":"203.0.113.0/24"}}}`, "", `
		web SendMessage jobs allow
		web SendMessage jobs from=192.0.2.1 none`},
}
