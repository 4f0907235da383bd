package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/cmd/sqsd/internal/cli"
)

// waitLimit bounds waits for what must happen; a test fails when it runs out. A busy machine may take ten times as long as an idle one.
const waitLimit = 2 * time.Minute

// pollPause is between two looks at a node, which has other work to do.
const pollPause = 20 * time.Millisecond

// The documented exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// skipIfShort keeps a test out of "make test" because it builds a binary or takes more than two seconds. "make test-all" runs it.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("not in the fast suite")
	}
}

// process is a run of the whole program inside the test.
type process struct {
	endpoint       string
	dir            string      // with its data
	http           http.Client // of the test
	cancel         context.CancelFunc
	exited         chan int
	stdout, stderr *output
}

// output collects what the program prints.
type output struct {
	mu      sync.Mutex
	b       bytes.Buffer
	printed chan struct{}
}

func newOutput() *output { return &output{printed: make(chan struct{}, 1)} }

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	select {
	case o.printed <- struct{}{}:
	default:
	}
	return o.b.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

var endpointPattern = regexp.MustCompile(`at (https?://\S+)`)

// start runs sqsd with the given arguments on a port of its own and waits until it has said where it is.
func start(t *testing.T, args ...string) *process {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{dir: dataDir(args), cancel: cancel, exited: make(chan int, 1), stdout: newOutput(), stderr: newOutput()}
	go func() {
		p.exited <- cli.Run(ctx, append([]string{"--listen", "127.0.0.1:0"}, args...), p.stdout, p.stderr)
	}()
	t.Cleanup(func() { p.stop(t) })
	deadline := time.After(waitLimit)
	for p.endpoint == "" {
		select {
		case <-p.stdout.printed:
			if m := endpointPattern.FindStringSubmatch(p.stdout.String()); m != nil {
				p.endpoint = m[1]
			}
		case code := <-p.exited:
			t.Fatalf("sqsd exited with %d: %s", code, p.stderr)
		case <-deadline:
			t.Fatalf("sqsd did not start: %s", p.stderr)
		}
	}
	return p
}

// dataDir is the directory that arguments name.
func dataDir(args []string) string {
	i := slices.Index(args, "--data-dir")
	return append(args, "")[i+1]
}

// stop shuts the process down gracefully and checks that it ends well. A second call does nothing.
func (p *process) stop(t *testing.T) {
	t.Helper()
	if p.exited == nil {
		return
	}
	p.cancel()
	select {
	case code := <-p.exited:
		if code != exitOK {
			t.Errorf("sqsd exited with %d: %s", code, p.stderr)
		}
	case <-time.After(waitLimit):
		t.Fatal("sqsd did not shut down")
	}
	p.exited = nil
}

// waitReady waits until every shard has a leader.
func (p *process) waitReady(t *testing.T) {
	t.Helper()
	p.waitHealth(t, "/health/ready", func(status int, _ string) bool { return status == http.StatusOK })
}

func (p *process) waitHealth(t *testing.T, path string, good func(status int, body string) bool) {
	t.Helper()
	deadline := time.Now().Add(waitLimit)
	for {
		status, body := p.get(t, path)
		if good(status, body) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s still answers %d %s", path, status, body)
		}
	}
}

// waitLog waits until the log says something.
func (p *process) waitLog(t *testing.T, text string) {
	t.Helper()
	p.waitLogs(t, text, 1)
}

// waitLogs waits until the log has said something some times.
func (p *process) waitLogs(t *testing.T, text string, times int) {
	t.Helper()
	for deadline := time.After(waitLimit); strings.Count(p.stderr.String(), text) < times; {
		select {
		case <-p.stderr.printed:
		case <-deadline:
			t.Fatalf("the log does not say %q %d times: %s", text, times, p.stderr)
		}
	}
}

func (p *process) get(t *testing.T, path string) (status int, body string) {
	t.Helper()
	resp, err := p.http.Get(p.endpoint + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// client is an SDK client as an application would make it.
func (p *process) client(options ...func(*sqs.Options)) *sqs.Client {
	o := sqs.Options{BaseEndpoint: aws.String(p.endpoint), Region: "us-east-1", Credentials: keyPair("any", "any", "")}
	if p.http.Transport != nil {
		o.HTTPClient = &http.Client{Transport: p.http.Transport}
	}
	return sqs.New(o, options...)
}

func keyPair(accessKey, secret, token string) aws.CredentialsProviderFunc {
	return func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: accessKey, SecretAccessKey: secret, SessionToken: token}, nil
	}
}

// try runs sqsd with arguments that it should refuse, and returns its exit code and what it said.
func try(t *testing.T, args ...string) (code int, stderr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	out := newOutput()
	return cli.Run(ctx, args, io.Discard, out), out.String()
}

// freeAddresses finds ports that are free. They are not those that the system gives to connections, which could take one before it is
// used.
func freeAddresses(t *testing.T, n int) (all []string) {
	t.Helper()
	for len(all) < n {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", 10_000+rand.IntN(10_000)))
		if err != nil {
			continue
		}
		defer l.Close() // only at the end, so that all differ
		all = append(all, l.Addr().String())
	}
	return all
}

// startCluster starts three nodes, perhaps with more arguments, and waits until all are ready.
func startCluster(t *testing.T, args ...string) []*process {
	t.Helper()
	return startClusterOf(t, 3, args...)
}

func startClusterOf(t *testing.T, size int, args ...string) []*process {
	t.Helper()
	addresses := freeAddresses(t, size)
	var entries []string
	for i, a := range addresses {
		entries = append(entries, fmt.Sprintf("%d=%s", i+1, a))
	}
	var nodes []*process
	for i := range addresses {
		nodes = append(nodes, start(t, append([]string{"--data-dir", shortDir(t), "--id", fmt.Sprint(i + 1), "--peers", strings.Join(entries, ","),
			"--shards", "4", "--admin-listen", "127.0.0.1:0"}, args...)...))
	}
	for _, p := range nodes {
		p.waitReady(t)
	}
	return nodes
}
