package queuecmd

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// rejectAction puts a proxy before the server, which rejects the requests for an action.
func (s *fileServer) rejectAction(t *testing.T, action string, code wire.Code) {
	proxy := httputil.NewSingleHostReverseProxy(succeeded(url.Parse(s.Endpoint)))
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := succeeded(io.ReadAll(r.Body))
		r.Body = io.NopCloser(bytes.NewReader(body))
		if strings.Contains(r.Header.Get("X-Amz-Target")+string(body), action) {
			httpapi.Reject(w, r, wire.Errorf(code, "rejected"))
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	for _, name := range []string{"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SQS", "AWS_ENDPOINT_URL_SNS"} {
		t.Setenv(name, front.URL)
	}
}

func TestFailedGrantFailsTheCommandUnlessThePolicyIsAnothersJob(t *testing.T) {
	for code, succeeds := range map[wire.Code]bool{wire.InvalidAttributeValue: false, wire.AccessDenied: true} {
		s := startFileServer(t)
		s.apply(t, "[{name: jobs}, {topic: news}]")
		s.rejectAction(t, "SetQueueAttributes", code)

		s.wantSaid(t, succeeds, "topic subscribe news jobs", "cannot allow the topic")
	}
}

func TestFailedRevocationFailsTheCommand(t *testing.T) {
	s := startFileServer(t)
	s.apply(t, "[{name: jobs}, {topic: news, subscriptions: [jobs]}]")
	s.rejectAction(t, "SetQueueAttributes", wire.InvalidAttributeValue)
	s.wantSaid(t, false, "topic unsubscribe news jobs", "may still allow the topic")
}

func TestExportFailsIfItOmitsTopicsThatTheServerMayHave(t *testing.T) {
	for code, succeeds := range map[wire.Code]bool{wire.AccessDenied: false, wire.UnknownOperation: true} {
		s := startFileServer(t)
		s.apply(t, "[{name: jobs}, {topic: news}]")
		s.rejectAction(t, "ListTopics", code)
		s.wantSaid(t, succeeds, "queue export", "name: jobs")
	}
}

func TestRedriveFailsIfAMatchStays(t *testing.T) {
	s := startFileServer(t)
	s.run(t, "create", "jobs", "--dead-letter-queue", "failed")
	s.run(t, "send", "failed", "order 1")
	succeeded(s.sqs.ReceiveMessage(s.ctx, &sqs.ReceiveMessageInput{QueueUrl: new("failed")}))
	s.run(t, "send", "failed", "order 2")
	s.wantSaid(t, false, "queue redrive failed --to jobs --find order --yes", "1 of 1 moved")
}
