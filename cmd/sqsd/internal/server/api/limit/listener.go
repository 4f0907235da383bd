package limit

import (
	"cmp"
	"container/list"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Listener is a listener with a bounded number of connections.
type Listener struct {
	net.Listener
	Full *LoggedCounter // counts connections that found no free slot
	// Grace is the age below which a connection is not evicted. A full listener therefore admits one connection per slot in that time, and
	// the others wait in the kernel's backlog. It may be changed before the first Accept.
	Grace  time.Duration
	failed *LoggedCounter
	places chan struct{} // one token for each connection
	closed chan struct{}
	rested chan struct{} // holds a token after a connection has become idle
	once   sync.Once
	open   atomic.Int64 // connections

	mu          sync.Mutex
	idleUnknown list.List // idle connections of unauthenticated clients, longest idle first
	idle        list.List // the same for authenticated clients
}

// Listen limits the number of connections of l.
func Listen(l net.Listener, connections int, logger *slog.Logger) *Listener {
	return &Listener{
		Listener: l, places: make(chan struct{}, connections), closed: make(chan struct{}), rested: make(chan struct{}, 1),
		Grace:  grace,
		Full:   NewLoggedCounter(logger, "connection limit reached; new connections evict idle ones or wait"),
		failed: NewLoggedCounter(logger, "cannot accept a connection; retrying"),
	}
}

// Connections returns the number of open connections.
func (l *Listener) Connections() int64 { return l.open.Load() }

// Accept waits for a connection, then for a slot. It is called by one goroutine, and fails only once the listener is closed.
func (l *Listener) Accept() (net.Conn, error) {
	conn, err := l.accept()
	if err != nil {
		return nil, err
	}
	if !l.takePlace() {
		conn.Close()
		return nil, net.ErrClosed
	}

	l.open.Add(1)
	from, _ := conn.RemoteAddr().(*net.TCPAddr) // nil on a Unix socket
	c := &Conn{Conn: conn, listener: l, client: Client(from.AddrPort().Addr()), accepted: time.Now()}

	l.mu.Lock()
	defer l.mu.Unlock()
	c.enter(&l.idleUnknown)
	return c, nil
}

// RetryPause is how long to wait after a failure to accept a connection.
const RetryPause = 20 * time.Millisecond

// accept retries while file descriptors or memory are exhausted, and closes idle connections to free them.
func (l *Listener) accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) {
			return conn, err
		}

		l.failed.Add("address", l.Addr(), "error", err)
		if c := l.dispensable(); c != nil {
			c.CloseNow()
		}

		select {
		case <-l.closed:
			return nil, net.ErrClosed
		case <-time.After(RetryPause):
		}
	}
}

// Client returns the key by which a client is limited: its IPv4 address, or its IPv6 /64 network.
func Client(from netip.Addr) string {
	from = from.Unmap()
	if from.Is6() {
		network, _ := from.Prefix(64)
		return network.String()
	}
	return from.String()
}

// takePlace waits for a slot. It returns false when the listener is closed.
func (l *Listener) takePlace() bool {
	select {
	case l.places <- struct{}{}:
		return true
	default:
		l.Full.Add("address", l.Addr(), "connections", cap(l.places))
	}

	for {
		if c := l.dispensable(); c != nil {
			c.CloseNow()
			l.places <- struct{}{} // the slot that it has just freed; the select below might instead evict another connection
			return true
		}

		select {
		case l.places <- struct{}{}:
			return true
		case <-l.closed:
			return false
		case <-l.rested:
		case <-time.After(l.Grace / 10): // a connection may be old enough to evict by then
		}
	}
}

// grace is the default of Listener.Grace: the time for a distant client to complete a TLS handshake and authenticate.
const grace = 500 * time.Millisecond

// dispensable removes the next connection to evict from its idle list. It returns nil if there is none, or if it is within its grace
// period.
func (l *Listener) dispensable() *Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := cmp.Or(l.idleUnknown.Front(), l.idle.Front())
	if first == nil || time.Since(first.Value.(*Conn).accepted) < l.Grace {
		return nil
	}

	c := first.Value.(*Conn)
	c.leaveLine()
	c.gone = true
	return c
}

// Close also ends an Accept that waits for a slot.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

func (l *Listener) isClosed() bool {
	select {
	case <-l.closed:
		return true
	default:
		return false
	}
}
