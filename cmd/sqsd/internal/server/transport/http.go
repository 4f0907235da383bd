package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/topology"
)

// Nodes use HTTP for frequent requests and large responses. Such a connection opens like one for [Ask], and is reused.

const (
	httpQuestion = "HTTP"
	httpAnswer   = "HTTP follows"
	httpIdle     = time.Minute // timeout of an idle connection
)

// Request sends an HTTP request to a peer; body may be nil. The caller must close the returned response body.
func (t *Transport) Request(ctx context.Context, id topology.NodeID, path string, body io.Reader) (io.ReadCloser, error) {
	method := http.MethodGet // net/http retries a GET if the connection was just closed
	if body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, fmt.Sprintf("http://%d%s", id, path), body)
	if err != nil {
		return nil, err
	}

	if err := t.requests.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	release := sync.OnceFunc(func() { t.requests.Release(1) })

	resp, err := t.client.Do(req)
	if err != nil {
		release()
		return nil, errors.Unwrap(err) // without the URL
	}
	resp.Body = releasingBody{resp.Body, release}

	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}

	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
	return nil, errors.New(strings.TrimSpace(string(text)))
}

type releasingBody struct {
	io.ReadCloser
	release func()
}

func (b releasingBody) Close() error {
	defer b.release()
	return b.ReadCloser.Close()
}

// dialHTTP connects to the peer whose node ID is the host of an address.
func (t *Transport) dialHTTP(ctx context.Context, _, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	id, err := strconv.ParseUint(host, 10, 16)
	if err != nil {
		return nil, err
	}

	conn, answer, err := askBy(ctx, t.cfg.Dialer, t.cfg.Certificate, t.routeTo(topology.NodeID(id)), []byte(httpQuestion))
	if err != nil {
		return nil, err
	}

	if string(answer) != httpAnswer {
		conn.Close()
		return nil, fmt.Errorf("the node does not accept HTTP requests: it responded with %.200q", answer)
	}
	return conn, nil
}

// serveHTTP serves the requests on a connection until it closes.
func (t *Transport) serveHTTP(conn net.Conn) error {
	if _, err := conn.Write(appendFrame(askOpening.encode(), Frame{Body: []byte(httpAnswer)})); err != nil {
		return err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}

	limit.Of(conn).Hold()
	err := t.http.Serve(&onlyConn{Conn: conn, closed: make(chan struct{})})
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// onlyConn is both a connection and a listener that accepts only that connection.
type onlyConn struct {
	net.Conn
	accepted bool
	close    sync.Once
	closed   chan struct{}
}

// Accept returns the connection. A second call blocks until the connection closes.
func (c *onlyConn) Accept() (net.Conn, error) {
	if !c.accepted {
		c.accepted = true
		return c, nil
	}
	<-c.closed
	return nil, net.ErrClosed
}

// Addr implements net.Listener.
func (c *onlyConn) Addr() net.Addr { return c.LocalAddr() }

// Close closes the connection and the listener.
func (c *onlyConn) Close() error {
	c.close.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
