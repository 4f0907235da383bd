package iam

import (
	"testing"
	"time"

	"sqsd/wire"
)

var topicAccount = Account{ID: "111122223333", Region: "us-east-2"}

func TestOnlyAnSNSActionAllowsATopic(t *testing.T) {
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
		if got := p.Evaluate(&Request{Permission: Permission{"sns:Publish", "news"}, By: &wire.Access{}}).Effect; got != want {
			t.Errorf("%s: effect %d, want %d", statement, got, want)
		}
	}
}

func TestTheDefaultTopicPolicyGrantsNothing(t *testing.T) {
	p, err := topicAccount.QueuePolicy(wire.DefaultTopicPolicy(wire.TopicARN(topicAccount.Region, topicAccount.ID, "news")))
	if err != nil {
		t.Fatal(err)
	}
	by := &wire.Access{Principal: topicAccount.UserARN("shop")}
	if got := p.Evaluate(&Request{Permission: Permission{"sns:Publish", "news"}, By: by}); got.Effect != ImplicitDeny {
		t.Errorf("got %+v", got)
	}
}

func TestAQueuePolicyMustAllowADelivery(t *testing.T) {
	const fromNews = `,"Condition":{"ArnEquals":{"aws:SourceArn":"arn:aws:sns:us-east-2:111122223333:news"}}`
	for elements, want := range map[string][2]bool{ // from the topics news and other
		`"Principal":{"Service":"sns.amazonaws.com"}` + fromNews: {true, false},
		`"Principal":"*"` + fromNews:                             {true, false},
		`"Principal":{"Service":"sns.amazonaws.com"}`:            {true, true},
		`"Principal":{"Service":"s3.amazonaws.com"}`:             {false, false},
		`"Principal":{"AWS":"111122223333"}`:                     {false, false},
	} {
		c, policy := NewCache(topicAccount), `{"Statement":{"Effect":"Allow","Action":"sqs:SendMessage",`+elements+`}}`
		allows := c.DeliveryAuthorizer(time.Now)
		if got := [2]bool{allows("news", "jobs", policy), allows("other", "jobs", policy)}; got != want {
			t.Errorf("%s: got %v, want %v", elements, got, want)
		}
	}
}
