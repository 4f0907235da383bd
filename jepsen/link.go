package jepsen

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// LinkState is what a link does with connections from one node.
type LinkState int

const (
	// Healthy forwards all traffic.
	Healthy LinkState = iota
	// Refusing closes connections at once: both ends see the failure.
	Refusing
	// Blackhole accepts connections and silently drops all bytes. A node sends frames only on connections that it dialed, so a blackhole from
	// a to b alone is a one-way partition.
	Blackhole
)

// Link is a TCP proxy in front of one node's peer port. It identifies the sender of a connection by the handshake, so each peer can have
// its own state. A state change closes that peer's connections, because a stream must not continue after dropped bytes.
type Link struct {
	target   string
	listener net.Listener
	done     sync.WaitGroup

	mu         sync.Mutex
	states     map[int]LinkState // by sending node; absent is Healthy
	conns      map[net.Conn]int  // sending node; 0 until it is known
	limits     map[int]duplex    // by sending node; absent is unlimited
	routes     map[int]string    // by sending node; absent is target
	down       bool
	badOpening error // set after an invalid peer handshake
}

// NewLink starts a proxy on a free loopback port that forwards connections to target.
func NewLink(target string) (*Link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &Link{target: target, listener: listener, states: map[int]LinkState{}, conns: map[net.Conn]int{}, limits: map[int]duplex{},
		routes: map[int]string{}}
	l.done.Go(l.accept)
	return l, nil
}

// Addr is where the proxy listens.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Set sets the state for connections from a node, and closes the existing ones.
func (l *Link) Set(from int, state LinkState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.states[from] = state
	for c, sender := range l.conns {
		if sender == from {
			c.Close()
		}
	}
}

// Route forwards a node's later connections to another address, such as a relay in front of the target. Node 0 stands for the connections
// that name no sender.
func (l *Link) Route(from int, address string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.routes[from] = address
}

func (l *Link) route(from int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return cmp.Or(l.routes[from], l.target)
}

// Err reports an invalid peer handshake, which means that the link cannot identify senders.
func (l *Link) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.badOpening
}

// Close closes the proxy and its connections.
func (l *Link) Close() {
	l.listener.Close()
	l.mu.Lock()
	l.down = true
	for c := range l.conns {
		c.Close()
	}
	l.mu.Unlock()
	l.done.Wait()
}

func (l *Link) accept() {
	for {
		conn, err := l.listener.Accept()
		if err != nil {
			return
		}
		l.done.Go(func() { l.serve(conn) })
	}
}

func (l *Link) serve(from net.Conn) {
	defer l.closeConn(from)
	if _, ok := l.addConn(from, 0); !ok {
		return
	}

	opening, sender, err := readOpening(from)
	if err != nil {
		l.noteBadOpening(err)
		return
	}

	state, ok := l.addConn(from, sender)
	if !ok || state == Refusing {
		return
	}
	if state == Blackhole {
		io.Copy(io.Discard, from)
		return
	}

	to, err := net.Dial("tcp", l.route(sender))
	if err != nil {
		return
	}
	defer l.closeConn(to)
	// If the state has changed since from was registered, from is already closed and the copies below end at once.
	if _, ok := l.addConn(to, sender); !ok {
		return
	}
	if _, err := to.Write(opening); err != nil {
		return
	}

	limit := l.limit(sender)
	var back sync.WaitGroup
	back.Go(func() {
		limit.out.forward(from, to)
		from.Close()
	})
	limit.in.forward(to, from)
	to.Close()
	back.Wait()
}

// A peer's handshake has a magic string, a version, the cluster ID and the sender's node ID (cmd/sqsd/internal/server/transport, type
// hello). A connection for a single request has another magic string and no sender, and is always forwarded.
const (
	openingMagic  = "sqsd-peer\n"
	askingMagic   = "sqsd-join\n"
	senderOffset  = len(openingMagic) + 2 + 16
	openingLength = senderOffset + 8
)

var errBadOpening = errors.New("invalid peer handshake")

// readOpening reads a connection's handshake, and returns it with the sender's ID, or 0 if it has none.
func readOpening(r io.Reader) (opening []byte, sender int, err error) {
	opening = make([]byte, openingLength)
	magic := opening[:len(openingMagic)]
	if _, err := io.ReadFull(r, magic); err != nil {
		return nil, 0, err
	}

	switch string(magic) {
	case askingMagic:
		return magic, 0, nil
	case openingMagic:
	default:
		return nil, 0, fmt.Errorf("%w: %q", errBadOpening, magic)
	}

	if _, err := io.ReadFull(r, opening[len(magic):]); err != nil {
		return nil, 0, err
	}
	return opening, int(binary.LittleEndian.Uint64(opening[senderOffset:])), nil
}

func (l *Link) noteBadOpening(err error) {
	if errors.Is(err, errBadOpening) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.badOpening = err
	}
}

// addConn registers a connection and returns its state, or false if the link is closed.
func (l *Link) addConn(c net.Conn, sender int) (LinkState, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		return Healthy, false
	}
	l.conns[c] = sender
	return l.states[sender], true
}

func (l *Link) closeConn(c net.Conn) {
	c.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c)
}
