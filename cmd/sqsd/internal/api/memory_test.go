package api

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

func TestWhoFindsTheMemoryTakenHearsWhy(t *testing.T) {
	log := new(strings.Builder)
	e := New(Config{MaxConnections: 100, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.NewTextHandler(log, nil))})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	go e.Serve(l, nil, nil)
	const each = 1 << 20
	body, answers := strings.Repeat("a", each), make(chan string)
	for range unauthenticatedBytes/2/each + 8 { // one client can have half of the memory, and none of these requests is ever complete
		conn, err := net.Dial("tcp", l.Addr().String())
		must(t, err)
		defer conn.Close()
		go fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", each+1, body)
		go func() {
			if answer, _ := io.ReadAll(conn); len(answer) > 0 {
				answers <- string(answer)
			}
		}()
	}
	if answer := <-answers; !strings.Contains(answer, " 503 ") || !strings.Contains(answer, "Too many large requests") {
		t.Errorf("answered %s", answer)
	}
	e.http.Close()
	if said := log.String(); !strings.Contains(said, "too many large requests in progress") || !strings.Contains(said, "client=127.0.0.1") {
		t.Errorf("the log says %s", said)
	}
}

// A refused request is answered before its body has come. What comes then must not count for ever.
func TestRefusedRequestsTakeNoMemoryAfterwards(t *testing.T) {
	verifier, err := sigv4.NewVerifier(sigv4.Config{
		Lookup: func(context.Context, string) (sigv4.Credential, *wire.Error) { return sigv4.Credential{}, nil }, Now: time.Now,
	})
	must(t, err)
	const wrongKey = "Authorization: AWS4-HMAC-SHA256 Credential=NOBODY/20260101/us-east-1/sqs/aws4_request, " +
		"SignedHeaders=host, Signature=0\r\nX-Amz-Date: 20260101T000000Z\r\n"
	for name, path := range map[string]string{"plain requests": "/", "others": "/?x"} {
		t.Run(name, func(t *testing.T) {
			e := New(Config{
				SQS: httpapi.Config{Verifier: verifier, Policies: true}, Audit: func(*http.Request, *httpapi.Observed) {},
				MaxConnections: 1000, Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
			})
			l, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			go e.Serve(l, nil, nil)
			defer e.http.Close()
			body := strings.Repeat("a", 200<<10)
			post := func(header string) (answer string) {
				conn, err := net.Dial("tcp", l.Addr().String())
				must(t, err)
				t.Cleanup(func() { conn.Close() })
				_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\n%sContent-Length: %d\r\n\r\n%s", path, header, len(body), body)
				must(t, err)
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				must(t, err)
				text, err := io.ReadAll(resp.Body)
				must(t, err)
				return string(text)
			}
			for range unauthenticatedBytes * 3 / 4 / len(body) { // one client can have half of the memory
				if answer := post(wrongKey); !strings.Contains(answer, "InvalidClientTokenId") {
					t.Fatalf("a wrong key is answered %s", answer)
				}
			}
			if answer := post(""); !strings.Contains(answer, "no Action parameter") { // so it was read
				t.Errorf("another request from there is answered %s", answer)
			}
		})
	}
}
