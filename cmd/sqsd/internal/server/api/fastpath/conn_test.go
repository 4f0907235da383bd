package fastpath

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

// pipeListener accepts the in-memory connections that it is given.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func TestStalledClientHitsHeaderReadOrIdleTimeout(t *testing.T) {
	const pause, header, read, idle = 8 * time.Second, 10 * time.Second, time.Minute, time.Hour
	serverTLS, clientTLS := testTLS()
	request := post("/", "", "ab")
	eachTransport(t, func(t *testing.T, secure bool) {
		for input, want := range map[string]time.Duration{
			"": header, "P": header, request[:20]: header, "GET / HTTP/1.1\r\n": header, request + request[:20]: pause + header,
			request[:len(request)-1]: pause + read, request: pause + idle, post("/?fallback", "", ""): pause + idle,
		} {
			synctest.Test(t, func(t *testing.T) {
				server, l, start := httpServer(echo, idle), make(pipeListener), time.Now()
				server.ReadHeaderTimeout, server.ReadTimeout = header, read
				go server.Serve(Listen(l, server, func(*http.Request) bool { return false }))
				defer server.Close()
				accepted, client := net.Pipe()
				if secure {
					accepted, client = tls.Server(accepted, serverTLS), tls.Client(client, clientTLS)
				}
				l <- accepted
				time.AfterFunc(pause, func() { io.WriteString(client, input) })
				io.Copy(io.Discard, client)
				if got := time.Since(start); got < want || got > want+linger {
					t.Errorf("%q: closed after %v of virtual time, want %v", input, got, want)
				}
			})
		}
	})
}

// A TLS 1.2 connection returns its last bytes together with io.EOF if close_notify has arrived with them.
func TestBodyReadWithEOFFailsOnlyIfTruncated(t *testing.T) {
	const sent = 100
	for length, want := range map[int64]error{sent: nil, sent + 1: io.ErrUnexpectedEOF} {
		in := bufio.NewReaderSize(iotest.DataErrReader(strings.NewReader(strings.Repeat("a", sent))), sent/2) // large reads bypass it
		if got, err := io.ReadAll(&body{conn: &conn{in: in}, remaining: length}); len(got) != sent || err != want {
			t.Errorf("Content-Length %d: got %d bytes and %v, want %d and %v", length, len(got), err, sent, want)
		}
	}
}
