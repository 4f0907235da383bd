package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"sqsd/cmd/internal/system"
	"sqsd/node"
	"sqsd/node/task/goroutine"
)

const (
	dialTimeout  = 2 * time.Second
	writeTimeout = 5 * time.Second
	// beatEvery is how often a receiver tells the sender that it is there; a sender that hears nothing for beatTimeout
	// redials.
	beatEvery   = time.Second
	beatTimeout = 4 * time.Second
	minBackoff  = 50 * time.Millisecond
	maxBackoff  = time.Second
	// writeBytes is how much is gathered for one write.
	writeBytes = 256 << 10
)

// sender keeps a connection to one peer and writes the frames of its outbox to it. A peer that has moved gets another sender.
type sender struct {
	transport *Transport
	to        node.NodeID
	// addresses are where the peer may be. The first one is where it was when it was last heard of.
	addresses []string
	outbox    *outbox
	logger    *slog.Logger
	end       context.CancelFunc

	connected atomic.Bool
	failure   atomic.Pointer[error] // why it is not, or was not when it was last tried
	heard     atomic.Int64          // when the peer last showed that it is there, or this node was started: monotonic time
}

// run dials and writes until ctx ends.
func (s *sender) run(ctx context.Context) {
	backoff := minBackoff
	silent, expired := false, false // the log says why the peer cannot be reached, and that its certificate has expired
	broken := false                 // there was a connection, and Gone has not been told why there is none
	for tries := 0; ctx.Err() == nil; tries++ {
		address := s.addresses[tries%len(s.addresses)]
		conn, err := s.dial(ctx, address)
		if broken && errors.Is(err, system.ErrRefused) {
			broken = false
			s.transport.cfg.OnPeerDown(s.to)
		}
		if err == nil {
			if silent {
				s.logger.Info("peer is reachable again")
			}
			silent, expired, backoff = false, false, minBackoff
			s.failure.Store(nil)
			s.connected.Store(true)
			err = s.write(ctx, conn)
			s.connected.Store(false)
			broken = true
			tries-- // the peer is likely to come back where it was
		}
		if ctx.Err() != nil {
			return
		}
		s.failure.Store(&err)
		if has := isExpired(err); !silent || has && !expired {
			s.logger.Log(ctx, level(err), "peer is unreachable", "address", address, "error", err)
			silent, expired = true, has
		}
		select {
		case <-time.After(backoff/2 + rand.N(backoff)):
		case <-ctx.Done():
		}
		backoff = min(2*backoff, maxBackoff)
	}
}

// dial connects and shakes hands.
func (s *sender) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := dial(ctx, s.transport.cfg.Certificate, address)
	if err != nil {
		return nil, err
	}
	if err := s.shake(conn); err != nil {
		conn.Close()
		return nil, s.transport.cfg.Certificate.Explain(err)
	}
	return conn, nil
}

// shake returns when the peer has said that it takes frames.
func (s *sender) shake(conn net.Conn) error {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	if _, err := conn.Write(encodeHello(s.transport.cfg.Table.Hello(s.to))); err != nil {
		return err
	}
	h, err := readHello(conn)
	if err != nil {
		return err
	}
	if err := s.transport.cfg.Table.CheckReply(s.to, h); err != nil {
		return err
	}
	if err := s.transport.record(h); err != nil {
		return err
	}
	if _, err := conn.Write([]byte{confirmation}); err != nil {
		return err
	}
	var beat [1]byte
	if _, err := conn.Read(beat[:]); err != nil {
		return fmt.Errorf("the peer did not accept the connection; check its log: %w", unexpected(err))
	}
	s.hear()
	return conn.SetDeadline(time.Time{})
}

// hear notes that the peer is there.
func (s *sender) hear() { s.heard.Store(int64(goroutine.Runtime{}.Elapsed())) }

// write sends frames until the connection breaks or ctx ends.
func (s *sender) write(ctx context.Context, conn net.Conn) error {
	broken := make(chan error, 1)
	go func() { broken <- s.watchBeats(conn) }()
	defer conn.Close()
	var frames []Frame
	var buf []byte
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-broken:
			return err
		case <-s.outbox.ready:
			runtime.Gosched() // another loop may be about to send, too: one write for both
		}
		frames = s.outbox.take(frames)
		var err error
		if buf, err = writeFrames(conn, buf, frames); err != nil {
			return err
		}
	}
}

// writeFrames writes all frames in as few writes as the buffer allows, and returns the buffer for the next time.
func writeFrames(conn net.Conn, buf []byte, frames []Frame) ([]byte, error) {
	buf = buf[:0]
	for i, f := range frames {
		buf = appendFrame(buf, f)
		if len(buf) < writeBytes && i < len(frames)-1 {
			continue
		}
		if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return buf, err
		}
		if _, err := conn.Write(buf); err != nil {
			return buf, err
		}
		buf = buf[:0]
	}
	if cap(buf) > 4*writeBytes {
		buf = nil
	}
	return buf, nil
}

// watchBeats reads the receiver's beats until they stop.
func (s *sender) watchBeats(conn net.Conn) error {
	var b [16]byte
	for {
		if err := conn.SetReadDeadline(time.Now().Add(beatTimeout)); err != nil {
			return err
		}
		if _, err := conn.Read(b[:]); err != nil {
			return err
		}
		s.hear()
	}
}
