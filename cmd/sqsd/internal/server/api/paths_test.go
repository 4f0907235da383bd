package api

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// witness is a backend that reveals, in the message ID of a send, what the front end knows about the caller.
type witness struct{}

func (witness) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if create, ok := req.(*wire.CreateQueueRequest); ok {
		return &wire.CreateQueueResponse{QueueURL: create.QueueName}, nil
	}
	by := req.By()
	id := fmt.Sprintf("caller=%s secure=%v address=%s limited=%v", by.Identity, by.Access.Secure, by.Access.Address, limit.From(ctx) != nil)
	return &wire.SendMessageResponse{MessageID: id}, nil
}

// signedEndpoint serves signed requests. It returns a function that connects, and a channel that tells for each SQS request whether
// net/http served it.
func signedEndpoint(t *testing.T, secure bool) (dial func() net.Conn, byNetHTTP <-chan bool) {
	served := make(chan bool, 1)
	lookup := func(ctx context.Context, key string) (sigv4.Credential, *wire.Error) {
		served <- ctx.Value(http.ServerContextKey) != nil
		if key != "WORKER" {
			return sigv4.Credential{}, nil
		}
		return sigv4.Credential{Secret: "secret"}, nil
	}
	verifier, err := sigv4.NewVerifier(sigv4.Config{Now: time.Now, Lookup: lookup})
	must(t, err)
	cfg := Config{
		SQS: httpapi.Config{Verifier: verifier, Policies: true}, Audit: func(*http.Request, *httpapi.Observed) {}, TrustForwarded: true,
		Flow: newFlow(0, time.Hour), MaxConnections: 100, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	}
	var client *tls.Config
	if secure {
		cfg.Certificate, client = certificate(t)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	e := New(cfg)
	go e.Serve(l, witness{}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(func() { e.Shutdown(0) })
	return func() net.Conn {
		conn, err := net.Dial("tcp", l.Addr().String())
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		if secure {
			return tls.Client(conn, client)
		}
		return conn
	}, served
}

// certificate returns a server's certificate and the configuration of a client that trusts it.
func certificate(t *testing.T) (*certs.Pair, *tls.Config) {
	root := t.TempDir()
	must(t, certs.NewCA(root, time.Now()))
	dir, err := certs.NewNode(root, []string{"127.0.0.1"}, time.Now())
	must(t, err)
	pair, err := certs.Open(t.Context(), filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), slog.New(slog.DiscardHandler))
	must(t, err)
	client, err := certs.ClientConfig(filepath.Join(dir, "ca.crt"), "127.0.0.1")
	must(t, err)
	return pair, client
}

// signedCall is a request, and a part of the response that it must get.
type signedCall struct {
	name, action, body string
	key, secret        string
	header             http.Header
	want               string // SCHEME and SECURE stand for the transport
}

func (c signedCall) request(t *testing.T) *http.Request {
	r, err := http.NewRequest(http.MethodPost, "http://sqs.example.org/", strings.NewReader(c.body))
	must(t, err)
	maps.Copy(r.Header, c.header)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if c.action != "" {
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS."+c.action)
	}
	sum := sha256.Sum256([]byte(c.body))
	key := aws.Credentials{AccessKeyID: cmp.Or(c.key, "WORKER"), SecretAccessKey: cmp.Or(c.secret, "secret")}
	must(t, v4.NewSigner().SignHTTP(t.Context(), key, r, hex.EncodeToString(sum[:]), "sqs", "us-east-1", time.Now()))
	return r
}

// varying matches the request IDs and signing times in responses.
var varying = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|\d{8}T\d{6}Z|[0-9a-f]{64}`)

// exchange sends a request and returns the whole response without the parts that vary.
func exchange(t *testing.T, conn net.Conn, r *http.Request) string {
	must(t, r.Write(conn))
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	must(t, err)
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	resp.Header.Del("Date")
	return varying.ReplaceAllString(fmt.Sprintln(resp.Status, resp.Close, resp.Header, string(body)), "…")
}

func TestFastPathMatchesNetHTTPForSignedRequests(t *testing.T) {
	const queue = "http://sqs.example.org/000000000000/jobs"
	const send, caller = `{"QueueUrl":"` + queue + `","MessageBody":"a"}`, "caller=WORKER secure=SECURE address=127.0.0.1 limited=true"
	calls := []signedCall{
		{name: "JSON", action: "SendMessage", body: send, want: caller},
		{name: "Query", body: "Action=SendMessage&MessageBody=a&QueueUrl=" + queue, want: caller},
		{name: "queue URL", action: "CreateQueue", body: `{"QueueName":"jobs"}`, want: "SCHEME://sqs.example.org/000000000000/jobs"},
		{name: "signed header with spaces", action: "SendMessage", body: send, header: http.Header{"X-Note": {"a   b"}}, want: caller},
		{name: "behind a proxy", action: "SendMessage", body: send, want: "secure=false address=192.0.2.1",
			header: http.Header{"X-Forwarded-Proto": {"http"}, "X-Forwarded-For": {"192.0.2.1"}}},
		{name: "invalid body", action: "SendMessage", body: "{", want: "400 Bad Request"},
		{name: "wrong secret", action: "SendMessage", body: send, secret: "other", want: "SignatureDoesNotMatch"},
		{name: "unknown key", action: "SendMessage", body: send, key: "NOBODY", want: "InvalidClientTokenId"},
	}
	for scheme, secure := range map[string]bool{"http": false, "https": true} {
		t.Run(scheme, func(t *testing.T) {
			dial, byNetHTTP := signedEndpoint(t, secure)
			fast, slow := dial(), dial()
			health, err := http.NewRequest(http.MethodGet, "http://sqs.example.org/health/live", nil)
			must(t, err)
			exchange(t, slow, health) // a GET moves the connection to net/http
			for _, c := range calls {
				got, gotPath := exchange(t, fast, c.request(t)), <-byNetHTTP
				want, wantPath := exchange(t, slow, c.request(t)), <-byNetHTTP
				if gotPath || !wantPath {
					t.Errorf("%s: served by net/http: %v and %v, want false and true", c.name, gotPath, wantPath)
				}
				part := strings.NewReplacer("SCHEME", scheme, "SECURE", fmt.Sprint(secure)).Replace(c.want)
				if got != want || !strings.Contains(got, part) {
					t.Errorf("%s: want %q in both responses:\nfast path: %snet/http:  %s", c.name, part, got, want)
				}
			}
		})
	}
}
