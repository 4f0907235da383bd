package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// Test suites peek at queues through LocalStack's path, with a plain GET or an SDK.
func TestPeekIsCompatibleWithLocalStack(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir())
	c := p.client()
	queue := createQueue(t, c, "jobs")
	for _, body := range []string{"held", "free"} {
		send(t, c, queue, body)
	}
	_, err := c.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue})
	must(t, err)
	for query, want := range map[string][]string{
		"?QueueUrl=" + p.endpoint + "/000000000000/jobs": {"<Body>free</Body>", "<Name>SentTimestamp</Name>"},
		"/us-east-1/000000000000/jobs":                   {"<Body>free</Body>"},
		"?QueueUrl=jobs&ShowInvisible=true": {
			"<Body>free</Body>", "<Body>held</Body>", "<Name>IsVisible</Name><Value>false</Value>",
		},
	} {
		status, body := p.get(t, "/_aws/sqs/messages"+query)
		for _, part := range want {
			if status != http.StatusOK || !strings.Contains(body, part) || strings.Count(body, "<Body>") > 2 {
				t.Errorf("%s: status %d, want %s in %s", query, status, part, body)
			}
		}
	}
	looking := p.client(func(o *sqs.Options) { *o.BaseEndpoint += "/_aws/sqs/messages" })
	for range 2 { // nothing is received
		got, err := looking.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: queue})
		must(t, err)
		if len(got.Messages) != 1 || *got.Messages[0].Body != "free" {
			t.Errorf("looked at %d messages, want the free one", len(got.Messages))
		}
	}
	page, err := http.NewRequest(http.MethodGet, p.endpoint+"/_aws/sqs/messages?QueueUrl=jobs", nil)
	must(t, err)
	page.Header.Set("Sec-Fetch-Site", "same-origin") // DNS rebinding: the page's own host name resolves to this server
	resp, err := p.http.Do(page)
	must(t, err)
	if said := body(t, resp); resp.StatusCode != http.StatusForbidden {
		t.Errorf("a web page sees %s", said)
	}
	signed, _ := startSigned(t)
	if status, _ := signed.get(t, "/_aws/sqs/messages?QueueUrl=jobs"); status != http.StatusForbidden {
		t.Errorf("where callers must sign: status %d, want 403", status)
	}
}

func TestAttributesCountTowardsTheSizeOfAPeekedPage(t *testing.T) {
	p := start(t, "--data-dir", t.TempDir(), "--shards", "1")
	createQueue(t, p.client(), "q")
	attributes := `{"a":{"DataType":"String","StringValue":"` + strings.Repeat("a", 600_000) + `"}}`
	for range 3 {
		resp, err := p.http.Do(p.request(t, "JSON", "SendMessage", `{"QueueUrl":"q","MessageBody":"tiny","MessageAttributes":`+attributes+`}`))
		must(t, err)
		wantParts(t, body(t, resp), "MessageId")
	}
	_, page := p.admin(t).get(t, "/queues/q/messages")
	if got := strings.Count(page, `"tiny"`); got != 2 {
		t.Errorf("the page has %d messages, want 2", got)
	}
}
