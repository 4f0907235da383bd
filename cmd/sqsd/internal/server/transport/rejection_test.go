package transport

import (
	"bytes"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func TestForeignNodesAreRejected(t *testing.T) {
	for _, c := range []struct {
		name    string
		cluster cluster.ID
		self    topology.NodeID
		dials   topology.NodeID // the node that the dialer expects
		says    string          // the dialer's log
		hears   string          // the node's log
	}{
		{"another cluster", cluster.ID{9}, 2, 1, "another cluster", "another cluster"},
		{"a node at a wrong address", cluster.ID{1}, 2, 3, "found node 1, expected node 3", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			la, lb := listenLocal(t), listenLocal(t)
			a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String()})
			stranger := startEndpoint(t, c.cluster, c.self, lb, map[topology.NodeID]string{c.dials: la.Addr().String()})
			stranger.Send(c.dials, []Frame{{Body: []byte("hello")}})
			a.log.waitFor(t, c.hears)
			stranger.log.waitFor(t, c.says)
			if len(a.got) > 0 {
				t.Errorf("a frame of a stranger was delivered: %+v", <-a.got)
			}
		})
	}
}

func TestRejectedSenderLogsOnceAndBacksOff(t *testing.T) {
	la := listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, nil)
	began := time.Now()
	refused := startEndpoint(t, cluster.ID{9}, 2, listenLocal(t), map[topology.NodeID]string{1: la.Addr().String()})
	if !eventually(func() bool { return a.rejected.Count() >= 4 }) {
		t.Fatal("it does not dial four times")
	}
	// The pauses are at least half of 50, 100 and 200 ms.
	if took := time.Since(began); took < 7*minBackoff/2 {
		t.Errorf("it dials four times in %v", took)
	}
	says := refused.log.waitForSome(t, "another cluster", 1)
	if strings.Count(says, "\n") != 1 {
		t.Errorf("it says\n%s", says)
	}
	if hears := a.log.waitForSome(t, "another cluster", 1); strings.Count(hears, "\n") != 1 {
		t.Errorf("the other node says\n%s", hears)
	}
}

// knock sends bytes to a port, and waits until the connection is closed.
func knock(t *testing.T, l net.Listener, said string) {
	t.Helper()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, said)
	conn.(*net.TCPConn).CloseWrite()
	io.Copy(io.Discard, conn)
}

// newCertificate returns a node's certificate from a CA of its own.
func newCertificate(t *testing.T) *certs.Pair {
	t.Helper()
	dir := t.TempDir()
	if err := certs.NewCA(dir, time.Now()); err != nil {
		t.Fatal(err)
	}
	own, err := certs.NewNode(dir, []string{"node"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := certs.OpenNode(t.Context(), own, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func TestProbesAreSilentAndEachMisconfigurationIsLoggedOnce(t *testing.T) {
	own, other := newCertificate(t), newCertificate(t)
	for name, c := range map[string]struct {
		own   *certs.Pair
		wrong map[string]*certs.Pair // by what the log says
	}{
		"plain": {nil, map[string]*certs.Pair{"has no --peer-certs": other}},
		"TLS":   {own, map[string]*certs.Pair{"bad certificate": other, "does not look like a TLS handshake": nil}},
	} {
		t.Run(name, func(t *testing.T) {
			l := listenLocal(t)
			a := startOn(t, newDisk(t), cluster.ID{1}, identity.Config{Node: 1}, l, nil, func(cfg *Config) { cfg.Certificate = c.own })
			for range 3 {
				knock(t, l, "")
				knock(t, l, "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
				knock(t, l, tlsHandshake+"\x01\x02") // truncated
				for _, pair := range c.wrong {
					Probe(t.Context(), NewDialer(), pair, l.Addr().String(), peers.Anonymous())
				}
			}
			eventually(func() bool { return a.rejected.Count() >= uint64(3*len(c.wrong)) })
			for says := range c.wrong {
				if log := a.log.waitForSome(t, says, 1); strings.Count(log, "\n") != len(c.wrong) {
					t.Errorf("want %d lines, got\n%s", len(c.wrong), log)
				}
			}
		})
	}
}

func TestGarbageClosesTheConnection(t *testing.T) {
	hello := encodeHello(peers.Hello{Cluster: cluster.ID{1}, From: 2, To: 1, Hello: identity.Hello{Self: identity.Incarnation{Number: 1}}})
	later := append([]byte(peerOpening), version+1, 0)
	confirmed := append(bytes.Clone(hello), confirmation)
	for _, c := range []struct {
		name, log string
		bytes     []byte
	}{
		{"instead of a handshake", "not an sqsd peer",
			[]byte("GET / HTTP/1.1\r\nHost: somewhere.example.org\r\nAccept: */*\r\n\r\n")},
		{"after a handshake", "bad frame", append(confirmed, bytes.Repeat([]byte{0xee}, 100)...)},
		{"instead of a confirmation", "node 2 sent the invalid confirmation", append(hello, 0xee)},
		{"of a later version", "the peer uses version 2, this node uses version 1", later},
		{"in a frame", "checksum", append(confirmed, append(appendFrame(nil, Frame{Body: []byte("good")})[:frameHeader], "evil"...)...)},
	} {
		t.Run(c.name, func(t *testing.T) {
			la := listenLocal(t)
			a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: "127.0.0.1:1"})
			a.log.level.Set(slog.LevelDebug)
			conn, err := net.Dial("tcp", la.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write(c.bytes); err != nil {
				t.Fatal(err)
			}
			a.log.waitFor(t, c.log)
			if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
				t.Fatal(err)
			}
			buf := make([]byte, 1024)
			for err == nil { // the node's own hello may come first
				_, err = conn.Read(buf)
			}
			if e, ok := err.(net.Error); ok && e.Timeout() {
				t.Error("the connection stayed open")
			}
			if len(a.got) > 0 {
				t.Errorf("garbage was delivered: %+v", <-a.got)
			}
		})
	}
}
