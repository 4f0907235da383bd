package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// proxied is a client that reaches the server through a proxy of the given name, which keeps nothing but the headers.
func (p *process) proxied(host string) *sqs.Client {
	return p.client(func(o *sqs.Options) {
		o.HTTPClient = roundTrip(func(r *http.Request) (*http.Response, error) {
			r.Header.Set("X-Forwarded-Proto", "https")
			r.Header.Set("X-Forwarded-Host", host)
			return http.DefaultTransport.RoundTrip(r)
		})
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) Do(r *http.Request) (*http.Response, error) { return f(r) }

func TestQueueURLsUseTheAddressThatTheClientUsed(t *testing.T) {
	for _, c := range []struct {
		name      string
		args      []string
		want      func(p *process) string // the expected prefix of the queue URL
		forwarded bool
	}{
		{"by Host", nil, func(p *process) string { return p.endpoint }, false},
		{"forwarded headers are not believed", nil, func(p *process) string { return p.endpoint }, true},
		{"forwarded headers are believed if told so", []string{"--trust-forwarded"},
			func(*process) string { return "https://queues.example.org" }, true},
		{"without them Host counts", []string{"--trust-forwarded"}, func(p *process) string { return p.endpoint }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := start(t, append(c.args, "--data-dir", t.TempDir(), "--shards", "1")...)
			client := p.client()
			if c.forwarded {
				client = p.proxied("queues.example.org")
			}
			want := c.want(p) + "/000000000000/q"
			if url := createQueue(t, client, "q"); *url != want {
				t.Errorf("CreateQueue answers %s, want %s", *url, want)
			}
			got, err := client.GetQueueUrl(t.Context(), &sqs.GetQueueUrlInput{QueueName: aws.String("q")})
			must(t, err)
			list, err := client.ListQueues(t.Context(), &sqs.ListQueuesInput{})
			must(t, err)
			if *got.QueueUrl != want || len(list.QueueUrls) != 1 || list.QueueUrls[0] != want {
				t.Errorf("GetQueueUrl answers %s and ListQueues %v, want %s", *got.QueueUrl, list.QueueUrls, want)
			}
		})
	}
}

// createOpenQueue creates a queue to which every client may send under a condition.
func createOpenQueue(t *testing.T, c *sqs.Client, name, condition string) {
	t.Helper()
	policy := `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "sqs:SendMessage", "Condition": {` + condition + `}}}`
	_, err := c.CreateQueue(t.Context(), &sqs.CreateQueueInput{QueueName: &name, Attributes: map[string]string{"Policy": policy}})
	must(t, err)
}

// sendWithHeaders sends an unsigned message with pairs of header names and values, and returns the status.
func (p *process) sendWithHeaders(t *testing.T, queue string, headers ...string) int {
	t.Helper()
	r := p.request(t, "JSON", "SendMessage", fmt.Sprintf(`{"QueueUrl": %q, "MessageBody": "m"}`, queue))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}

	resp, err := p.http.Do(r)
	must(t, err)
	must(t, resp.Body.Close())
	return resp.StatusCode
}

func TestPolicyTestsTheAddressOfAProxyOnlyIfToldSo(t *testing.T) {
	skipIfShort(t)
	for flags, want := range map[string]int{"": http.StatusForbidden, "--trust-forwarded=false": http.StatusOK} {
		p := startReady(t, 1, strings.Fields("--access enforce "+flags)...)
		createOpenQueue(t, p.by(p.addUser(t, "shop", "operator")), "internal", `"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}`)
		if status := p.sendWithHeaders(t, "internal", "X-Forwarded-For", "203.0.113.9"); status != want {
			t.Errorf("with %q: status %d, want %d", flags, status, want)
		}
	}
}
