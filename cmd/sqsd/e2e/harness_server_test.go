package e2e

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/jepsen/harness"
)

// process is a complete server that runs inside the test's process.
type process struct {
	endpoint       string
	dir            string      // the data directory
	http           http.Client // the test's own client
	cancel         context.CancelFunc
	exited         chan int
	stdout, stderr *output
}

// output collects the server's output.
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

// start runs sqsd with the given arguments on a free port, and waits until it prints its endpoint.
func start(t *testing.T, args ...string) *process {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	p := &process{dir: dataDir(args), cancel: cancel, exited: make(chan int, 1), stdout: newOutput(), stderr: newOutput()}
	go func() {
		p.exited <- cli.Run(ctx, onAnyPort(args), p.stdout, p.stderr)
	}()
	t.Cleanup(func() { p.stop(t) })
	for deadline := time.After(waitLimit); !p.readEndpoint(); {
		select {
		case <-p.stdout.printed:
		case code := <-p.exited:
			t.Fatalf("sqsd exited with %d: %s", code, p.stderr)
		case <-deadline:
			t.Fatalf("sqsd did not start: %s", p.stderr)
		}
	}
	return p
}

// onAnyPort prepends defaults for both endpoints, because tests that run side by side would compete for the usual ports.
func onAnyPort(args []string) []string {
	return append([]string{"--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}, args...)
}

// readEndpoint sets the endpoint from the server's banner, and reports whether that has been printed.
func (p *process) readEndpoint() bool {
	m := endpointPattern.FindStringSubmatch(p.stdout.String())
	if m != nil {
		p.endpoint = m[1]
	}
	return m != nil
}

// dataDir returns the data directory in a list of arguments.
func dataDir(args []string) string {
	i := slices.Index(args, "--data-dir")
	return append(args, "")[i+1]
}

// stop shuts the process down gracefully and checks that it exits cleanly. It is idempotent.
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
	if err := harness.WaitReady(t.Context(), &p.http, p.endpoint); err != nil {
		t.Fatalf("%v: %s", err, p.stderr)
	}
}

func (p *process) waitHealth(t *testing.T, path string, good func(status int, body string) bool) {
	t.Helper()
	for deadline := time.Now().Add(waitLimit); ; <-time.After(harness.PollInterval) {
		status, body := p.get(t, path)
		if good(status, body) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s still answers %d %s", path, status, body)
		}
	}
}

// waitLog waits until the log contains a text.
func (p *process) waitLog(t *testing.T, text string) {
	t.Helper()
	p.waitLogs(t, text, 1)
}

// waitLogs waits until the log contains a text the given number of times.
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

// hasLogged reports whether the process has logged a text so far.
func (p *process) hasLogged(text string) bool { return strings.Contains(p.stderr.String(), text) }

var adminPattern = regexp.MustCompile(`metrics are at (https?://\S+)`)

// admin returns a client for the node's admin endpoint.
func (p *process) admin(t *testing.T) *process {
	t.Helper()
	m := adminPattern.FindStringSubmatch(p.stdout.String())
	if m == nil {
		t.Fatalf("no port for operators: %s", p.stdout)
	}
	return &process{endpoint: m[1], http: p.http}
}

// atSocket returns a client for the node's admin socket.
func (p *process) atSocket() *process {
	return &process{endpoint: "http://localhost", http: http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return admin.DialSocket(ctx, p.dir)
		},
	}}}
}

// startReady starts a new single-node server, and waits until it is ready.
func startReady(t *testing.T, shards int, flags ...string) *process {
	t.Helper()
	p := start(t, append(flags, "--data-dir", t.TempDir(), "--shards", strconv.Itoa(shards))...)
	p.waitReady(t)
	return p
}
