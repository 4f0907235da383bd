package admin

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/cmd/sqsd/internal/server/api/startup"
	"sqsd/node/daemon"
	"sqsd/node/task/goroutine"
)

// pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.UnixAddr{Net: "unix"} }

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (l pipeListener) Accept() (net.Conn, error) {
	conn, ok := <-l
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func TestRequestThatWaitsForTheStartCanStillSendItsBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gate := startup.NewGate()
		time.AfterFunc(29*time.Second, gate.Open)
		o := New(daemon.New(daemon.Config{Runtime: goroutine.Runtime{}}), gate, slog.New(slog.DiscardHandler))
		o.all.HandleFunc("POST /users", func(w http.ResponseWriter, r *http.Request) {
			if _, err := io.ReadAll(r.Body); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			}
		})

		l := make(pipeListener)
		go o.Serve(l)
		defer o.Shutdown()
		client, server := net.Pipe()
		defer client.Close()
		l <- server

		request := httptest.NewRequest(http.MethodPost, "/users", strings.NewReader(strings.Repeat("x", 64<<10)))
		go request.Write(client)
		response, err := http.ReadResponse(bufio.NewReader(client), request)
		if err != nil {
			t.Fatal(err)
		}
		if text, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", response.Status, text)
		}
	})
}

func TestRemovedParametersAreRejected(t *testing.T) {
	for target, want := range map[string]string{
		"/queues/q/messages?after=1&most=2": "most was removed: use limit",
		"/trace?every=1&for=1s":             "every was removed: use sample",
		"/members/drain/1?within=1m":        "within was removed: use timeout",
	} {
		w := httptest.NewRecorder()
		Protect(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %d %q, want %q", target, w.Code, w.Body, want)
		}
	}
}
