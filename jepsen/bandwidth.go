package jepsen

import (
	"io"
	"net"
	"sync"
	"time"
)

const (
	// chunkBytes is how much a connection transmits before the next one has its turn.
	chunkBytes = 16 << 10
	// linkBufferBytes is the receive buffer of a limited connection. The kernel would otherwise grow it to seconds' worth of data.
	linkBufferBytes = 128 << 10
	// catchUp is how much unused time a link may make up for, so that late timers do not lower its rate.
	catchUp = 10 * time.Millisecond
)

// bandwidth is the capacity from one node to another, which all their connections share.
type bandwidth struct {
	bitsPerSecond int64

	mu        sync.Mutex
	busyUntil time.Time
}

// duplex is the bandwidth from a peer to a link's node, and back.
type duplex struct{ in, out *bandwidth }

// LimitBandwidth limits each direction between each pair of nodes, for connections that open later. Node n has links[n-1].
func LimitBandwidth(links []*Link, bitsPerSecond int64) {
	for a := range links {
		for b := range a {
			toA, toB := &bandwidth{bitsPerSecond: bitsPerSecond}, &bandwidth{bitsPerSecond: bitsPerSecond}
			links[a].setLimit(b+1, duplex{toA, toB})
			links[b].setLimit(a+1, duplex{toB, toA})
		}
	}
}

func (l *Link) setLimit(peer int, limit duplex) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limits[peer] = limit
}

func (l *Link) limit(peer int) duplex {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.limits[peer]
}

// forward copies one direction of a connection until it ends. A nil bandwidth is unlimited.
func (b *bandwidth) forward(to, from net.Conn) {
	if b == nil {
		io.Copy(to, from)
		return
	}

	from.(*net.TCPConn).SetReadBuffer(linkBufferBytes)
	for chunk := make([]byte, chunkBytes); ; {
		n, err := from.Read(chunk)
		if err != nil {
			return
		}
		time.Sleep(time.Until(b.reserve(n)))
		if _, err := to.Write(chunk[:n]); err != nil {
			return
		}
	}
}

// reserve queues n bytes for transmission, and returns when they arrive.
func (b *bandwidth) reserve(n int) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if earliest := time.Now().Add(-catchUp); b.busyUntil.Before(earliest) {
		b.busyUntil = earliest
	}
	b.busyUntil = b.busyUntil.Add(time.Duration(8*n) * time.Second / time.Duration(b.bitsPerSecond))
	return b.busyUntil
}
