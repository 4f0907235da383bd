package e2e

import (
	"net/http"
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
