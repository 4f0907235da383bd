package api

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/node/access/iam"
	"sqsd/wire"
	"sqsd/wire/httpapi"
	"sqsd/wire/sigv4"
)

// replay is a connection whose client has pipelined its requests, and a listener that accepts it.
type replay struct {
	net.Conn
	calls    [][]byte
	left     int
	unread   []byte
	accepted chan net.Conn
	closed   chan struct{}
}

func (r *replay) Read(b []byte) (int, error) {
	if len(r.unread) == 0 {
		if r.left == 0 {
			return 0, io.EOF
		}
		r.left--
		r.unread = r.calls[r.left%len(r.calls)]
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *replay) Write(b []byte) (int, error) {
	if !bytes.HasPrefix(b, []byte("HTTP/1.1 200")) {
		panic(string(b))
	}
	return len(b), nil
}

func (r *replay) Close() error                     { close(r.closed); return nil }
func (r *replay) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }
func (r *replay) SetReadDeadline(time.Time) error  { return nil }
func (r *replay) SetWriteDeadline(time.Time) error { return nil }
func (r *replay) Accept() (net.Conn, error)        { return <-r.accepted, nil }
func (r *replay) Addr() net.Addr                   { return r.RemoteAddr() }

// sends returns send requests as an SDK encodes them.
func sends(b *testing.B, signed bool) (all [][]byte) {
	key := aws.Credentials{AccessKeyID: "WORKER", SecretAccessKey: "secret"}
	body := `{"QueueUrl":"http://127.0.0.1/000000000000/jobs","MessageBody":"` + strings.Repeat("x", 1024) + `"}`
	sum := sha256.Sum256([]byte(body))
	for i := range 64 {
		r, err := http.NewRequest(http.MethodPost, "http://127.0.0.1:9324/", strings.NewReader(body))
		if err != nil {
			b.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-amz-json-1.0")
		r.Header.Set("X-Amz-Target", "AmazonSQS.SendMessage")
		r.Header.Set("User-Agent", "aws-sdk-go-v2/1.39.0 ua/2.1 os/linux lang/go#1.25 md/GOOS#linux md/GOARCH#amd64 api/sqs#1.42.0")
		r.Header.Set("Accept-Encoding", "identity")
		r.Header.Set("Amz-Sdk-Invocation-Id", fmt.Sprintf("0f8fad5b-d9cb-469f-a165-7086728950%02x", i))
		r.Header.Set("Amz-Sdk-Request", "attempt=1; max=3")
		if signed {
			if err := v4.NewSigner().SignHTTP(b.Context(), key, r, hex.EncodeToString(sum[:]), "sqs", "us-east-1", time.Now()); err != nil {
				b.Fatal(err)
			}
		}
		var text bytes.Buffer
		if err := r.Write(&text); err != nil {
			b.Fatal(err)
		}
		all = append(all, text.Bytes())
	}
	return all
}

type stored struct{}

func (stored) Do(context.Context, wire.Request) (wire.Response, *wire.Error) {
	return &wire.SendMessageResponse{MessageID: "0f8fad5b-d9cb-469f-a165-708672895000"}, nil
}

// BenchmarkSend measures the front end's cost for a SendMessage, excluding system calls.
func BenchmarkSend(b *testing.B) {
	keys := filepath.Join(b.TempDir(), "keys")
	const profile = "[worker]\naws_access_key_id = WORKER\naws_secret_access_key = secret\npolicy = producer\n"
	if err := os.WriteFile(keys, []byte(profile), 0o600); err != nil {
		b.Fatal(err)
	}
	account, logger := iam.Account{ID: wire.DefaultAccount, Region: "us-east-1"}, slog.New(slog.DiscardHandler)
	known := users.New(account, logger)
	if err := known.OpenFile(b.Context(), keys); err != nil {
		b.Fatal(err)
	}
	verifier, err := sigv4.NewVerifier(sigv4.Config{Lookup: known.Lookup, Now: time.Now, Region: account.Region})
	if err != nil {
		b.Fatal(err)
	}
	for _, signed := range []bool{false, true} {
		b.Run(fmt.Sprintf("signed=%t", signed), func(b *testing.B) {
			cfg := Config{SQS: httpapi.Config{Region: account.Region}, MaxConnections: 10, Metrics: prometheus.NewRegistry(), Logger: logger}
			cfg.Flow = newFlow(0, time.Hour)
			mode := auth.Off
			if signed {
				mode, cfg.SQS.Verifier, cfg.SQS.Policies = auth.Enforce, verifier, true
			}
			g := auth.New(auth.Config{Mode: mode, Policies: iam.NewCache(account), Users: known, Unsigned: !signed, Backend: stored{}})
			client := &replay{calls: sends(b, signed), left: b.N, accepted: make(chan net.Conn), closed: make(chan struct{})}
			go New(cfg).Serve(client, g, nil)
			b.ReportAllocs()
			b.ResetTimer()
			client.accepted <- client
			<-client.closed
		})
	}
}

// BenchmarkHTTPServers compares the fast path with net/http on loopback. Both results include the client and the system calls, so their
// difference is what the fast path saves per SendMessage. Run it with -cpu 1, so that the time is CPU time.
func BenchmarkHTTPServers(b *testing.B) {
	b.Run("fastpath", func(b *testing.B) { benchmarkConnection(b, "") })
	b.Run("nethttp", func(b *testing.B) { benchmarkConnection(b, "Pragma: no-cache\r\n") }) // moves the connection to net/http permanently
}

// benchmarkConnection sends requests on one connection, after an untimed one that has an extra header.
func benchmarkConnection(b *testing.B, firstHeader string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	e := New(Config{
		SQS: httpapi.Config{Region: "us-east-1"}, Flow: newFlow(0, time.Hour), MaxConnections: 10,
		Metrics: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	go e.Serve(l, stored{}, nil)
	defer e.Shutdown(0)
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	requests, responses := sends(b, false), bufio.NewReader(conn)
	send := func(request []byte) {
		if _, err := conn.Write(request); err != nil {
			b.Fatal(err)
		}
		resp, err := http.ReadResponse(responses, nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatal(resp, err)
		}
		resp.Body.Close()
	}
	send(bytes.Replace(requests[0], []byte("\r\n"), []byte("\r\n"+firstHeader), 1))
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		send(requests[i%len(requests)])
	}
}
