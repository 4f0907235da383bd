package limit

import (
	"container/list"
	"context"
	"net"
	"sync"
	"time"
)

// Conn is a connection that holds a slot. A nil Conn stands for a connection from another listener, which is not limited.
type Conn struct {
	net.Conn
	listener *Listener
	client   string // see [Client]
	accepted time.Time
	close    sync.Once

	// Guarded by listener.mu.
	line      *list.List // the listener's idle list that holds it; nil while a request is in progress
	place     *list.Element
	gone      bool // closed, or about to be
	isHTTP    bool
	lingering bool
}

// Of returns the connection of a [Listener] that underlies conn, through TLS and any other wrappers.
func Of(conn net.Conn) *Conn {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return Of(wrapper.NetConn())
	}
	c, _ := conn.(*Conn)
	return c
}

type connKey struct{}

// Context is for http.Server.ConnContext, so that requests know their connection. It also makes [Conn.Close] linger.
func Context(ctx context.Context, conn net.Conn) context.Context {
	c := Of(conn)
	if c != nil {
		c.listener.mu.Lock()
		defer c.listener.mu.Unlock()
		c.isHTTP = true
	}
	return context.WithValue(ctx, connKey{}, c)
}

// From returns the connection in a request's context.
func From(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}

// Client returns the key of the connection's client; see the function [Client].
func (c *Conn) Client() string {
	if c == nil {
		return ""
	}
	return c.client
}

// Hold protects the connection from eviction until Release, while a request is in progress. It returns false if the connection has
// already been evicted.
func (c *Conn) Hold() bool {
	if c == nil {
		return true
	}

	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.leaveLine()
	return !c.gone
}

// Release makes the connection evictable again. Connections of authenticated (known) clients are evicted last.
func (c *Conn) Release(known bool) {
	if c == nil {
		return
	}

	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	c.leaveLine()
	switch {
	case c.gone:
	case known:
		c.enter(&c.listener.idle)
	default:
		c.enter(&c.listener.idleUnknown)
	}

	select {
	case c.listener.rested <- struct{}{}:
	default:
	}
}

func (c *Conn) enter(line *list.List) {
	c.line = line
	c.place = line.PushBack(c)
}

func (c *Conn) leaveLine() {
	if c.line != nil {
		c.line.Remove(c.place)
		c.line = nil
	}
}

// A lingering connection is closed after lingerIdle without input, and after lingerLimit at the latest.
const (
	lingerIdle  = 2 * time.Second
	lingerLimit = 10 * time.Second
)

// Close closes an HTTP connection in stages (RFC 9112, section 9.6), without blocking. A client whose request was rejected early may still
// be sending it. Input at a closed socket causes a TCP reset, and the client would report that instead of the response. The connection
// keeps its slot meanwhile, and can be evicted.
//
// Other connections, and all those of a closed listener, are closed at once.
func (c *Conn) Close() error {
	half, canHalfClose := c.Conn.(interface{ CloseWrite() error })
	c.listener.mu.Lock()
	lingers := c.isHTTP && canHalfClose && !c.gone && !c.listener.isClosed()
	isFirst := !c.lingering
	c.lingering = lingers
	c.listener.mu.Unlock()

	if !lingers || (isFirst && half.CloseWrite() != nil) {
		return c.CloseNow()
	}
	if isFirst {
		c.Release(false)
		go c.linger()
	}
	return nil
}

// linger discards input until the client closes its side.
func (c *Conn) linger() {
	defer c.CloseNow()
	defer time.AfterFunc(lingerLimit, func() { c.CloseNow() }).Stop()
	for discarded := make([]byte, 4<<10); c.SetReadDeadline(time.Now().Add(lingerIdle)) == nil; {
		if _, err := c.Read(discarded); err != nil {
			return
		}
	}
}

// CloseNow closes the connection and releases its slot.
func (c *Conn) CloseNow() error {
	c.close.Do(func() {
		c.listener.mu.Lock()
		c.leaveLine()
		c.gone = true
		c.listener.mu.Unlock()
		c.listener.open.Add(-1)
		<-c.listener.places
	})
	return c.Conn.Close()
}
