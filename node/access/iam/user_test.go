package iam

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

func TestBuiltInPoliciesMatchTheirNames(t *testing.T) {
	every := strings.Fields("AddPermission CancelMessageMoveTask ChangeMessageVisibility CreateQueue DeleteMessage DeleteQueue " +
		"GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues ListMessageMoveTasks ListQueueTags ListQueues PurgeQueue ReceiveMessage " +
		"RemovePermission SendMessage SetQueueAttributes StartMessageMoveTask TagQueue UntagQueue")
	for name, want := range map[string]string{
		"readonly": "GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues ListQueueTags ListQueues",
		"producer": "GetQueueAttributes GetQueueUrl SendMessage",
		"consumer": "ChangeMessageVisibility DeleteMessage GetQueueAttributes GetQueueUrl ReceiveMessage",
		"operator": strings.Join(every, " "),
	} {
		u, err := home.User("web", []string{name}, nil)
		if err != nil || u.Admin {
			t.Fatalf("%s: %+v, %v", name, u, err)
		}
		var may []string
		for _, action := range every {
			if u.Evaluate(&Request{Permission: Permission{Action: action, Name: "jobs"}, By: &wire.Access{}}).Effect == Allow {
				may = append(may, action)
			}
		}
		if got := strings.Join(may, " "); got != want {
			t.Errorf("%s permits %s", name, got)
		}
	}
}

func TestAdminPolicyMakesUserAdmin(t *testing.T) {
	for policies, owner := range map[string]bool{"": false, "admin": true, "producer admin": true} {
		if u, err := home.User("web", strings.Fields(policies), nil); err != nil || u.Admin != owner {
			t.Errorf("%q: %+v, %v", policies, u, err)
		}
	}
}

func TestUserPoliciesAreCombined(t *testing.T) {
	read := func(string) (string, error) {
		return `{"Statement":{"Sid":"no","Effect":"Deny","Action":"sqs:Delete*","Resource":"*"}}`, nil
	}
	u, err := home.User("web", []string{"producer", "consumer", "file.json"}, read)
	if err != nil {
		t.Fatal(err)
	}
	for action, want := range map[string]Finding{
		"SendMessage": {Effect: Allow, Statement: "1 of producer"}, "ReceiveMessage": {Effect: Allow, Statement: "1 of consumer"},
		"DeleteMessage": {Effect: Deny, Statement: "no of file.json"}, "PurgeQueue": {},
	} {
		if got := u.Evaluate(&Request{Permission: Permission{Action: action, Name: "jobs"}, By: &wire.Access{}}); got != want {
			t.Errorf("%s: %+v", action, got)
		}
	}
	if _, err := home.User("web", []string{"none.json"}, func(string) (string, error) { return "", errors.New("gone") }); err == nil ||
		err.Error() != "policy none.json is not built in, and its file cannot be read: gone" {
		t.Error(err)
	}
}

func TestMoveTasksAndBatchesNeedSamePermissionsAsOnAWS(t *testing.T) {
	task := func(own, more string) string {
		return own + " dead, ReceiveMessage dead, DeleteMessage dead, GetQueueAttributes dead" + more
	}
	ref := wire.QueueRef{Name: "jobs"}
	redrive := wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: "{}"}}
	for _, c := range []struct {
		req         wire.Request
		one, others string
	}{
		{&wire.SendMessageBatchRequest{QueueRef: ref}, "SendMessage jobs", ""},
		{&wire.DeleteMessageBatchRequest{QueueRef: ref}, "DeleteMessage jobs", ""},
		{&wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref}, "ChangeMessageVisibility jobs", ""},
		{&wire.PeekRequest{QueueRef: ref}, "ReceiveMessage jobs", ""},
		{&wire.DiscardRequest{QueueRef: ref}, "DeleteMessage jobs", "DeleteMessage jobs, ReceiveMessage jobs"},
		{&wire.ListQueuesRequest{}, "ListQueues ", ""},
		{&wire.CreateQueueRequest{QueueName: "jobs"}, "CreateQueue jobs", ""},
		{&wire.CreateQueueRequest{QueueName: "jobs", Tags: redrive}, "CreateQueue jobs", "CreateQueue jobs, TagQueue jobs"},
		{&wire.CreateQueueRequest{QueueName: "jobs", Attributes: redrive}, "CreateQueue jobs", "CreateQueue jobs"},
		{&wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: redrive}, "SetQueueAttributes jobs", "SetQueueAttributes jobs"},
		{&wire.SetQueueAttributesRequest{QueueRef: ref}, "SetQueueAttributes jobs", ""},
		{&wire.ListDeadLetterSourceQueuesRequest{QueueRef: ref}, "ListDeadLetterSourceQueues jobs", "ListDeadLetterSourceQueues jobs"},
		{&wire.ListMessageMoveTasksRequest{Source: "dead"}, "ListMessageMoveTasks dead", task("ListMessageMoveTasks", "")},
		{&wire.CancelMessageMoveTaskRequest{Source: "dead"}, "CancelMessageMoveTask dead", task("CancelMessageMoveTask", "")},
		{&wire.StartMessageMoveTaskRequest{Source: "dead", Destination: "jobs"}, "StartMessageMoveTask dead",
			task("StartMessageMoveTask", ", SendMessage jobs")},
	} {
		var others []string
		for _, n := range PrecheckedPermissions(c.req) {
			others = append(others, n.Action+" "+n.Name)
		}
		one := PermissionOf(c.req)
		if got := strings.Join(others, ", "); one.Action+" "+one.Name != c.one || got != c.others {
			t.Errorf("%s needs %v, and %s", c.req.Action(), one, got)
		}
		if !slices.Contains(permissions, one.Action) {
			t.Errorf("no policy can speak of %s", one.Action)
		}
	}
}

func TestDenialMessagesMatchAWS(t *testing.T) {
	const queue = "sqs:SendMessage on resource: arn:aws:sqs:us-east-2:111122223333:jobs "
	for want, c := range map[string]struct {
		caller string
		Decision
	}{
		"User: arn:aws:iam::111122223333:user/web is not authorized to perform: " + queue +
			"because no identity-based policy allows the sqs:SendMessage action": {home.UserARN("web"), Decision{}},
		"User: arn:aws:iam::111122223333:user/web is not authorized to perform: " + queue +
			"with an explicit deny in an identity-based policy": {home.UserARN("web"), Decision{Finding{Effect: Deny}, IdentityBased}},
		"User: arn:aws:iam::111122223333:user/web is not authorized to perform: " + queue +
			"with an explicit deny in a resource-based policy": {home.UserARN("web"), Decision{Finding{Effect: Deny}, ResourceBased}},
		"User: anonymous is not authorized to perform: " + queue +
			"because no resource-based policy allows the sqs:SendMessage action": {"", Decision{}},
	} {
		got := home.AccessDenied(c.caller, Permission{Action: "SendMessage", Name: "jobs"}, c.Decision)
		if got.Text != want || got.Code != wire.AccessDenied {
			t.Errorf("got %s\nwant %s", got.Text, want)
		}
	}
}

// BenchmarkDecide measures the authorization of a typical call: the caller's policies, and then the queue's.
func BenchmarkDecide(b *testing.B) {
	u, err := home.User("web", []string{"producer", "consumer"}, nil)
	if err != nil {
		b.Fatal(err)
	}
	policies := NewCache(home)
	text := `{"Version":"2012-10-17","Statement":[` + denyIf(`"Bool":{"aws:SecureTransport":"false"}`) + `,
		{"Effect":"Allow","Principal":{"AWS":"arn:aws:iam::111122223333:user/web"},"Action":"sqs:*",
		"Resource":"arn:aws:sqs:us-east-2:111122223333:jobs","Condition":{"IpAddress":{"aws:SourceIp":"10.0.0.0/8"}}}]}`
	by := &wire.Access{Principal: u.ARN, Secure: true}
	req := &wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: "jobs"}}
	b.ReportAllocs()
	for b.Loop() {
		c := Request{Permission: PermissionOf(req), By: by, Time: time.Now()}
		if !Decide(u.Evaluate(&c), policies.Policy(text).Evaluate(&c)).Allowed() {
			b.Fatal("denied")
		}
	}
}
