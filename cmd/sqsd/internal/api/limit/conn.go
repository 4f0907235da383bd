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
	line  *list.List // the listener's idle list that holds it; nil while a request is in progress
	place *list.Element
	gone  bool // closed, or about to be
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

// Context is for http.Server.ConnContext, so that requests know their connection.
func Context(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, Of(conn))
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

func (c *Conn) enter(line *list.List) { c.line, c.place = line, line.PushBack(c) }

func (c *Conn) leaveLine() {
	if c.line != nil {
		c.line.Remove(c.place)
		c.line = nil
	}
}

// Close closes the connection and releases its slot.
func (c *Conn) Close() error {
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
