package api

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/admission/flow"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// door is an endpoint under test, and one of the four ways to reach it.
type door struct {
	*Endpoint
	t               *testing.T
	secure, netHTTP bool
	address         string
	client          *tls.Config
	pacedReads      atomic.Int64
}

func eachDoor(t *testing.T, test func(*testing.T, *door)) {
	for name, d := range map[string]*door{
		"fast path": {}, "fast path with TLS": {secure: true}, "net-http": {netHTTP: true}, "net-http with TLS": {secure: true, netHTTP: true},
	} {
		t.Run(name, func(t *testing.T) {
			d.t = t
			test(t, d)
		})
	}
}

type backendFunc func(context.Context, wire.Request) (wire.Response, *wire.Error)

func (f backendFunc) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return f(ctx, req)
}

// open starts the endpoint. By default, flow control never times out.
func (d *door) open(cfg Config, backend wire.Backend) {
	if cfg.Flow == nil {
		cfg.Flow = newFlow(0, time.Hour)
	}
	if cfg.MaxConnections == 0 {
		cfg.MaxConnections = 100
	}
	cfg.Metrics, cfg.Logger, cfg.Audit = prometheus.NewRegistry(), slog.New(slog.DiscardHandler), func(*http.Request, *httpapi.Observed) {}
	if d.secure {
		cfg.Certificate, d.client = certificate(d.t)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(d.t, err)
	d.Endpoint, d.address = New(cfg), l.Addr().String()
	pace := d.pace
	d.pace = func(r wire.Resource) {
		d.pacedReads.Add(1)
		pace(r)
	}
	go d.Serve(l, backend, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	d.t.Cleanup(func() { d.http.Close() })
}

// caller is a client's connection.
type caller struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (d *door) dial() *caller {
	conn, err := net.Dial("tcp", d.address)
	must(d.t, err)
	if d.secure {
		conn = tls.Client(conn, d.client)
	}
	d.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	c := &caller{conn, d.t, bufio.NewReader(conn)}
	if d.netHTTP {
		c.send("GET /health/live HTTP/1.1\r\nHost: x\r\n\r\n").want(http.StatusOK)
	}
	return c
}

func (c *caller) send(text string) *caller {
	c.t.Helper()
	_, err := io.WriteString(c, text)
	must(c.t, err)
	return c
}

// want reads a response and checks its status.
func (c *caller) want(status int) (http.Header, string) {
	c.t.Helper()
	resp, err := http.ReadResponse(c.in, nil)
	must(c.t, err)
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		c.t.Fatalf("got %s %.300s (%v), want status %d", resp.Status, body, err, status)
	}
	return resp.Header, string(body)
}

const sendTarget = "X-Amz-Target: AmazonSQS.SendMessage\r\n"

func post(header, body string) string {
	return fmt.Sprintf("POST / HTTP/1.1\r\nHost: x\r\n%sContent-Length: %d\r\n\r\n%s", header, len(body), body)
}

func sendBody(queue string, size int) string {
	return `{"QueueUrl":"` + queue + `","MessageBody":"` + strings.Repeat("a", size) + `"}`
}

func (d *door) await(what string, holds func(flow.Stats) bool) {
	d.t.Helper()
	for tick, timeout := time.Tick(time.Millisecond), time.After(30*time.Second); !holds(d.cfg.Flow.Stats()); {
		select {
		case <-tick:
		case <-timeout:
			d.t.Fatalf("timed out waiting for %s: %+v", what, d.cfg.Flow.Stats())
		}
	}
}

func (d *door) awaitWaiting(n int) {
	d.t.Helper()
	d.await(fmt.Sprint(n, " waiting requests"), func(s flow.Stats) bool { return s.Waiting == n })
}

func (d *door) awaitFreeMemory() {
	d.t.Helper()
	d.await("the return of all memory", func(s flow.Stats) bool { return s.RequestBytes+s.ResponseBytes == 0 })
}

type inertConn struct{}

func (inertConn) Watch() {}
func (inertConn) Abort() {}

// congest takes a key's whole share of the request memory.
func (d *door) congest(key string) (release func()) {
	c := d.cfg.Flow.NewClient(inertConn{})
	if err := c.Admit(d.t.Context(), key, flow.DefaultBudget); err != nil {
		d.t.Fatal(err)
	}
	c.Received()
	return func() { c.End(true) }
}
