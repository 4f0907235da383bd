package api

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/admission/flow"
	"sqsd/node/task/goroutine"
	"sqsd/wire"
)

func newFlow(budget int, callTimeout time.Duration) *flow.Controller {
	return flow.New(flow.Config{Budget: budget, CallTimeout: callTimeout, Runtime: goroutine.Runtime{}, Logger: slog.New(slog.DiscardHandler)})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A keep-alive client sends requests continuously. It must not send one just as the server closes the connection.
func TestShutdownAnnouncesConnectionClose(t *testing.T) {
	e := New(Config{
		Flow: newFlow(0, time.Hour), MaxConnections: 100, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	go e.Serve(l, nil, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	var clients, served sync.WaitGroup
	for range 4 {
		served.Add(1)
		clients.Go(func() {
			first, client := sync.OnceFunc(served.Done), http.Client{Transport: &http.Transport{}}
			defer first()
			for {
				resp, err := client.Get("http://" + l.Addr().String() + "/health/live")
				if err != nil {
					t.Error(err)
					return
				}
				resp.Body.Close()
				first()
				if resp.Close {
					return // the next call goes to another node
				}
			}
		})
	}
	served.Wait()
	e.Shutdown(100 * time.Millisecond)
	clients.Wait()
}

// heldBackend completes each request when it is told to.
type heldBackend struct{ began, release chan struct{} }

func (b heldBackend) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	close(b.began)
	<-b.release
	return &wire.SendMessageResponse{}, nil
}

func TestShutdownAcceptsHealthChecksWhileARequestIsInProgress(t *testing.T) {
	e := New(Config{
		Flow: newFlow(0, time.Hour), MaxConnections: 100, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	url, backend := "http://"+l.Addr().String(), heldBackend{make(chan struct{}), make(chan struct{})}
	go e.Serve(l, backend, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	var running sync.WaitGroup
	defer running.Wait()
	defer close(backend.release)
	running.Go(func() {
		resp, err := http.Post(url, "application/x-www-form-urlencoded", strings.NewReader("Action=SendMessage&QueueUrl=q&MessageBody=m"))
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("the send ended with %v, %v", resp, err)
		}
	})
	<-backend.began
	running.Go(func() { e.Shutdown(time.Nanosecond) })
	for checks := 0; checks < 20; { // each on a new connection
		if e.drained.Load() {
			checks++
		}
		resp, err := http.Get(url + "/health/ready")
		must(t, err)
		resp.Body.Close()
	}
}

func TestFrontEndPanicIsLoggedAndClosesConnection(t *testing.T) {
	log := new(strings.Builder)
	e := New(Config{Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.NewTextHandler(log, nil))})
	front := httptest.NewServer(e.handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("a bug") }), nil, nil))
	resp, err := http.Post(front.URL+"/q", "", nil)
	if err == nil {
		resp.Body.Close()
		t.Errorf("the request was answered with %s", resp.Status)
	}
	front.Close()
	if said := log.String(); !strings.Contains(said, "level=ERROR") || !strings.Contains(said, `panic="a bug"`) ||
		!strings.Contains(said, "path=/q") {
		t.Errorf("the log says %s", said)
	}
}
