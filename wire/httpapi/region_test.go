package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
)

// postFromRegion serves a request whose credential scope names region, and returns the response body.
func postFromRegion(region string, h *Handler, operation, body string) string {
	r := jsonCall(operation, body)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=x/20261224/"+region+"/sqs/aws4_request, SignedHeaders=host, Signature=0")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Body.String()
}

func TestARNsUseCallerRegionWithAuthOff(t *testing.T) {
	const callerARN, serverARN = "arn:aws:sqs:eu-west-1:000000000000:", "arn:aws:sqs:us-east-1:000000000000:"
	policy := func(arn string) string { return `{"deadLetterTargetArn":"` + arn + `d","maxReceiveCount":3}` }
	responses := map[string]wire.Response{
		"GetQueueAttributes": &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{
			{Name: wire.AttrQueueARN, Value: serverARN + "q"}, {Name: wire.AttrRedrivePolicy, Value: policy(serverARN)},
		}},
		"ReceiveMessage": &wire.ReceiveMessageResponse{Messages: []wire.Message{
			{Attributes: wire.Pairs{{Name: "DeadLetterQueueSourceArn", Value: serverARN + "q"}}},
		}},
		"ListMessageMoveTasks": &wire.ListMessageMoveTasksResponse{
			Results: []wire.MoveTaskResult{{SourceARN: serverARN + "q", DestinationARN: serverARN + "d"}}},
	}
	for operation, body := range map[string]string{
		"GetQueueAttributes": `{"QueueUrl":"q","AttributeNames":["All"]}`, "ReceiveMessage": `{"QueueUrl":"q","AttributeNames":["All"]}`,
		"ListMessageMoveTasks": `{"SourceArn":"` + callerARN + `q"}`,
	} {
		h := newTestHandler(t, &fakeBackend{response: responses[operation]}, Config{Region: "us-east-1"})
		if got := postFromRegion("eu-west-1", h, operation, body); !strings.Contains(got, callerARN) || strings.Contains(got, serverARN) {
			t.Errorf("%s from another region: %s", operation, got)
		}
	}
	backend := new(fakeBackend)
	h := newTestHandler(t, backend, Config{Region: "us-east-1"})
	for _, prefix := range []string{callerARN, serverARN} {
		postFromRegion("eu-west-1", h, "SetQueueAttributes", setting(wire.AttrRedrivePolicy, policy(prefix)))
		postFromRegion("eu-west-1", h, "SetQueueAttributes",
			setting(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"byQueue","sourceQueueArns":["`+prefix+`s"]}`))
	}
	if len(backend.got) != 4 {
		t.Fatalf("the backend got %v", backend.got)
	}
	for _, req := range backend.got {
		if got := req.(*wire.SetQueueAttributesRequest).Attributes[0].Value; !strings.Contains(got, serverARN) {
			t.Errorf("the backend got %s", got)
		}
	}
}

func TestRedriveAllowRejectsOtherRegion(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{Region: "us-east-1"})
	body := setting(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:eu-north-1:000000000000:s"]}`)
	for protocol, w := range callBoth(t, h, "SetQueueAttributes", body) {
		expectRejectionIn(t, protocol, w, wire.InvalidParameterValue)
		if !strings.Contains(w.Body.String(), "must be in the same region") {
			t.Errorf("%s: %s", protocol, w.Body)
		}
	}
}

func TestTopicsInAQueuePolicyUseCallerRegionWithAuthOff(t *testing.T) {
	policyIn := func(region string) string {
		policy, _ := wire.GrantTopics("", "*", []string{wire.TopicARN(region, wire.DefaultAccount, "news")})
		return policy
	}
	for _, stored := range []string{"us-east-1", "eu-west-1"} { // release 0.3.0 stored the caller's region
		existing := wire.Pairs{{Name: wire.AttrPolicy, Value: policyIn(stored)}}
		backend := &fakeBackend{response: &wire.GetQueueAttributesResponse{Attributes: existing}}
		h := newTestHandler(t, backend, Config{Region: "us-east-1"})
		r := jsonCall("CreateQueue", "")
		r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=x/20261224/eu-west-1/sqs/aws4_request, SignedHeaders=host, Signature=0")
		create := &wire.CreateQueueRequest{QueueName: "q", Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policyIn("eu-west-1")}}}
		if h.toServerRegion(r, create); create.Attributes[0].Value != policyIn(stored) {
			t.Errorf("a repeated CreateQueue has %v, want the region %s", create.Attributes, stored)
		}
		got := postFromRegion("eu-west-1", h, "GetQueueAttributes", `{"QueueUrl":"q","AttributeNames":["All"]}`)
		if !strings.Contains(got, "sns:eu-west-1") {
			t.Errorf("the caller got %s", got)
		}
	}
}
