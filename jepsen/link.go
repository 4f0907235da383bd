package jepsen

import (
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
	// Healthy passes everything on.
	Healthy LinkState = iota
	// Refusing closes connections at once: both ends see the failure.
	Refusing
	// Blackhole accepts connections and silently drops all bytes. A node sends frames only on connections that it dialed, so a blackhole from
	// a to b alone is a one-way partition.
	Blackhole
)

// Link is a TCP proxy before one node's peer port. It tells the connections of different nodes apart by how they open,
// so that each can be treated in its own way. When the state for a node changes, its connections are closed: bytes that
// were lost on the way must not be followed by later ones.
type Link struct {
	target   string
	listener net.Listener
	done     sync.WaitGroup

	mu         sync.Mutex
	states     map[int]LinkState // by sending node; absent is Healthy
	conns      map[net.Conn]int  // sending node; 0 until it is known
	limits     map[int]duplex    // by sending node; absent is unlimited
	down       bool
	badOpening error // a connection that did not open as a peer's does
}

// NewLink starts a proxy on a free loopback port that passes connections on to target.
func NewLink(target string) (*Link, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l := &Link{target: target, listener: listener, states: map[int]LinkState{}, conns: map[net.Conn]int{}, limits: map[int]duplex{}}
	l.done.Go(l.accept)
	return l, nil
}

// Addr is where the proxy listens.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Set changes what happens to connections from a node, and closes those that it has.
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

// Err is a connection that did not open as a peer does: then links cannot tell nodes apart.
func (l *Link) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.badOpening
}

// Close ends the proxy and its connections.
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
	to, err := net.Dial("tcp", l.target)
	if err != nil {
		return
	}
	defer l.closeConn(to)
	// If the state has changed since from was entered, from is closed by now and the copies below end at once.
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

// A peer's connection opens with a magic text, a version, the cluster's identity and the number of the sending node
// (cmd/sqsd/internal/cluster/transport, type hello). One with a question has another text, and does not say who asks: it is always let
// through.
const (
	openingMagic  = "sqsd-peer\n"
	askingMagic   = "sqsd-join\n"
	senderOffset  = len(openingMagic) + 2 + 16
	openingLength = senderOffset + 8
)

var errBadOpening = errors.New("invalid peer handshake")

// readOpening reads how a connection opens and which node it is from; 0 if that is not said.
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

// addConn registers a connection and says how to treat it; false says that the link is closed.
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
