package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func startHTTP(t *testing.T, h http.Handler) (asks *Transport) {
	t.Helper()
	l := listenLocal(t)
	logger := slog.New(slog.DiscardHandler)
	table := func(id topology.NodeID, hints cluster.Peers) *peers.Table {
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

// Node 2 announces the address of node 3, whose settings were copied. Node 1 still connects to it at the address in its own settings.
func TestRequestsReachAPeerThatIsConnectedAtAHint(t *testing.T) {
	listeners := map[topology.NodeID]net.Listener{2: listenLocal(t), 3: listenLocal(t)}
	hints := cluster.Peers{}
	for id, l := range listeners {
		hints[id] = l.Addr().String()
		as := identity.Config{Node: id, Address: listeners[3].Addr().String()}
		startOn(t, newDisk(t), cluster.ID{1}, as, l, nil, func(c *Config) {
			c.Respond = func(context.Context, []byte) []byte { return fmt.Append(nil, id) }
			c.HTTP = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, id) })
		})
	}

	a := startEndpoint(t, cluster.ID{1}, 1, listenLocal(t), hints)
	if !eventually(func() bool { return a.sender(2).addresses[0] == hints[3] && a.Reaches(2) }) {
		t.Fatalf("node 1 does not reach node 2: %v", a.Failure(2))
	}

	if answer, err := a.Ask(t.Context(), 2, []byte("who")); string(answer) != "2" {
		t.Errorf("node %q responds to a question: %v", answer, err)
	}
	body, err := a.Request(t.Context(), 2, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer body.Close()
	if answer, err := io.ReadAll(body); string(answer) != "2" {
		t.Errorf("node %q responds over HTTP: %v", answer, err)
	}
}
