package queuecmd

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func (s *fileServer) advance(seconds int) {
	succeeded(http.Post(fmt.Sprint(s.Endpoint, "/_sqsd/advance?seconds=", seconds), "", nil)).Body.Close()
}

// withoutInput makes a prompt fail, as it does in a pipeline.
func withoutInput(t *testing.T) {
	input := os.Stdin
	os.Stdin = succeeded(os.Open(os.DevNull))
	t.Cleanup(func() {
		os.Stdin.Close()
		os.Stdin = input
	})
}

func TestSetAsksOnlyIfARetentionPeriodDeletesAMessage(t *testing.T) {
	withoutInput(t)
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs", "jobs")
	s.wantSaid(t, true, "queue send jobs m", "-")
	s.advance(3600)

	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=2h", "!confirm")
	s.wantSaid(t, false, "queue set jobs MessageRetentionPeriod=30m", "every message older than 1800 seconds (the queue has 1 message in all)")
	s.wantSaid(t, true, "queue show jobs", "MessageRetentionPeriod 7200")
	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=30m --yes", "!confirm")
	s.wantSaid(t, true, "queue show jobs", "MessageRetentionPeriod 1800")
}

func TestSetAsksForAnOldDeadLetterBehindANewMessage(t *testing.T) {
	withoutInput(t)
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --dead-letter-queue failed --max-receives 1", "jobs")
	s.wantSaid(t, true, "queue send jobs old", "-")
	s.advance(3600)
	s.wantSaid(t, true, "queue send failed new", "-")
	for range 2 {
		succeeded(s.sqs.ReceiveMessage(s.ctx, &sqs.ReceiveMessageInput{QueueUrl: new("jobs")}))
		s.advance(60)
	}

	s.wantSaid(t, false, "queue set failed MessageRetentionPeriod=30m", "(the queue has 2 messages in all)")
}

func TestApplyAsksBeforeItChangesAnything(t *testing.T) {
	withoutInput(t)
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs", "jobs")
	s.wantSaid(t, true, "queue send jobs m", "-")
	s.advance(3600)

	_, warnings := s.apply(t, "[{name: first}, {name: jobs, attributes: {MessageRetentionPeriod: 30m}}]", "--dry-run")
	if !strings.Contains(warnings, "deletes every message older than 1800 seconds") {
		t.Errorf("the dry run warns %q", warnings)
	}
	s.wantSaid(t, false, "queue apply FILE", "nothing was changed; use --yes")
	s.wantSaid(t, true, "queue list", "!first")
	s.wantSaid(t, true, "queue apply FILE --yes", "Applied 2 changes")
}

func TestDeadLetterQueueWithAShorterRetentionPeriodWarns(t *testing.T) {
	const remedy = "queue set failed MessageRetentionPeriod=1209600"
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create failed", "failed")
	s.wantSaid(t, true, "queue create jobs --dead-letter-queue failed", "!Warning")
	s.wantSaid(t, true, "queue set jobs MessageRetentionPeriod=14d", remedy)
	s.wantSaid(t, true, "queue create mail --dead-letter-queue failed --set MessageRetentionPeriod=14d", remedy)
	s.wantSaid(t, true, remedy, "!Warning")
	s.wantSaid(t, true, "queue set jobs --dead-letter-queue failed", "!Warning")
}

func TestShorteningADeadLetterQueueNamesItsLongestSource(t *testing.T) {
	s := startFileServer(t)
	s.wantSaid(t, true, "queue create jobs --dead-letter-queue failed --set MessageRetentionPeriod=2h", "!Warning")
	s.wantSaid(t, true, "queue create mail --dead-letter-queue failed --set MessageRetentionPeriod=3h", "!Warning")
	s.wantSaid(t, true, "queue set failed MessageRetentionPeriod=3h", "!sooner than")
	s.wantSaid(t, true, "queue set failed MessageRetentionPeriod=1h",
		"for 3600 seconds, so it can delete them sooner than mail would: run sqsd queue set failed MessageRetentionPeriod=21600")
}
