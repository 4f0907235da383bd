//go:build unix

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/harness"
	"sqsd/wire"
)

// haproxy is a proxy with the documented configuration. Its clients use the SDK's default retries.
type haproxy struct{ process }

// startHAProxy starts HAProxy with a backend for each endpoint. changes are pairs of old and new text for its configuration.
func startHAProxy(t *testing.T, endpoints []string, changes ...string) *haproxy {
	t.Helper()
	program, err := exec.LookPath("haproxy")
	if err != nil {
		t.Skip(err)
	}
	text, err := os.ReadFile("../../../docs/deploy/haproxy.cfg")
	must(t, err)
	front, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer front.Close()
	port, err := front.(*net.TCPListener).File()
	must(t, err)
	defer port.Close()
	// The internal socket's name must be unique on the machine.
	changes = append(changes, "bind :9324", "bind fd@3", "sqsd-nodes", "sqsd-"+front.Addr().String())
	settings, _, _ := strings.Cut(strings.NewReplacer(changes...).Replace(string(text)), "    server node1 ")
	for i, e := range endpoints {
		settings += fmt.Sprintf("    server node%d %s\n", i+1, path.Base(e))
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	must(t, os.WriteFile(file, []byte(settings), 0o600))
	h := &haproxy{spawn(t, program, []string{"-db", "-f", file}, []*os.File{port}).process}
	h.endpoint = "http://" + front.Addr().String()
	h.waitReady(t)
	return h
}

func (h *haproxy) client(options ...func(*sqs.Options)) *sqs.Client {
	return h.process.client(append(options, func(o *sqs.Options) { o.RetryMaxAttempts = 3 })...)
}

// startPolls starts many concurrent long polls on an empty queue from one client, like an application with many idle workers. An SDK
// client's retry quota covers only about 35 failed calls.
func (h *haproxy) startPolls(t *testing.T, l *load) {
	t.Helper()
	client := h.client()
	url := createQueue(t, client, "idle")
	var ended sync.WaitGroup
	for range 240 {
		ended.Go(func() {
			for t.Context().Err() == nil {
				_, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
				if t.Context().Err() == nil {
					l.succeeds(err)
				}
			}
		})
	}
	t.Cleanup(ended.Wait)
}

func TestHAProxyHidesNodeOutagesFromClients(t *testing.T) {
	o := newOutages(t)
	l := startLoad(t, []*haproxy{o.proxy})
	o.proxy.startPolls(t, l)
	o.run(t, &l.history)
	l.finish(t)
	if harness.TooSlow(l.slowest, 5*time.Second) {
		t.Errorf("the node that hangs delays a send by %v", l.slowest)
	}
}

func TestHAProxyHoldsRequestsWhileASingleNodeRestarts(t *testing.T) {
	args := []string{"--data-dir", t.TempDir(), "--listen", freeAddresses(t, 1)[0]}
	node := startChild(t, args...)
	h := startHAProxy(t, []string{node.endpoint + " no-check"})
	l := startLoad(t, []*haproxy{h})
	h.startPolls(t, l)
	l.wantProgress(t)
	node.end(t, syscall.SIGKILL)
	startChild(t, args...)
	for range 20 {
		l.wantProgress(t)
	}
	l.finish(t)
	if len(l.failed) > 0 {
		t.Errorf("%d calls failed, the first: %v", len(l.failed), l.failed[0])
	}
}

func TestHAProxyReachesNodesWithTLS(t *testing.T) {
	authority := newCA(t)
	node := start(t, append(secured(filepath.Join(authority, "node")), "--data-dir", t.TempDir(), "--trust-forwarded")...)
	h := startHAProxy(t, []string{node.endpoint}, "#default-server", "default-server", "/etc/haproxy/ca.crt",
		filepath.Join(authority, "ca.crt"))
	if url := createQueue(t, h.client(), "q"); !strings.HasPrefix(*url, h.endpoint) {
		t.Errorf("the queue's URL is %s, and the proxy is at %s", *url, h.endpoint)
	}
}

// loseFirstResponses returns the URL of a relay to p that closes the connection instead of responding, once for each X-Request-Id.
func loseFirstResponses(t *testing.T, p *process) string {
	var seen sync.Map
	relay := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(&neturl.URL{Scheme: "http", Host: path.Base(p.endpoint)}) },
		ModifyResponse: func(resp *http.Response) error {
			if _, replayed := seen.LoadOrStore(resp.Request.Header.Get("X-Request-Id"), true); !replayed && resp.Request.Method == http.MethodPost {
				return errors.New("the response is lost")
			}
			return nil
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	})
	t.Cleanup(relay.Close)
	return relay.URL
}

func TestHAProxyRetriesOnlySendsWithInvocationID(t *testing.T) {
	p := start(t, "--test")
	h := startHAProxy(t, []string{loseFirstResponses(t, p)})
	for queue, c := range map[string]struct {
		idHeader, id, body string
		replayed           bool
	}{
		"ruby":       {"Amz-Sdk-Invocation-Id", "1", "a", true},
		"php":        {"Aws-Sdk-Invocation-Id", "1", "a", true},
		"large":      {"Amz-Sdk-Invocation-Id", "1", strings.Repeat("a", 60_000), true},
		"empty-id":   {"Amz-Sdk-Invocation-Id", "", "a", false},
		"lookalike":  {"X-Other", "1", "a=b&Action=ListQueues&c", false},
		"unlabelled": {"X-Other", "1", "a", false},
	} {
		url := createQueue(t, p.client(), queue)
		r := h.request(t, "JSON", "SendMessage", fmt.Sprintf(`{"QueueUrl":%q,"MessageBody":%q}`, queue, c.body))
		r.Header.Set(c.idHeader, c.id)
		acknowledged := h.acknowledges(r)
		if stored := p.stored(t, url); stored != "1" || acknowledged != c.replayed {
			t.Errorf("%s: acknowledged: %v; %s messages are stored", queue, acknowledged, stored)
		}
	}
}

func TestHAProxyRetriesOnlyPublishesWithInvocationID(t *testing.T) {
	p := start(t, "--test")
	h := startHAProxy(t, []string{loseFirstResponses(t, p)})
	const single = "Action=Publish&Message=a"
	for name, c := range map[string]struct{ id, query, form string }{
		"single":     {"1", "", single},
		"batch":      {"1", "", "Action=PublishBatch&PublishBatchRequestEntries.member.1.Id=a&PublishBatchRequestEntries.member.1.Message=a"},
		"url":        {"1", "Action=Publish", "Message=a"},
		"unlabelled": {"", "", single},
		"lookalike":  {"", "", single + ";Action=ListTopics"},
	} {
		url, topic := createQueue(t, p.client(), name), createTopic(t, p.topics("any"), name)
		subscribe(t, p.topics("any"), topic, name, nil)
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, h.endpoint+"/?"+c.query, strings.NewReader(c.form+"&TopicArn="+*topic))
		must(t, err)
		r.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Amz-Sdk-Invocation-Id": {c.id}}
		acknowledged := h.acknowledges(r)
		if stored := p.stored(t, url); stored != "1" || acknowledged != (c.id != "") {
			t.Errorf("%s: acknowledged: %v; %s messages are stored", name, acknowledged, stored)
		}
	}
}

func TestHAProxyRetriesTheExchangeOfAToken(t *testing.T) {
	h := startHAProxy(t, []string{loseFirstResponses(t, start(t, "--test"))})
	_, err := h.exchange(t, "any")
	must(t, err)
}

// acknowledges reports whether a request succeeds. Without a replay, HAProxy responds with 502 or closes the connection.
func (h *haproxy) acknowledges(r *http.Request) bool {
	resp, err := h.http.Do(r)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// A check that needs a handshake would wait behind those of a burst of clients, and time out.
func TestHAProxyChecksHealthWithoutNewConnections(t *testing.T) {
	skipIfShort(t)
	var checks, connections atomic.Int32
	var endpoints []string
	for range 3 {
		node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Host == "localhost" { // not the test's own requests
				checks.Add(1)
				if r.Context().Value(isKnown{}).(*atomic.Bool).CompareAndSwap(false, true) {
					connections.Add(1)
				}
			}
			fmt.Fprintln(w, "ready")
		}))
		node.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, isKnown{}, new(atomic.Bool))
		}
		node.Start()
		t.Cleanup(node.Close)
		endpoints = append(endpoints, node.URL)
	}
	startHAProxy(t, endpoints)
	eventually(t, func() bool { return checks.Load() >= 9 })
	if got := connections.Load(); got != 3 {
		t.Errorf("the checks of three nodes used %d connections", got)
	}
}

// isKnown is the context key of a flag that says whether a connection has been counted.
type isKnown struct{}

func TestHAProxyRetriesA503UnlessEveryNodeWouldRejectIt(t *testing.T) {
	for text, want := range map[string]int32{
		"timed out waiting for the leader":               2,
		wire.ReasonLogBacklog.Err().Text:                 1,
		wire.ReasonQueueSizeLimit.Err("q", 2, 1).Text:    1,
		wire.ReasonLowDiskSpace.Err(1).Text:              1,
		wire.ReasonPendingDeliveries.Err(9, 1, "t").Text: 1,
		wire.ReasonSplitThrottle.Err().Text:              1,

		wire.ReasonDeadLetterLimit.Err("d", 2, 1, "q").Text: 1,
		wire.ReasonSubscriberLimit.Err("q", 1, "t").Text:    1,
		wire.ReasonByteQuota.Err("q*", 1, 2).Text:           1,
		wire.ReasonQueueQuota.Err("q*", 1).Text:             1,
	} {
		var attempts atomic.Int32
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				attempts.Add(1)
				http.Error(w, text, http.StatusServiceUnavailable)
			} else {
				fmt.Fprintln(w, "ready")
			}
		}))
		t.Cleanup(node.Close)
		h := startHAProxy(t, []string{node.URL}, "retries 5", "retries 1")
		resp, err := h.http.Do(h.request(t, "JSON", "ReceiveMessage", `{"QueueUrl":"q"}`))
		must(t, err)
		wantParts(t, body(t, resp), text)
		if resp.StatusCode != http.StatusServiceUnavailable || attempts.Load() != want {
			t.Errorf("%s: %s after %d attempts, want 503 after %d", text, resp.Status, attempts.Load(), want)
		}
	}
}
