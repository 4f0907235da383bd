package worker

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/lambda"
)

const (
	// ConnectTimeout limits the TLS handshake, and is the timeout that [Config.Dial] should have for an IP address.
	ConnectTimeout = 5 * time.Second
	// idleTimeout is below the keep-alive timeouts of common servers, so that a call does not race with the closing of its connection.
	idleTimeout = time.Second
	// probeInterval is how long a probe or a response is taken to show whether the target is up.
	probeInterval = time.Second
	// probeLinger is how long a probe's connection must stay open. Docker's port forwarding accepts connections even if nothing listens in
	// the container, and then closes them.
	probeLinger = 50 * time.Millisecond

	maxHeaderBytes = 1 << 20
)

// target is the HTTP endpoint that handles messages.
type target struct {
	*Config
	client   *http.Client
	down     outage
	changed  func() // called after down has changed
	probes   singleflight.Group
	isSilent atomic.Bool                   // the last call ended without a response
	seen     atomic.Pointer[observation]   // nil if the state is unknown
	cas      atomic.Pointer[x509.CertPool] // nil until a certificate is not trusted
}

type observation struct {
	at time.Time
	up bool
}

func newTarget(c *Config, changed func()) *target {
	t := &target{
		Config: c, changed: changed,
		down: outage{logger: c.Logger, start: "the target is down; not receiving until it is up", end: "the target is up"},
	}

	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return t.connect(ctx) }
	t.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext: dial, DialTLSContext: dial, MaxIdleConnsPerHost: c.Concurrency, IdleConnTimeout: idleTimeout,
			DisableCompression: true, MaxResponseHeaderBytes: maxHeaderBytes,
		},
	}
	return t
}

// connect includes the TLS handshake, so that an expired certificate counts as an outage.
func (t *target) connect(ctx context.Context) (net.Conn, error) {
	conn, err := t.Dial(ctx, "tcp", net.JoinHostPort(t.Target.Hostname(), cmp.Or(t.Target.Port(), t.Target.Scheme)))
	if err != nil || t.Target.Scheme != "https" {
		return conn, err
	}

	ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
	defer cancel()
	secure := tls.Client(conn, &tls.Config{ServerName: t.Target.Hostname(), RootCAs: t.cas.Load()})
	if err := secure.HandshakeContext(ctx); err != nil {
		if isUntrusted(err) {
			t.cas.Store(certs.SystemCAs())
		}
		conn.Close()
		return nil, err
	}
	return secure, nil
}

// probe sends no request, because Lambda's emulator would invoke the function for any method.
func (t *target) probe() error {
	conn, err := t.connect(context.Background())
	if err != nil {
		return err
	}
	defer conn.Close()

	_ = conn.SetReadDeadline(time.Now().Add(probeLinger))
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%s accepts connections, but does not wait for a request", t.Target.Host)
	}
	return nil
}

// isUp probes the target unless its state is known. Concurrent callers share a probe.
func (t *target) isUp() bool {
	if seen := t.seen.Load(); seen != nil && time.Since(seen.at) < probeInterval {
		return seen.up
	}

	_, err, _ := t.probes.Do("", func() (any, error) {
		started := time.Now()
		err := t.probe()
		t.down.observe(err)
		t.seen.Store(&observation{started, err == nil})
		t.changed() // last, or the slots that it wakes would probe again
		return nil, err
	})
	return err == nil
}

// waitUntilUp returns false if ctx has ended.
func (t *target) waitUntilUp(ctx context.Context) bool {
	for ctx.Err() == nil && !t.isUp() {
		sleep(ctx, probeInterval)
	}
	return ctx.Err() == nil
}

// post makes one call, which a shutdown does not interrupt.
func (t *target) post(req *request) result {
	ctx, cancel := context.WithTimeoutCause(context.Background(), t.Timeout, fmt.Errorf("no response within %v", t.Timeout))
	defer cancel()

	var connected atomic.Bool
	resp, err := t.exchange(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) }, // the transport tries again only if it has written nothing
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), req)

	switch {
	case err == nil:
		t.isSilent.Store(false)
		if !t.down.isOngoing() { // only a probe ends an outage
			t.seen.Store(&observation{time.Now(), true})
		}
		r := t.Protocol.result(req.messages, resp)
		if r.err() != nil {
			t.logResponse(req, resp.excerpt())
		}
		return r
	case !connected.Load():
		t.seen.Store(nil)
		return result{outcome: unsent, errs: lambda.FailAll(req.messages, err)}
	case ctx.Err() != nil:
		return result{outcome: faulted, timedOut: true, errs: lambda.FailAll(req.messages, context.Cause(ctx))}
	}

	// A probe takes probeLinger, which is too long to follow each bad message. Only a second failure without a response prompts one.
	if t.isSilent.Swap(true) {
		t.seen.Store(nil)
	}
	if mayQuoteResponse(err) {
		t.logResponse(req, t.Headers().quote(err.Error()))
		err = fmt.Errorf("it is malformed (%s)", seeDebug)
	}
	return result{outcome: faulted, errs: lambda.FailAll(req.messages, fmt.Errorf("no valid response: %w", err))}
}

// mayQuoteResponse is false only for the errors that are known not to. Those of the HTTP parser quote the line that it rejects.
func mayQuoteResponse(err error) bool {
	_, isNetwork := errors.AsType[*net.OpError](err)
	return !isNetwork && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, lambda.ErrTooLarge)
}

func (t *target) logResponse(req *request, excerpt string) {
	t.Logger.Debug("the response to a failed call", "id", req.messages[0].MessageID, "response", excerpt)
}

func (t *target) exchange(ctx context.Context, req *request) (*response, error) {
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, withPath(*t.Target, req.path), bytes.NewReader(req.body))
	if err != nil {
		return nil, err
	}

	defer t.Metrics.call()()
	headers := t.Headers()
	post.Header = req.header
	headers.addTo(post)

	resp, err := t.client.Do(post)
	if err != nil {
		return nil, errors.Unwrap(err) // without the URL, which may contain a secret
	}
	defer resp.Body.Close()
	body, err := t.Protocol.read(resp.Body)
	return &response{resp.StatusCode, resp.Header, body, headers, t.Config}, err
}
