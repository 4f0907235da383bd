package limit

import (
	"container/list"
	"context"
	"net"
	"sync"
	"time"
)

// Conn is a connection that has a place. One that is nil came by another way and is not bounded.
type Conn struct {
	net.Conn
	listener *Listener
	client   string // see [Client]
	accepted time.Time
	close    sync.Once

	// Guarded by listener.mu.
	line  *list.List // in which it is, of its listener's; nil while something is under way
	place *list.Element
	gone  bool // it is closed, or will be at once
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

// From is the connection of a request with a context.
func From(ctx context.Context) *Conn {
	c, _ := ctx.Value(connKey{}).(*Conn)
	return c
}

// Client is who has made the connection, see the function of that name.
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

// Close closes the connection and gives its place back.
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
