package fastpath

import (
	"bufio"
	"crypto/tls"
	"net"
	"time"
)

// withInput returns the connection for net/http, which first reads the input that the fast path has buffered.
func (c *conn) withInput(headerDeadline time.Time) net.Conn {
	buffered := bufferedConn{Conn: c.Conn, in: c.in, headerDeadline: headerDeadline, onRead: func(int) {}}
	if secure, ok := c.Conn.(*tls.Conn); ok {
		return &bufferedTLSConn{buffered, secure}
	}
	return &buffered
}

// bufferedConn is a connection with buffered input.
type bufferedConn struct {
	net.Conn
	in *bufio.Reader // nil once it is drained
	// headerDeadline, unless it is zero, replaces the first read deadline, with which net/http would restart the header timeout.
	headerDeadline time.Time
	onRead         func(bytes int)
}

// Fallback is implemented by the connections on which net/http serves requests.
type Fallback interface {
	// OnRead sets a function that is called, and may block, after each read of plaintext. Call it from ConnContext.
	OnRead(func(bytes int))
}

// OnRead implements Fallback.
func (b *bufferedConn) OnRead(f func(bytes int)) { b.onRead = f }

// SetReadDeadline implements net.Conn.
func (b *bufferedConn) SetReadDeadline(t time.Time) error {
	if !b.headerDeadline.IsZero() {
		t = b.headerDeadline
		b.headerDeadline = time.Time{}
	}
	return b.Conn.SetReadDeadline(t)
}

// NetConn returns the underlying connection.
func (b *bufferedConn) NetConn() net.Conn { return b.Conn }

func (b *bufferedConn) Read(p []byte) (n int, err error) {
	if b.in == nil {
		n, err = b.Conn.Read(p)
	} else if n, err = b.in.Read(p); b.in.Buffered() == 0 {
		b.in = nil
	}
	if n > 0 {
		b.onRead(n)
	}
	return n, err
}

// bufferedTLSConn adds the optional methods that net/http looks for in a TLS connection.
type bufferedTLSConn struct {
	bufferedConn
	secure *tls.Conn
}

// ConnectionState is the source of http.Request.TLS, on which queue URLs and aws:SecureTransport depend.
func (b *bufferedTLSConn) ConnectionState() tls.ConnectionState { return b.secure.ConnectionState() }

// CloseWrite tells the client that a response is the last.
func (b *bufferedTLSConn) CloseWrite() error { return b.secure.CloseWrite() }
