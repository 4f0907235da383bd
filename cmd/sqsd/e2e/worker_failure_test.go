package e2e

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

var workerOutage = flag.Duration("worker-outage", 0, "how long the targets of TestWorkerOutlastsOutage are wrong")

// TestWorkerOutlastsOutage runs four workers at once, which are idle most of the time.
func TestWorkerOutlastsOutage(t *testing.T) {
	if *workerOutage == 0 {
		t.Skip(`"make worker-outage" runs it`)
	}
	node := startChild(t, "--data-dir", shortDir(t), "--shards", "1")
	node.waitReady(t)
	for _, status := range []int{0, http.StatusNotFound, http.StatusUnauthorized, http.StatusBadGateway} {
		queue := fmt.Sprint(status)
		if status == 0 {
			queue = "refused"
		}
		t.Run(queue, func(t *testing.T) {
			t.Parallel()
			outlastOutage(t, &node.process, queue, status)
		})
	}
}

func outlastOutage(t *testing.T, p *process, queue string, status int) {
	const backlog = 10_000
	runCurrent(t, "queue", "create", queue, "--dead-letter-queue", queue+"-dead", "--max-receives", "3", "--endpoint", p.endpoint)
	sendNumbers(t, p.client(), queue, backlog, 0)
	var isBack atomic.Bool
	var handled, failed atomic.Int64
	address := freeAddresses(t, 1)[0]
	serve := func() *http.Server {
		listener, err := net.Listen("tcp", address)
		must(t, err)
		web := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if isBack.Load() || status == 0 {
				handled.Add(1)
			} else {
				failed.Add(1)
				w.WriteHeader(status)
			}
		})}
		go web.Serve(listener)
		t.Cleanup(func() { web.Close() })
		return web
	}
	web := serve()
	worker := p.startWorker(t, queue, "--url", address, "--concurrency", "8")
	if status == 0 { // with calls in progress
		eventually(t, func() bool { return handled.Load() > 0 })
		web.Close()
	}
	<-time.After(*workerOutage)
	before, returned := handled.Load(), time.Now()
	if isBack.Store(true); status == 0 {
		serve()
	}
	eventually(t, func() bool { return handled.Load() > before })
	resumed := time.Since(returned)
	for last := int64(0); !isDrained(t, p.client(), queue); last = handled.Load() {
		eventually(t, func() bool { return handled.Load() > last || isDrained(t, p.client(), queue) })
	}
	worker.wantStop(t)
	dead := visible(t, p.client(), queue+"-dead")
	t.Logf("%d failed calls, %s dead letters, %d handled; resumed after %v", failed.Load(), dead, handled.Load(), resumed)
	if dead != "0" || resumed > 10*time.Second {
		t.Error("want no dead letters, and at most 10s")
	}
}

func TestWorkerFollowsRotatedKey(t *testing.T) {
	p, file := start(t, "--data-dir", shortDir(t), "--shards", "1", "--access", "enforce"), filepath.Join(t.TempDir(), "credentials")
	p.waitReady(t)
	admin, old := p.by(p.addUser(t, "root", "admin")), p.addUser(t, "shop", "consumer")
	write := func(k pair) {
		text := fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\n", k.AccessKeyId, k.SecretAccessKey)
		must(t, os.WriteFile(file, text, 0o600))
	}
	queue := createQueue(t, admin, "jobs")
	write(old)
	args := []string{"worker", "jobs", "--endpoint", p.endpoint, "--url", startTarget(t, func(http.ResponseWriter, *http.Request) {})}
	worker := spawn(t, os.Args[0], args, nil, "AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_SHARED_CREDENTIALS_FILE="+file)
	worker.waitLog(t, "worker started")
	write(p.makeKey(t, "key create shop"))
	p.users(t, "key revoke "+old.AccessKeyId)
	send(t, admin, queue, "a")
	eventually(t, func() bool { return isDrained(t, admin, "jobs") })
}

// rotatingServer serves HTTPS with a certificate whose CA is in a file. rotate replaces both.
func rotatingServer(t *testing.T, handler http.Handler) (address, caFile string, rotate func()) {
	var current atomic.Pointer[tls.Certificate]
	server, caFile := httptest.NewUnstartedServer(handler), filepath.Join(t.TempDir(), "ca.crt")
	rotate = func() {
		dir := t.TempDir()
		runCurrent(t, "cert", "ca", dir)
		runCurrent(t, "cert", "node", dir, "--host", "127.0.0.1")
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "127.0.0.1", "tls.crt"), filepath.Join(dir, "127.0.0.1", "tls.key"))
		must(t, err)
		must(t, os.Rename(filepath.Join(dir, "ca.crt"), caFile))
		current.Store(&pair)
		server.CloseClientConnections()
	}
	rotate()
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.Listener = tls.NewListener(server.Listener, &tls.Config{
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return current.Load(), nil },
	})
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return "https://" + server.Listener.Addr().String(), caFile, rotate
}

func TestWorkerFollowsRotatedCA(t *testing.T) {
	for _, setting := range []string{"--ca", "AWS_CA_BUNDLE", "SSL_CERT_FILE", "target"} {
		t.Run(setting, func(t *testing.T) {
			if runtime.GOOS != "linux" && (setting == "SSL_CERT_FILE" || setting == "target") {
				t.Skip("the operating system verifies certificates")
			}
			p, accept := start(t, "--test"), func(http.ResponseWriter, *http.Request) {}
			queue := new("jobs")
			runCurrent(t, "queue", "create", *queue, "--set", "VisibilityTimeout=1", "--endpoint", p.endpoint) // a rotation may reset a call
			backend, err := url.Parse(p.endpoint)
			must(t, err)
			var handler http.Handler = httputil.NewSingleHostReverseProxy(backend)
			if setting == "target" {
				handler = http.HandlerFunc(accept)
			}
			secure, file, rotate := rotatingServer(t, handler)
			args, env := []string{"worker", "jobs", "--endpoint", secure, "--url", startTarget(t, accept)}, []string{setting + "=" + file}
			switch setting {
			case "--ca":
				args, env = append(args, setting, file), nil
			case "target":
				args, env = []string{"worker", "jobs", "--endpoint", p.endpoint, "--url", secure}, []string{"SSL_CERT_FILE=" + file}
			}
			spawn(t, os.Args[0], args, nil, append([]string{"AWS_CA_BUNDLE="}, env...)...)
			for range 2 {
				send(t, p.client(), queue, "a")
				eventually(t, func() bool { return isDrained(t, p.client(), "jobs") })
				rotate()
			}
		})
	}
}

func TestGatewayErrorIsNotExplainedAsWrongPort(t *testing.T) {
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	balancer := startTarget(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", http.StatusServiceUnavailable) })
	said, _ := runCLI(t, "queue", "list", "--endpoint", balancer)
	wantParts(t, said, "has no ready server (HTTP status 503)")
}
