package iam

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

var topicAccount = Account{ID: "111122223333", Region: "us-east-2"}

func TestTopicAccessRequiresExplicitSNSAction(t *testing.T) {
	for statement, want := range map[string]Effect{
		`"Effect":"Allow","Action":"sns:Publish","Resource":"arn:aws:sns:*:*:n*"`:   Allow,
		`"Effect":"Allow","Action":"SNS:*","Resource":"*"`:                          Allow,
		`"Effect":"Allow","Action":"sns:Publish","Resource":"arn:aws:sqs:*:*:news"`: ImplicitDeny,
		`"Effect":"Allow","Action":"sns:ConfirmSubscription","Resource":"*"`:        ImplicitDeny,
		`"Effect":"Allow","Action":"*","Resource":"*"`:                              ImplicitDeny,
		`"Effect":"Allow","NotAction":"sqs:DeleteQueue","Resource":"*"`:             ImplicitDeny,
		`"Effect":"Deny","Action":"*","Resource":"*"`:                               Deny,
		`"Effect":"Deny","NotAction":"sqs:*","Resource":"*"`:                        Deny,
		`"Effect":"Deny","NotAction":"sns:Publish","Resource":"*"`:                  ImplicitDeny,
	} {
		p, err := topicAccount.UserPolicy(`{"Statement":{` + statement + `}}`)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Evaluate(&Request{Permission: Permission{Action: "sns:Publish", Name: "news"}, By: &wire.Access{}}).Effect; got != want {
			t.Errorf("%s: effect %d, want %d", statement, got, want)
		}
	}
}

func TestDefaultTopicPolicyGrantsNothing(t *testing.T) {
	p, err := topicAccount.QueuePolicy(wire.DefaultTopicPolicy(wire.TopicARN(topicAccount.Region, topicAccount.ID, "news")))
	if err != nil {
		t.Fatal(err)
	}
	by := &wire.Access{Principal: topicAccount.UserARN("shop")}
	if got := p.Evaluate(&Request{Permission: Permission{Action: "sns:Publish", Name: "news"}, By: by}); got.Effect != ImplicitDeny {
		t.Errorf("got %+v", got)
	}
}

func TestQueuePolicyMustAllowACopy(t *testing.T) {
	const fromNews = `,"Condition":{"ArnEquals":{"aws:SourceArn":"arn:aws:sns:us-east-2:111122223333:news"}}`
	for elements, want := range map[string][2]bool{ // from the topics news and other
		`"Principal":{"Service":"sns.amazonaws.com"}` + fromNews: {true, false},
		`"Principal":"*"` + fromNews:                             {true, false},
		`"Principal":{"Service":"sns.amazonaws.com"}`:            {true, true},
		`"Principal":{"Service":"s3.amazonaws.com"}`:             {false, false},
		`"Principal":{"AWS":"111122223333"}`:                     {false, false},
	} {
		c, policy := NewCache(topicAccount), `{"Statement":{"Effect":"Allow","Action":"sqs:SendMessage",`+elements+`}}`
		allows := c.CopyAuthorizer(time.Now)
		if got := [2]bool{allows("news", "jobs", policy), allows("other", "jobs", policy)}; got != want {
			t.Errorf("%s: got %v, want %v", elements, got, want)
		}
	}
}

func TestPoliciesOfCommonToolsAllowOnlyTheirTopic(t *testing.T) {
	const service, news = `{"Service":"sns.amazonaws.com"}`, `"arn:aws:sns:us-east-2:111122223333:news"`
	const source = `{"aws:SourceArn":` + news + `}`
	for tool, c := range map[string]struct{ principal, condition string }{
		"CDK":            {service, `"ArnEquals":` + source},
		"SAM, Terraform": {`"*"`, `"ArnEquals":` + source},
		"AWS console":    {`{"AWS":"*"}`, `"ArnLike":` + source},
		"MassTransit":    {service, `"ArnLike":{"aws:SourceArn":["arn:aws:sns:us-east-2:111122223333:a",` + news + `]}`},
		"Dapr":           {service, `"ForAllValues:ArnEquals":{"aws:SourceArn":[` + news + `]}`},
		"any value":      {`"*"`, `"ForAnyValue:StringEquals":` + source},
		"account":        {`"*"`, `"StringEquals":{"aws:SourceAccount":111122223333},"ArnLike":` + source},
		"owner":          {`"*"`, `"StringEquals":{"AWS:SourceOwner":"111122223333"},"ArnLike":` + source},
		"any region":     {service, `"ArnLike":{"aws:SourceArn":"arn:*:sns:*:111122223333:ne*"}`},
		"opt-in region":  {`{"Service":["sns.us-east-2.amazonaws.com"]}`, `"ArnEquals":` + source},
	} {
		cache, policy := NewCache(topicAccount), `{"Version":"2012-10-17","Statement":[
			{"Effect":"Deny","Principal":{"AWS":"*"},"Action":"sqs:*","Condition":{"Bool":{"aws:SecureTransport":"false"}}},
			{"Sid":"","Effect":"Allow","Action":"SQS:SendMessage","Resource":"arn:aws:sqs:us-east-2:111122223333:jobs",
			 "Principal":`+c.principal+`,"Condition":{`+c.condition+`}}]}`
		allows := cache.CopyAuthorizer(time.Now)
		send := &Request{Permission: Permission{Action: "SendMessage", Name: "jobs"}, By: &wire.Access{Secure: true}}
		got := [...]bool{allows("news", "jobs", policy), allows("other", "jobs", policy), cache.Policy(policy).Evaluate(send).Effect == Allow}
		if warning := cache.Warning(wire.Queue("jobs"), policy); got != [3]bool{true} || warning != nil {
			t.Errorf("%s: allows its topic, another, and a client: %v; warning: %v", tool, got, warning)
		}
	}
}

func TestEndpointAndProtocolConditionKeysAreSetOnlyForSubscribe(t *testing.T) {
	subscribe := func(partition, queue string) Permission {
		return PermissionOf(&wire.SubscribeRequest{Protocol: "SQS", Endpoint: "arn:" + partition + ":sqs:us-east-2:111122223333:" + queue})
	}
	needs := [...]Permission{subscribe("aws", "jobs"), subscribe("aws-cn", "jobs"), subscribe("aws", "mail"), {Action: "sns:Publish"}}
	for condition, want := range map[string][len(needs)]bool{
		`"StringLike":{"sns:Endpoint":"arn:aws:sqs:*:jobs"}`:    {true, true, false, false},
		`"StringEquals":{"SNS:protocol":"sqs"}`:                 {true, true, true, false},
		`"StringNotEquals":{"sns:Protocol":"sqs"}`:              {false, false, false, true},
		`"ForAllValues:StringLike":{"sns:Endpoint":"*:jobs"}`:   {true, true, false, true},
		`"ForAnyValue:StringNotLike":{"sns:Endpoint":"*:jobs"}`: {false, false, true, false},
	} {
		p, err := topicAccount.UserPolicy(`{"Statement":{"Effect":"Deny","Action":"sns:*","Resource":"*","Condition":{` + condition + `}}}`)
		if err != nil {
			t.Fatal(err)
		}
		for i, need := range needs {
			if got := p.Evaluate(&Request{Permission: need, By: &wire.Access{}}).Effect == Deny; got != want[i] {
				t.Errorf("%s applies to %v: %v", condition, need, got)
			}
		}
	}
}

func TestTopicPolicyWarnsOnlyOnMisconfiguration(t *testing.T) {
	deny := func(rest string) string {
		return `{"Statement":{"Effect":"Deny","Principal":"*","Action":` + rest + `}}`
	}
	news := wire.Topic("news")
	for _, c := range []struct{ policy, want string }{
		{`{"Statement":[]}`, "<nil>"},
		{wire.DefaultTopicPolicy(topicAccount.ARN(news)), "<nil>"},
		{deny(`["*","SNS:Receive","sns:Get*","sns:ConfirmSubscription"]`), "<nil>"},
		{deny(`"sns:Publsh"`), "matches no SNS permission"},
		{deny(`"sns:PublishBatch"`), "matches no SNS permission"},
		{deny(`"sns:Publish "`), "extra space"},
		{deny(`"sqs:SendMessage"`), "no effect on a topic"},
		{deny(`"sns:*","Resource":"arn:aws:sqs:*:*:news"`), "no statement has the Resource arn:aws:sns:"},
		{deny(`"sns:*","Resource":"arn:aws:sns:*:1111:news"`), "invalid resource"},
		{deny(`"sns:*","Condition":{"StringEquals":{"sns:Protocol":"SQS"}}`), "not a protocol"},
	} {
		if got := fmt.Sprint(NewCache(topicAccount).Warning(news, c.policy)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.policy, got, c.want)
		}
	}
}
