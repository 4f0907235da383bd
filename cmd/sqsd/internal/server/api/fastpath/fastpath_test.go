package fastpath

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const testTimeout = 20 * time.Second

// server is an http.Server, with or without a Listener in front of it.
type server struct {
	address string
	tls     *tls.Config // the clients' configuration; nil without TLS
	fast    *Listener   // nil for net/http alone
}

func httpServer(handler http.HandlerFunc, timeout time.Duration) *http.Server {
	return &http.Server{
		Handler: handler, ReadHeaderTimeout: timeout, ReadTimeout: timeout, WriteTimeout: timeout, IdleTimeout: timeout,
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context { return ctx }, ConnState: func(net.Conn, http.ConnState) {},
		ErrorLog: log.New(io.Discard, "", 0),
	}
}

// testTLS borrows the certificate of package httptest.
var testTLS = sync.OnceValues(func() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
})

func serve(t testing.TB, fast, secure bool, handler http.HandlerFunc) *server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, h := &server{address: l.Addr().String()}, httpServer(handler, time.Minute)
	if secure {
		var config *tls.Config
		config, s.tls = testTLS()
		l = tls.NewListener(l, config)
	}
	if fast {
		s.fast = Listen(l, h, func(r *http.Request) bool { return r.URL.Path == "/wait" })
		l = s.fast
	}
	go h.Serve(l)
	t.Cleanup(func() { h.Close() })
	return s
}

// eachTransport runs a test without and with TLS.
func eachTransport(t *testing.T, test func(t *testing.T, secure bool)) {
	t.Run("plain", func(t *testing.T) { test(t, false) })
	t.Run("TLS", func(t *testing.T) { test(t, true) })
}

func (s *server) dial(t testing.TB) net.Conn {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	if s.tls == nil {
		return conn
	}
	secure := tls.Client(conn, s.tls)
	if err := secure.Handshake(); err != nil {
		t.Fatal(err)
	}
	return secure
}

// echo responds with a dump of the request. Some paths select another kind of response.
func echo(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/reject":
		http.Error(w, "the body was not read", http.StatusForbidden)
		return
	case "/nothing":
		return
	case "/no-content":
		w.WriteHeader(http.StatusNoContent)
		io.WriteString(w, "not allowed")
		return
	case "/close":
		w.Header().Set("Connection", "close")
	case "/typed":
		w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	}
	body, err := io.ReadAll(r.Body)
	output := fmt.Sprintf("%s %s %s %s %s %d %v", r.Method, r.URL, r.Proto, r.Host, r.RequestURI, r.ContentLength, err)
	if r.TLS != nil {
		output += fmt.Sprintf(" TLS %x %v", r.TLS.Version, r.TLS.HandshakeComplete)
	}
	output += fmt.Sprintf("\n%q\n%s", r.Header, body)
	w.Header().Set("Content-Length", fmt.Sprint(len(output)))
	io.WriteString(w, output)
}

// exchange sends bytes on a new connection, and returns all responses without their dates. It omits a final 400, which net/http does not
// send if the client has disconnected by then.
func (s *server) exchange(t testing.TB, text []byte) (output string) {
	conn := s.dial(t)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(testTimeout))
	go func() {
		conn.Write(text)
		conn.(interface{ CloseWrite() error }).CloseWrite()
	}()
	responses := bufio.NewReader(conn)
	for {
		resp, err := http.ReadResponse(responses, nil)
		if err != nil {
			return output
		}
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusBadRequest && resp.Close {
			return output
		}
		resp.Header.Del("Date")
		output += fmt.Sprintln(resp.StatusCode, resp.Close, resp.Header, string(body))
	}
}

func post(path, header, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: a.example.org\r\n%sContent-Length: %d\r\n\r\n%s", path, header, len(body), body)
}

var conversations = []string{
	post("/", "", ""), post("/", "X-Amz-Target: A\r\n", "one") + post("/", "X-Amz-Target: B\r\n", "three"),
	post("/", "X-Amz-Target: A\r\n", "a") + post("/", "x-amz-target:B\r\n", "b") + post("/", "X-Amz-Target: C \r\n", "c") +
		post("/", "X: D\r\n", "d"),
	post("/", "", "a") + "\r\n" + post("/", "", "b") + "\n" + post("/", "", "c") + "\r\n" + post("/?a=b", "", "d"),
	post("/000000000000/jobs", "", "a") + post("/", "Accept: */*\r\n", "b") + post("/", "User-Agent: c\r\n", "c") + post("/", "", "d"),
	post("/", "", "a") + "GET /health/ready?x=%20 HTTP/1.1\r\nHost: b\r\n\r\n" + post("/", "", "b"),
	post("/", "Connection: close\r\n", "a") + post("/", "", "b"), post("/", "Connection: Keep-Alive\r\n", "a") + post("/", "", "b"),
	post("/", "x-a:  1 \r\nX-A: 2\r\n", "a"), post("/", "X-A: 1\r\n 2\r\n", "a"), post("/", "X-A : 1\r\n", "a"),
	post("/", "X-A: \x01\r\n", "a"),
	post("/", "Content-Length: 2\r\n", "a"), post("/", "Content-Length: 1\r\n", "a"), post("/", "Content-Length: +1\r\n", "a"),
	post("/", "Transfer-Encoding: chunked\r\n", "1\r\na\r\n0\r\n\r\n"), post("/", "Expect: 100-continue\r\n", "a"),
	"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n" + post("/", "", "b"),
	"POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.0\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
	"POST / HTTP/1.1\nHost: a\nContent-Length: 1\n\na",
	post("/a%2fb", "", "a"), post("//a", "", "a"), post("/../a", "", "a"), post("*", "", "a"), post("http://b/c", "", "a"),
	post("/?a=b", "", "a"), post("/ ", "", "a"),
	"POST / HTTP/1.1\r\nHost: \"a\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.1\r\nHost: a, b\r\nContent-Length: 1\r\n\r\na",
	"POST / HTTP/1.1\r\nHost: a\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
	post("/", "X-Long: "+strings.Repeat("a", bufferBytes)+"\r\n", "a"), post("/", strings.Repeat("X: y\r\n", maxFields), "a"),
	post("/", "", strings.Repeat("a", 3*bufferBytes)) + post("/", "", "b"), post("/", "", "a")[:30],
	post("/", "", "abc")[:60], "\r\n" + post("/", "", "a"), "", "\r\n\r\n" + post("/", "", "a"), "POST / HTTP/1.1\r\n\r\n",
	post("/reject", "", "a") + post("/nothing", "", "b") + post("/no-content", "", "c") + post("/typed", "", "d") + post("/close", "", "e"),
	post("/", "Pragma: no-cache\r\n", "a"), post("/", "X-Token: "+strings.Repeat("a", bufferBytes/2)+"\r\n", "a") + post("/", "", "b"),
	post("/typed", "", strings.Repeat("a", maxJoined)) + post("/", "", "b"),
	post("/typed", "", strings.Repeat("a", 2*maxBuffered)) + post("/", "", "b"), strings.TrimSuffix(post("/reject", "", "abc"), "c"),
	post("/reject", "", strings.Repeat("a", maxUnread-1)) + post("/", "", "b"), post("/reject", "", strings.Repeat("a", maxUnread)),
}

func TestResponsesMatchNetHTTP(t *testing.T) {
	eachTransport(t, func(t *testing.T, secure bool) {
		fast, standard := serve(t, true, secure, echo), serve(t, false, secure, echo)
		for _, text := range conversations {
			if got, want := fast.exchange(t, []byte(text)), standard.exchange(t, []byte(text)); got != want {
				t.Errorf("%.300q\ngot  %.400q\nwant %.400q", text, got, want)
			}
		}
	})
}

func TestHandlersChangesDoNotReachTheNextRequest(t *testing.T) {
	const form = "Content-Type: application/x-www-form-urlencoded\r\n"
	for name, handler := range map[string]http.HandlerFunc{
		"parsed form":   func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.FormValue("seconds")) },
		"replaced body": limitBody,
	} {
		text := []byte(post("/", form, "seconds=1") + post("/", form, "seconds=2"))
		if got, want := serve(t, true, false, handler).exchange(t, text), serve(t, false, false, handler).exchange(t, text); got != want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, want)
		}
	}
}

func limitBody(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, 100)
	echo(w, r)
}

func TestTLSPortRejectsPlainHTTP(t *testing.T) {
	s := serve(t, true, true, echo)
	s.tls = nil
	conn := s.dial(t)
	defer conn.Close()
	io.WriteString(conn, post("/", "", "a"))
	if got, _ := io.ReadAll(conn); !strings.Contains(string(got), "Client sent an HTTP request to an HTTPS server") {
		t.Errorf("got %q", got)
	}
}

// overPipe serves one connection in memory, with TLS unless config is nil. It returns the client's end, and a channel that receives the
// server's end if it is passed to net/http.
func overPipe(server *http.Server, config *tls.Config) (client net.Conn, fallbacks <-chan net.Conn) {
	l := &Listener{server: server, mayBlock: func(*http.Request) bool { return false }, fallbacks: make(chan net.Conn, 1)}
	accepted, client := net.Pipe()
	if config != nil {
		accepted = tls.Server(accepted, config)
	}
	go newConn(accepted, l).serve()
	return client, l.fallbacks
}

func TestSplitTLSHeaderStaysOnFastPath(t *testing.T) {
	serverTLS, clientTLS := testTLS()
	synctest.Test(t, func(t *testing.T) {
		pipe, _ := overPipe(httpServer(echo, time.Minute), serverTLS) // nothing else would respond
		defer pipe.Close()
		pipe.SetDeadline(time.Now().Add(time.Second))
		conn, request := tls.Client(pipe, clientTLS), post("/", "X-A: 1\r\n", "a")
		responses := bufio.NewReader(conn)
		for split := len("POST "); split < len(request); split++ {
			io.WriteString(conn, request[:split])
			io.WriteString(conn, request[split:])
			resp, err := http.ReadResponse(responses, nil)
			if err != nil {
				t.Fatalf("split after %q: %v", request[:split], err)
			}
			io.Copy(io.Discard, resp.Body)
		}
	})
}

func TestHandshakeTimeout(t *testing.T) {
	serverTLS, _ := testTLS()
	synctest.Test(t, func(t *testing.T) {
		server, start := httpServer(echo, time.Hour), time.Now()
		server.ReadHeaderTimeout = time.Second
		client, fallbacks := overPipe(server, serverTLS)
		defer client.Close()
		if err := (<-fallbacks).(*tls.Conn).Handshake(); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("after %v of virtual time: %v", time.Since(start), err)
		}
	})
}

func TestSlowHeaderReachesNetHTTPIntact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, fallbacks := overPipe(httpServer(echo, time.Minute), nil)
		request := post("/", "", "a")
		io.WriteString(client, request[:20])
		passed := <-fallbacks
		go func() {
			io.WriteString(client, request[20:])
			client.Close()
		}()
		passed.SetReadDeadline(time.Time{}) // as net/http does
		if got, err := io.ReadAll(passed); string(got) != request {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

func FuzzConversation(f *testing.F) {
	for _, text := range conversations {
		f.Add([]byte(text))
	}
	servers := map[bool][2]*server{}
	for _, secure := range []bool{false, true} {
		servers[secure] = [2]*server{serve(f, true, secure, echo), serve(f, false, secure, echo)}
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		pair := servers[len(text)%2 == 0]
		fast, standard := pair[0], pair[1]
		if got, want := fast.exchange(t, text), standard.exchange(t, text); got != want {
			t.Errorf("%q\ngot  %q\nwant %q", text, got, want)
		}
	})
}

func TestWriteTimeoutExcludesIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = time.Minute
		handler := func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(timeout / 3)
			echo(w, r)
		}
		client, _ := overPipe(httpServer(handler, timeout), nil)
		defer client.Close()
		responses := bufio.NewReader(client)
		for range 2 {
			time.Sleep(timeout * 9 / 10)
			io.WriteString(client, post("/", "", "a"))
			resp, err := http.ReadResponse(responses, nil)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(io.Discard, resp.Body)
		}
	})
}

func TestDisconnectCancelsBlockedRequest(t *testing.T) {
	eachTransport(t, func(t *testing.T, secure bool) {
		started, canceled := make(chan struct{}), make(chan struct{})
		s := serve(t, true, secure, func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			close(started)
			<-r.Context().Done()
			close(canceled)
		})
		conn := s.dial(t)
		io.WriteString(conn, post("/wait", "", "a"))
		<-started
		conn.Close()
		select {
		case <-canceled:
		case <-time.After(testTimeout):
			t.Error("the request's context was not canceled")
		}
	})
}

func TestDisconnectWatcherPreservesPipelinedRequests(t *testing.T) {
	eachTransport(t, func(t *testing.T, secure bool) {
		s := serve(t, true, secure, echo)
		text := bytes.Repeat([]byte(post("/wait", "", "a")), 50)
		if n := strings.Count(s.exchange(t, text), "200 false"); n != 50 {
			t.Errorf("%d responses, want 50", n)
		}
	})
}

func TestShutdownWaitsOnlyForActiveRequests(t *testing.T) {
	eachTransport(t, func(t *testing.T, secure bool) {
		started, release := make(chan struct{}), make(chan struct{})
		s := serve(t, true, secure, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/slow" {
				close(started)
				<-release
			}
			echo(w, r)
		})
		idle := s.dial(t)
		defer idle.Close()
		io.WriteString(idle, post("/", "", "a"))
		if _, err := http.ReadResponse(bufio.NewReader(idle), nil); err != nil {
			t.Fatal(err)
		}
		output := make(chan string)
		go func() { output <- s.exchange(t, []byte(post("/slow", "", "a"))) }()
		<-started
		s.fast.Close()
		done := make(chan error)
		go func() { done <- s.fast.Shutdown(t.Context()) }()
		if _, err := io.Copy(io.Discard, idle); err != nil { // until it is closed
			t.Error(err)
		}
		close(release)
		if got := <-output; !strings.Contains(got, "200") {
			t.Errorf("the slow request got %q, want status 200", got)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		expired, cancel := context.WithCancel(t.Context())
		cancel()
		s.fast.Shutdown(expired)
	})
}
