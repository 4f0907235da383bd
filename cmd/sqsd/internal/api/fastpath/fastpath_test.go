package fastpath

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const patience = 20 * time.Second

// server answers with what it was asked, by a Listener or by net/http alone.
type server struct {
	address string
	http    http.Server
	fast    *Listener // nil for net/http alone
}

func serve(t testing.TB, fast bool, answer http.HandlerFunc) *server {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{address: l.Addr().String(), http: http.Server{Handler: answer, ReadTimeout: time.Second, IdleTimeout: time.Minute}}
	if fast {
		s.fast = Listen(l, Config{
			Handler: answer, Waits: func(r *http.Request) bool { return r.URL.Path == "/wait" }, Timeout: time.Minute, BodyTimeout: time.Second,
			Context: func(ctx context.Context, _ net.Conn) context.Context { return ctx }, Idle: func(net.Conn) {},
		})
		l = s.fast
	}
	go s.http.Serve(l)
	t.Cleanup(func() { s.http.Close() })
	return s
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var names []string
	for name := range r.Header {
		names = append(names, name)
	}
	slices.Sort(names)
	said := fmt.Sprintf("%s %s %s %s %d %v", r.Method, r.URL, r.Host, r.RequestURI, r.ContentLength, err)
	for _, name := range names {
		said += fmt.Sprintf("\n%s: %q", name, r.Header[name])
	}
	said += "\n" + string(body)
	w.Header().Set("Content-Length", fmt.Sprint(len(said)))
	io.WriteString(w, said)
}

// talk sends bytes on a new connection, and returns all answers without their dates. One that says only that nothing was understood may
// be missing: net/http leaves it out when the client has gone by then.
func (s *server) talk(t testing.TB, text []byte) (said string) {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	go func() {
		conn.Write(text)
		conn.(*net.TCPConn).CloseWrite()
	}()
	answers := bufio.NewReader(conn)
	for {
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			return said
		}
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusBadRequest && resp.Close {
			return said
		}
		said += fmt.Sprintln(resp.StatusCode, resp.Close, resp.Header.Get("Content-Length"), string(body))
	}
}

func post(path, header, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: a.example.org\r\n%sContent-Length: %d\r\n\r\n%s", path, header, len(body), body)
}

var conversations = []string{
	post("/", "", ""), post("/", "X-Amz-Target: A\r\n", "one") + post("/", "X-Amz-Target: B\r\n", "three"),
	post("/", "X-Amz-Target: A\r\n", "a") + post("/", "x-amz-target:B\r\n", "b") + post("/", "X-Amz-Target: C \r\n", "c") + post("/", "X: D\r\n", "d"),
	post("/", "", "a") + "\r\n" + post("/", "", "b") + "\n" + post("/", "", "c") + "\r\n" + post("/?a=b", "", "d"),
	post("/000000000000/jobs", "", "a") + post("/", "Accept: */*\r\n", "b") + post("/", "User-Agent: c\r\n", "c") + post("/", "", "d"),
	post("/", "", "a") + "GET /health/ready?x=%20 HTTP/1.1\r\nHost: b\r\n\r\n" + post("/", "", "b"),
	post("/", "Connection: close\r\n", "a") + post("/", "", "b"), post("/", "Connection: Keep-Alive\r\n", "a") + post("/", "", "b"),
	post("/", "x-a:  1 \r\nX-A: 2\r\n", "a"), post("/", "X-A: 1\r\n 2\r\n", "a"), post("/", "X-A : 1\r\n", "a"), post("/", "X-A: \x01\r\n", "a"),
	post("/", "Content-Length: 2\r\n", "a"), post("/", "Content-Length: 1\r\n", "a"), post("/", "Content-Length: +1\r\n", "a"),
	post("/", "Transfer-Encoding: chunked\r\n", "1\r\na\r\n0\r\n\r\n"), post("/", "Expect: 100-continue\r\n", "a"),
	"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n" + post("/", "", "b"),
	"POST / HTTP/1.1\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.0\r\nHost: a\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.1\nHost: a\nContent-Length: 1\n\na",
	post("/a%2fb", "", "a"), post("//a", "", "a"), post("/../a", "", "a"), post("*", "", "a"), post("http://b/c", "", "a"), post("/?a=b", "", "a"), post("/ ", "", "a"),
	"POST / HTTP/1.1\r\nHost: \"a\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.1\r\nHost: a, b\r\nContent-Length: 1\r\n\r\na", "POST / HTTP/1.1\r\nHost: a\r\nHost: a\r\nContent-Length: 1\r\n\r\na",
	post("/", "X-Long: "+strings.Repeat("a", bufferBytes)+"\r\n", "a"), post("/", strings.Repeat("X: y\r\n", maxFields), "a"),
	post("/", "", strings.Repeat("a", 3*bufferBytes)) + post("/", "", "b"), post("/", "", "a")[:30], post("/", "", "abc")[:60], "\r\n" + post("/", "", "a"), "", "\r\n\r\n" + post("/", "", "a"), "POST / HTTP/1.1\r\n\r\n",
}

func TestWhoeverAnswersTheAnswerIsTheSame(t *testing.T) {
	ours, theirs := serve(t, true, echo), serve(t, false, echo)
	for _, text := range conversations {
		if got, want := ours.talk(t, []byte(text)), theirs.talk(t, []byte(text)); got != want {
			t.Errorf("%.300q\nis answered %.300q\nwant %.300q", text, got, want)
		}
	}
}

func FuzzConversation(f *testing.F) {
	for _, text := range conversations {
		f.Add([]byte(text))
	}
	ours, theirs := serve(f, true, echo), serve(f, false, echo)
	f.Fuzz(func(t *testing.T, text []byte) {
		if got, want := ours.talk(t, text), theirs.talk(t, text); got != want {
			t.Errorf("%q\nis answered %q\nwant %q", text, got, want)
		}
	})
}

func TestAnAnswerHasItsTimeHoweverLongNothingWasAskedBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = time.Minute
		answer := func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(timeout / 3)
			echo(w, r)
		}
		l := &Listener{closed: make(chan struct{}), cfg: Config{
			Handler: http.HandlerFunc(answer), Waits: func(*http.Request) bool { return false }, Timeout: timeout, BodyTimeout: timeout,
			Context: func(ctx context.Context, _ net.Conn) context.Context { return ctx }, Idle: func(net.Conn) {},
		}}
		ours, theirs := net.Pipe()
		go newConn(ours, l).serve()
		defer theirs.Close()
		answers := bufio.NewReader(theirs)
		for range 2 {
			time.Sleep(timeout * 9 / 10)
			io.WriteString(theirs, post("/", "", "a"))
			resp, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(io.Discard, resp.Body)
		}
	})
}

func TestAWaitEndsWhenTheClientHasGone(t *testing.T) {
	began, ended := make(chan struct{}), make(chan struct{})
	s := serve(t, true, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		close(began)
		<-r.Context().Done()
		close(ended)
	})
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(conn, post("/wait", "", "a"))
	<-began
	conn.Close()
	select {
	case <-ended:
	case <-time.After(patience):
		t.Error("the handler was not told")
	}
}

func TestARequestThatWaitsLeavesTheNextOneAlone(t *testing.T) {
	s := serve(t, true, echo)
	text := bytes.Repeat([]byte(post("/wait", "", "a")), 50)
	if n := strings.Count(s.talk(t, text), "200 false"); n != 50 {
		t.Errorf("%d answers, want 50", n)
	}
}

func TestShutdownWaitsForAnswersAndNotForIdleConnections(t *testing.T) {
	began, goOn := make(chan struct{}), make(chan struct{})
	s := serve(t, true, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			close(began)
			<-goOn
		}
		echo(w, r)
	})
	idle, err := net.Dial("tcp", s.address)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	io.WriteString(idle, post("/", "", "a"))
	if _, err := http.ReadResponse(bufio.NewReader(idle), nil); err != nil {
		t.Fatal(err)
	}
	said := make(chan string)
	go func() { said <- s.talk(t, []byte(post("/slow", "", "a"))) }()
	<-began
	s.fast.Close()
	over := make(chan error)
	go func() { over <- s.fast.Shutdown(t.Context()) }()
	if _, err := io.Copy(io.Discard, idle); err != nil { // until it is closed
		t.Error(err)
	}
	close(goOn)
	if got := <-said; !strings.Contains(got, "200") {
		t.Errorf("the slow request is answered %q", got)
	}
	if err := <-over; err != nil {
		t.Error(err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	s.fast.Shutdown(gone)
}
