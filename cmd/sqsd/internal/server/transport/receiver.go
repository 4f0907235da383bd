package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/peers"
	"sqsd/node/task"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
)

const (
	handshakeTimeout = 5 * time.Second
	// idleTimeout ends a connection on which nothing arrives.
	idleTimeout = time.Minute
	readBytes   = 64 << 10
)

// accept takes connections until the listener is closed.
func (t *Transport) accept(ctx context.Context, listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		t.running.Go(func() { t.serve(ctx, conn) })
	}
}

// serve receives frames from one connection until it ends, or serves its single request.
func (t *Transport) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	from, err := t.open(ctx, conn)
	if err != nil {
		t.logRejection(conn, err)
	}
	if from == 0 || err != nil {
		return
	}

	limit.Of(conn).Hold()
	if s := t.sender(from); s != nil {
		s.sighted(conn)
	}

	opened := elapsed()
	alive, stop := context.WithCancel(ctx)
	defer stop()
	t.running.Go(func() {
		defer stop()
		beat(alive, conn)
	})

	if err := t.receive(alive, conn, from); err != nil && ctx.Err() == nil && t.noteFailure(from, opened) {
		t.logger.Warn("incoming peer connection failed", "address", conn.RemoteAddr().String(), "peer", from, "error", err)
	}
}

// noteFailure reports whether an incoming connection is the first of its peer to fail since it was opened. A peer's lanes fail together.
func (t *Transport) noteFailure(from topology.NodeID, opened time.Duration) (first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first = t.failedAt[from] <= opened
	if first {
		t.failedAt[from] = elapsed()
	}
	return first
}

// open reads a connection's opening, and returns the peer's ID, or 0 after it has served a single request.
func (t *Transport) open(ctx context.Context, conn net.Conn) (topology.NodeID, error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return 0, err
	}
	if secured, ok := conn.(*tls.Conn); ok {
		if err := secured.HandshakeContext(ctx); err != nil {
			return 0, markProbe(err)
		}
	}

	o, err := readOpening(conn)
	if errors.Is(err, errOtherVersion) {
		conn.Write(peerOpening.encode()) // tells the dialer this node's version
	}
	if err != nil {
		return 0, markProbe(err)
	}

	if o == askOpening {
		return 0, t.serveRequest(ctx, conn)
	}
	return t.acceptHandshake(conn)
}

// acceptHandshake performs the receiver's side of the handshake, and returns the peer's ID.
func (t *Transport) acceptHandshake(conn net.Conn) (topology.NodeID, error) {
	h, err := readHelloBody(conn)
	if err != nil {
		return 0, err
	}
	if err := t.respondToHello(conn, h); err != nil {
		return 0, err
	}

	var b [1]byte
	if _, err := io.ReadFull(conn, b[:]); err != nil {
		return 0, fmt.Errorf("node %d did not confirm the handshake; check its log: %w", h.From, unexpected(err))
	}
	if b[0] != confirmation {
		return 0, fmt.Errorf("%w: node %d sent the invalid confirmation %q", errNotPeer, h.From, b)
	}

	if err := t.record(h); err != nil {
		return 0, err
	}
	if _, err := conn.Write(oneBeat); err != nil {
		return 0, err
	}
	return h.From, conn.SetDeadline(time.Time{})
}

// respondToHello verifies a hello and, if the table says so, responds to it.
func (t *Transport) respondToHello(conn net.Conn, h peers.Hello) error {
	respond, rejected := t.cfg.Table.CheckHello(h)
	if !respond {
		return rejected
	}
	if _, err := conn.Write(encodeHello(t.cfg.Table.Hello(h.From))); err != nil {
		return errors.Join(rejected, err)
	}
	return rejected
}

var errDeclaredLost = errors.New("the peer was declared permanently lost by sqsd recover")

// receive delivers frames until the connection ends; the error is nil if the peer closed it between frames.
func (t *Transport) receive(ctx context.Context, conn net.Conn, from topology.NodeID) error {
	r := bufio.NewReaderSize(&idleReader{conn: conn}, readBytes)
	var frames []Frame
	for {
		f, err := readFrame(r, maxFrameBytes)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if t.cfg.Table.IsLost(from) { // it redials, and fences itself in the handshake
			return errDeclaredLost
		}

		if len(f.Body) > 0 { // not a keepalive
			frames = append(frames, f)
		}
		if len(frames) > 0 && !buffered(r) {
			if t.cfg.Table.Admitted() {
				t.cfg.Deliver(ctx, from, frames)
			}
			clear(frames)
			frames = frames[:0]
		}
	}
}

// idleReader fails a read after about idleTimeout without a byte, however long the frame takes.
type idleReader struct {
	conn     net.Conn
	extended time.Time // when the deadline was last set
}

func (r *idleReader) Read(b []byte) (int, error) {
	if time.Since(r.extended) > idleTimeout/4 {
		r.extended = time.Now()
		_ = r.conn.SetReadDeadline(r.extended.Add(idleTimeout)) // it fails only on a closed connection, which the read reports
	}
	return r.conn.Read(b)
}

var oneBeat = []byte{'.'}

// beat sends heartbeats to the sender.
func beat(ctx context.Context, conn net.Conn) {
	for task.Pause(ctx, goroutine.Runtime{}, beatEvery) {
		if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return
		}
		if _, err := conn.Write(oneBeat); err != nil {
			conn.Close()
			return
		}
	}
}
