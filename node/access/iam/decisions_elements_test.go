package iam

var elementRules = []rule{
	{"Policy evaluation for requests within a single account: nothing allows", "", "", `
		web SendMessage jobs none
		web ListQueues * none
		anyone SendMessage jobs none`},
	{"Policy evaluation for requests within a single account: the user's policy is enough",
		`{"Effect":"Allow","Action":"sqs:SendMessage","Resource":"*"}`, "", `
		web SendMessage jobs allow
		web SendMessage other allow
		web ReceiveMessage jobs none
		web DeleteQueue jobs none
		anyone SendMessage jobs none`},
	{"Policy evaluation for requests within a single account: the resource's policy is enough", "",
		`{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::111122223333:user/web"},"Action":"sqs:SendMessage","Resource":"*"}`, `
		web SendMessage jobs allow
		web ReceiveMessage jobs none
		ops SendMessage jobs none
		anyone SendMessage jobs none`},
	{"Policy evaluation for requests within a single account: an explicit deny of the resource's policy overrides",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`,
		`{"Effect":"Deny","Principal":"*","Action":"sqs:DeleteQueue"}`, `
		web DeleteQueue jobs deny
		web PurgeQueue jobs allow
		anyone DeleteQueue jobs deny
		anyone PurgeQueue jobs none`},
	{"Policy evaluation for requests within a single account: an explicit deny of the user's policy overrides",
		`{"Effect":"Deny","Action":"sqs:PurgeQueue","Resource":"*"}`,
		`{"Effect":"Allow","Principal":"*","Action":"sqs:*"}`, `
		web PurgeQueue jobs deny
		web SendMessage jobs allow
		anyone PurgeQueue jobs allow`},
	{"How AWS enforcement code logic evaluates requests: deny evaluation comes first, in whatever order",
		`{"Effect":"Deny","Action":"sqs:Send*","Resource":"*"},{"Effect":"Allow","Action":"*","Resource":"*"},
		{"Effect":"Deny","Action":"sqs:DeleteMessage","Resource":"*"}`, "", `
		web SendMessage jobs deny
		web DeleteMessage jobs deny
		web ReceiveMessage jobs allow`},

	{"IAM JSON policy elements: Action: the case does not matter",
		`{"Effect":"Allow","Action":["SQS:sendmessage","sqs:RECEIVEMESSAGE"],"Resource":"*"}`, "", `
		web SendMessage jobs allow
		web ReceiveMessage jobs allow
		web DeleteMessage jobs none`},
	{"IAM JSON policy elements: Action: wildcards",
		`{"Effect":"Allow","Action":["sqs:Get*","sqs:*Permission","sqs:ListQueue?"],"Resource":"*"}`, "", `
		web GetQueueAttributes jobs allow
		web GetQueueUrl jobs allow
		web AddPermission jobs allow
		web RemovePermission jobs allow
		web ListQueues * allow
		web ListQueueTags jobs none
		web SetQueueAttributes jobs none`},
	{"IAM JSON policy elements: Action: all of a service",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`, "", `
		web CreateQueue jobs allow
		web StartMessageMoveTask jobs allow
		web UntagQueue jobs allow`},
	{"IAM JSON policy elements: Action: those of other services",
		`{"Effect":"Allow","Action":["sns:*","s3:GetObject"],"Resource":"*"}`, "", `
		web SendMessage jobs none
		web GetQueueUrl jobs none`},
	{"IAM JSON policy elements: NotAction with Allow",
		`{"Effect":"Allow","NotAction":["sqs:Delete*","sqs:PurgeQueue"],"Resource":"*"}`, "", `
		web SendMessage jobs allow
		web CreateQueue jobs allow
		web DeleteQueue jobs none
		web DeleteMessage jobs none
		web PurgeQueue jobs none`},
	{"IAM JSON policy elements: NotAction with Deny",
		`{"Effect":"Deny","NotAction":"sqs:SendMessage","Resource":"*"},{"Effect":"Allow","Action":"*","Resource":"*"}`, "", `
		web SendMessage jobs allow
		web ReceiveMessage jobs deny`},
	{"IAM JSON policy elements: NotAction of another service leaves out nothing here",
		`{"Effect":"Allow","NotAction":"iam:*","Resource":"*"}`, "", `
		web SendMessage jobs allow
		web DeleteQueue jobs allow`},

	{"IAM JSON policy elements: Resource: one queue",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"arn:aws:sqs:us-east-2:111122223333:jobs"}`, "", `
		web SendMessage jobs allow
		web SendMessage jobs2 none
		web SendMessage Jobs none
		web SendMessage job none`},
	{"IAM JSON policy elements: Resource: wildcards in a name",
		`{"Effect":"Allow","Action":"sqs:*","Resource":["arn:aws:sqs:us-east-2:111122223333:team-*","arn:aws:sqs:*:111122223333:q?"]}`, "", `
		web SendMessage team-a allow
		web SendMessage team- allow
		web SendMessage steam-a none
		web SendMessage q1 allow
		web SendMessage q none
		web SendMessage q12 none`},
	{"IAM JSON policy elements: Resource: several wildcards",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"arn:aws:sqs:us-east-2:111122223333:*-a*b*.fifo"}`, "", `
		web SendMessage x-ab.fifo allow
		web SendMessage x-a-cab.fifo allow
		web SendMessage -aXbY.fifo allow
		web SendMessage x-ba.fifo none
		web SendMessage x-ab none
		web SendMessage ab.fifo none`},
	{"IAM JSON policy elements: Resource: a wildcard stays in its segment",
		`{"Effect":"Allow","Action":"sqs:*","Resource":["arn:*:jobs","arn:aws:*:jobs"]}`, "", `
		web SendMessage jobs none`},
	{"IAM JSON policy elements: Resource: a wildcard at the end goes on behind its segment",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"arn:aws:sqs:*"}`, "", `
		web SendMessage jobs allow
		web CreateQueue new allow`},
	{"IAM identifiers: an ARN whose end is missing",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"},
		{"Effect":"Deny","Action":"sqs:DeleteQueue","Resource":"arn:aws:sqs"},
		{"Effect":"Deny","Action":"sqs:PurgeQueue","Resource":["arn:aws:sqs:us-east-2:111122223333","arn:aws:sns"]},
		{"Effect":"Deny","Action":"sqs:TagQueue","Resource":"arn:aws:sqs:eu-west-1"}`, "", `
		web DeleteQueue jobs deny
		web PurgeQueue jobs deny
		web TagQueue jobs allow`},
	{"IAM JSON policy elements: Resource: other regions, accounts and services",
		`{"Effect":"Allow","Action":"sqs:*","Resource":["arn:aws:sqs:eu-west-1:111122223333:jobs","arn:aws:sqs:us-east-2:444455556666:jobs",
		"arn:aws:sns:us-east-2:111122223333:jobs","arn:aws-cn:sqs:us-east-2:111122223333:jobs"]}`, "", `
		web SendMessage jobs none`},
	{"IAM JSON policy elements: NotResource with Deny",
		`{"Effect":"Deny","Action":"sqs:*","NotResource":"arn:aws:sqs:us-east-2:111122223333:mine-*"},
		{"Effect":"Allow","Action":"*","Resource":"*"}`,
		"", `
		web SendMessage mine-1 allow
		web SendMessage jobs deny`},
	{"IAM JSON policy elements: NotResource with Allow",
		`{"Effect":"Allow","Action":"sqs:SendMessage",
		"NotResource":["arn:aws:sqs:us-east-2:111122223333:secret","arn:aws:sqs:us-east-2:444455556666:jobs"]}`,
		"", `
		web SendMessage jobs allow
		web SendMessage secret none
		web ReceiveMessage jobs none`},
	{"IAM JSON policy elements: Resource: in the policy of a queue", "",
		`{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"arn:aws:sqs:us-east-2:111122223333:jobs"}`, `
		web SendMessage jobs allow
		anyone SendMessage jobs allow
		web SendMessage other none`},

	{"AWS JSON policy elements: Principal: all principals", "",
		`{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage"}`, `
		web SendMessage jobs allow
		ops SendMessage jobs allow
		anyone SendMessage jobs allow
		anyone ReceiveMessage jobs none`},
	{"Amazon SQS API reference: AddPermission: cross-account permissions do not apply to some actions", "",
		`{"Effect":"Allow","Principal":"*","Action":"sqs:*"}`, `
		anyone SendMessage jobs allow
		anyone PurgeQueue jobs allow
		anyone DeleteQueue jobs none
		anyone SetQueueAttributes jobs none
		anyone AddPermission jobs none
		anyone StartMessageMoveTask jobs none
		web DeleteQueue jobs allow
		web SetQueueAttributes jobs allow`},
	{"AWS JSON policy elements: Principal: * for AWS is the same for anonymous callers", "",
		`{"Effect":"Allow","Principal":{"AWS":"*"},"Action":"sqs:SendMessage"}`, `
		web SendMessage jobs allow
		anyone SendMessage jobs allow`},
	{"AWS JSON policy elements: Principal: IAM users", "",
		`{"Effect":"Allow","Principal":{"AWS":["arn:aws:iam::111122223333:user/web","arn:aws:iam::111122223333:user/ops"]},"Action":"sqs:*"}`, `
		web SendMessage jobs allow
		ops SendMessage jobs allow
		Web SendMessage jobs none
		batch SendMessage jobs none
		anyone SendMessage jobs none`},
	{"AWS JSON policy elements: Principal: an account delegates to its users' policies",
		`{"Effect":"Allow","Action":"sqs:SendMessage","Resource":"*"}`,
		`{"Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":"sqs:*"}`, `
		web SendMessage jobs allow
		web ReceiveMessage jobs none
		anyone SendMessage jobs none`},
	{"Custom Amazon SQS access policy language examples: deny access to an account",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`,
		`{"Effect":"Deny","Principal":{"AWS":"arn:aws:iam::111122223333:root"},"Action":["sqs:SendMessage","sqs:ReceiveMessage"]}`, `
		web SendMessage jobs deny
		ops ReceiveMessage jobs deny
		web DeleteMessage jobs allow
		anyone SendMessage jobs none`},
	{"AWS JSON policy elements: Principal: other accounts, roles and services", "",
		`{"Effect":"Allow","Principal":{"AWS":["444455556666","arn:aws:iam::444455556666:user/web","arn:aws:iam::111122223333:role/web"],
		"Service":"sns.amazonaws.com","Federated":"accounts.google.com"},"Action":"sqs:*"}`, `
		web SendMessage jobs none
		anyone SendMessage jobs none`},
	{"AWS JSON policy elements: NotPrincipal with Deny, with the account of the one who is left out",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`,
		`{"Effect":"Deny","NotPrincipal":{"AWS":["arn:aws:iam::111122223333:user/bob","arn:aws:iam::111122223333:root"]},"Action":"sqs:*"}`, `
		bob SendMessage jobs allow
		web SendMessage jobs deny
		anyone SendMessage jobs deny`},
	{"AWS JSON policy elements: NotPrincipal with Allow gives to all others", "",
		`{"Effect":"Allow","NotPrincipal":{"AWS":"arn:aws:iam::111122223333:user/bob"},"Action":"sqs:SendMessage"}`, `
		bob SendMessage jobs none
		web SendMessage jobs allow
		anyone SendMessage jobs allow`},
	{"AWS JSON policy elements: NotPrincipal with Allow and an account", "",
		`{"Effect":"Allow","NotPrincipal":{"AWS":"111122223333"},"Action":"sqs:SendMessage"}`, `
		web SendMessage jobs none
		anyone SendMessage jobs allow`},
	{"AWS JSON policy elements: NotPrincipal of a service leaves out nobody here",
		`{"Effect":"Allow","Action":"sqs:*","Resource":"*"}`,
		`{"Effect":"Deny","NotPrincipal":{"Service":"sns.amazonaws.com"},"Action":"sqs:SendMessage"}`, `
		web SendMessage jobs deny
		web ReceiveMessage jobs allow`},
	{"IAM JSON policy elements: Statement: several statements are alternatives",
		`{"Effect":"Allow","Action":"sqs:SendMessage","Resource":"arn:aws:sqs:us-east-2:111122223333:a"},
		{"Effect":"Allow","Action":"sqs:ReceiveMessage","Resource":"arn:aws:sqs:us-east-2:111122223333:b"}`, "", `
		web SendMessage a allow
		web ReceiveMessage b allow
		web SendMessage b none
		web ReceiveMessage a none`},
	{"Custom Amazon SQS access policy language examples: an account for some time, from some addresses",
		`{"Effect":"Allow","Action":["sqs:GetQueueUrl"],"Resource":"*"}`,
		`{"Sid":"1","Effect":"Allow","Principal":{"AWS":["arn:aws:iam::111122223333:user/web"]},"Action":["sqs:SendMessage","sqs:ReceiveMessage"],
		"Resource":"arn:aws:sqs:us-east-2:111122223333:jobs","Condition":{"DateLessThan":{"AWS:CurrentTime":"2026-06-30T12:00Z"},
		"IpAddress":{"AWS:SourceIp":"203.0.113.0/24"}}}`, `
		web SendMessage jobs allow
		web ReceiveMessage jobs allow
		web GetQueueUrl jobs allow
		web DeleteMessage jobs none
		web SendMessage jobs from=192.0.2.1 none
		web SendMessage jobs at=2026-07-01 none
		web GetQueueUrl jobs at=2026-07-01 from=192.0.2.1 allow
		web SendMessage other none
		ops SendMessage jobs none
		ops GetQueueUrl jobs allow
		anyone SendMessage jobs none`},
}
