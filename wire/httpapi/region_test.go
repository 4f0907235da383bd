package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"sqsd/wire"
)

// from calls as somebody who has signed for a region.
func from(region string, h *Handler, operation, body string) string {
	r := jsonCall(operation, body)
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=x/20261224/"+region+"/sqs/aws4_request, SignedHeaders=host, Signature=0")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Body.String()
}

func TestACallerWhoNeedNotSignSeesQueuesInItsOwnRegion(t *testing.T) {
	const far, near = "arn:aws:sqs:eu-west-1:000000000000:", "arn:aws:sqs:us-east-1:000000000000:"
	policy := func(arn string) string { return `{"deadLetterTargetArn":"` + arn + `d","maxReceiveCount":3}` }
	answers := map[string]wire.Response{
		"GetQueueAttributes": &wire.GetQueueAttributesResponse{Attributes: wire.Pairs{{Name: wire.AttrQueueARN, Value: near + "q"}, {Name: wire.AttrRedrivePolicy, Value: policy(near)}}},
		"ReceiveMessage":     &wire.ReceiveMessageResponse{Messages: []wire.Message{{Attributes: wire.Pairs{{Name: "DeadLetterQueueSourceArn", Value: near + "q"}}}}},
		"ListMessageMoveTasks": &wire.ListMessageMoveTasksResponse{
			Results: []wire.MoveTaskResult{{SourceARN: near + "q", DestinationARN: near + "d"}}},
	}
	for operation, body := range map[string]string{
		"GetQueueAttributes": `{"QueueUrl":"q","AttributeNames":["All"]}`, "ReceiveMessage": `{"QueueUrl":"q","AttributeNames":["All"]}`,
		"ListMessageMoveTasks": `{"SourceArn":"` + far + `q"}`,
	} {
		h := newTestHandler(t, &fakeBackend{answer: answers[operation]}, Config{Region: "us-east-1"})
		if got := from("eu-west-1", h, operation, body); !strings.Contains(got, far) || strings.Contains(got, near) {
			t.Errorf("%s from another region: %s", operation, got)
		}
	}
	backend := new(fakeBackend)
	h := newTestHandler(t, backend, Config{Region: "us-east-1"})
	for _, typed := range []string{far, near} {
		from("eu-west-1", h, "SetQueueAttributes", setting(wire.AttrRedrivePolicy, policy(typed)))
		from("eu-west-1", h, "SetQueueAttributes", setting(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"byQueue","sourceQueueArns":["`+typed+`s"]}`))
	}
	if len(backend.got) != 4 {
		t.Fatalf("the backend got %v", backend.got)
	}
	for _, req := range backend.got {
		if got := req.(*wire.SetQueueAttributesRequest).Attributes[0].Value; !strings.Contains(got, near) {
			t.Errorf("the backend got %s", got)
		}
	}
}

func TestARedriveAllowPolicyNamesQueuesOfItsRegion(t *testing.T) {
	h := newTestHandler(t, new(fakeBackend), Config{Region: "us-east-1"})
	body := setting(wire.AttrRedriveAllowPolicy, `{"redrivePermission":"byQueue","sourceQueueArns":["arn:aws:sqs:eu-north-1:000000000000:s"]}`)
	for protocol, w := range callBoth(t, h, "SetQueueAttributes", body) {
		expectRefusalIn(t, protocol, w, wire.InvalidParameterValue)
		if !strings.Contains(w.Body.String(), "must be in the same region") {
			t.Errorf("%s: %s", protocol, w.Body)
		}
	}
}
