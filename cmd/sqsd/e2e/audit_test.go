package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestAuditLogRecordsCallerAndChangeWithoutValues(t *testing.T) {
	p, _ := startSigned(t)
	worker := p.as("AKIAWORKER", "wJalrXUtnFEMI/K7MDENG", "")
	url := createQueue(t, worker, "q")
	_, err := worker.SetQueueAttributes(t.Context(), &sqs.SetQueueAttributesInput{QueueUrl: url, Attributes: map[string]string{
		"Policy": `{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:*"}}`, "DelaySeconds": "1",
	}})
	must(t, err)
	send(t, worker, url, "secret")
	_, err = worker.DeleteQueue(t.Context(), &sqs.DeleteQueueInput{QueueUrl: new("none")})
	wantRefused(t, err, "AWS.SimpleQueueService.NonExistentQueue")
	_, err = p.as("AKIAWORKER", "wrong", "").PurgeQueue(t.Context(), &sqs.PurgeQueueInput{QueueUrl: url})
	wantRefused(t, err, "SignatureDoesNotMatch")
	p.waitLog(t, "callers=1")

	var lines []string
	for line := range strings.Lines(p.stderr.String()) {
		if strings.Contains(line, "msg=audit ") {
			lines = append(lines, regexp.MustCompile(`.*msg=audit |(remote|request)=\S+ |\n`).ReplaceAllString(line, ""))
		}
	}
	if want := []string{
		"outcome=OK caller=AKIAWORKER action=CreateQueue queue=q changes=[] user=worker",
		`outcome=OK caller=AKIAWORKER action=SetQueueAttributes queue=q changes="[DelaySeconds Policy]" user=worker`,
		"outcome=AWS.SimpleQueueService.NonExistentQueue caller=AKIAWORKER action=DeleteQueue queue=none changes=[] user=worker",
		"outcome=SignatureDoesNotMatch caller=AKIAWORKER callers=1",
	}; !slices.Equal(lines, want) {
		t.Errorf("the audit log has\n%s\nwant\n%s", strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
}
