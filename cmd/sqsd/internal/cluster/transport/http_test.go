package transport

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/identity"
	"sqsd/node/peers"
)

func startHTTP(t *testing.T, h http.Handler) (asks *Transport) {
	t.Helper()
	l := listenLocal(t)
	logger := slog.New(slog.DiscardHandler)
	table := func(id node.NodeID, hints cluster.Peers) *peers.Table {
		return openTable(t, newDisk(t), peers.Config{Identity: identity.Config{Node: id}, Hints: hints})
	}
	answers := New(Config{Table: table(1, nil), HTTP: h, Logger: logger})
	answers.Start(l)
	t.Cleanup(answers.Close)
	asks = New(Config{Table: table(2, cluster.Peers{1: l.Addr().String()}), Logger: logger, MaxRequests: 1})
	t.Cleanup(asks.Close)
	return asks
}

func TestPeersExchangeDataDuringRequest(t *testing.T) {
	asks := startHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w)
		conn.EnableFullDuplex()
		conn.Flush()
		for lines := bufio.NewScanner(r.Body); lines.Scan(); conn.Flush() {
			io.WriteString(w, strings.ToUpper(lines.Text())+"\n")
		}
	}))
	for range 2 { // the second request reuses the connection
		told, tell := io.Pipe()
		body, err := asks.Request(t.Context(), 1, "/talk", told)
		if err != nil {
			t.Fatal(err)
		}
		heard := bufio.NewReader(body)
		for _, word := range []string{"one\n", "two\n"} {
			io.WriteString(tell, word)
			if got, err := heard.ReadString('\n'); err != nil || got != strings.ToUpper(word) {
				t.Errorf("%q is answered by %q, %v", word, got, err)
			}
		}
		tell.Close()
		body.Close()
	}
}

func TestRequestBeyondTheLimitWaits(t *testing.T) {
	asks := startHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	first, err := asks.Request(t.Context(), 1, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := asks.Request(ctx, 1, "/", nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("while the first response is open: %v", err)
	}
	first.Close()
	if _, err := asks.Request(t.Context(), 1, "/", nil); err != nil {
		t.Errorf("after the first response: %v", err)
	}
}

func TestRequestReturnsPeerError(t *testing.T) {
	asks := startHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "not today", http.StatusServiceUnavailable)
	}))
	if _, err := asks.Request(t.Context(), 1, "/", nil); err == nil || err.Error() != "not today" {
		t.Errorf("the error is %q", err)
	}
	if _, err := asks.Request(t.Context(), 9, "/", nil); err == nil {
		t.Error("a node without an address answers")
	}
}

func TestRequestErrorNamesOldPeerVersion(t *testing.T) {
	newer := startHTTP(t, http.NotFoundHandler())
	l := listenLocal(t)
	defer l.Close()
	go func() { // acts as a node without HTTP support
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			readOpening(conn)
			readFrame(bufio.NewReader(conn), maxFrameBytes)
			conn.Write(appendFrame(askOpening.encode(), Frame{Body: []byte(`{"why":"what?","refused":true}`)}))
			conn.Close()
		}
	}()
	hints := cluster.Peers{1: l.Addr().String()}
	table := openTable(t, newDisk(t), peers.Config{Identity: identity.Config{Node: 2}, Hints: hints})
	older := New(Config{Table: table, Logger: slog.New(slog.DiscardHandler)})
	defer older.Close()
	for name, asks := range map[string]*Transport{"a question that it does not know": newer, "HTTP": older} {
		if _, err := asks.Request(t.Context(), 1, "/", nil); !errors.Is(err, errOldVersion) {
			t.Errorf("%s: %v, want %v", name, err, errOldVersion)
		}
	}
}
