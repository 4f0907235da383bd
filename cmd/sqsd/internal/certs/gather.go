package certs

import (
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
)

// Package tls writes each record of 16 KiB to the socket by itself. For a large log entry, those system calls and the peer's wake-ups cost
// more than the encryption.

// gatherBytes is the size from which gathered records are written.
const gatherBytes = 128 << 10

// gatheringConn is a TLS connection that sends the records of a Write together.
type gatheringConn struct {
	*tls.Conn
	socket  gatherer
	writing sync.Mutex
}

func newGatheringClient(conn net.Conn, config *tls.Config) net.Conn {
	c := &gatheringConn{socket: gatherer{Conn: conn}}
	c.Conn = tls.Client(&c.socket, config)
	return c
}

func (c *gatheringConn) Write(b []byte) (int, error) {
	if err := c.Handshake(); err != nil { // its records must not wait
		return 0, err
	}

	c.writing.Lock()
	defer c.writing.Unlock()
	c.socket.expected.Store(int64(len(b)))
	return c.Conn.Write(b)
}

// gatherer holds records back while it expects more. Records are longer than their plaintext, so the last one of a Write is never held.
// All writes to the socket thus happen within those of package tls, which serializes them and lets Close interrupt them.
type gatherer struct {
	net.Conn
	expected atomic.Int64 // a lower bound on the bytes to come
	held     []byte
}

func (g *gatherer) Write(record []byte) (n int, err error) {
	more := g.expected.Add(-int64(len(record))) > 0
	if !more && len(g.held) == 0 {
		return g.Conn.Write(record)
	}

	g.held = append(g.held, record...)
	if !more || len(g.held) >= gatherBytes {
		_, err = g.Conn.Write(g.held)
		g.held = g.held[:0]
	}
	return len(record), err
}
