package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"sqsd/cmd/internal/system"
	"sqsd/node/peers"
	"sqsd/node/task"
	"sqsd/node/topology"
)

const (
	dialTimeout  = 2 * time.Second
	writeTimeout = 5 * time.Second
	// beatEvery is the receiver's heartbeat interval. A sender that gets no heartbeat for beatTimeout redials.
	beatEvery   = time.Second
	beatTimeout = 4 * time.Second
	minBackoff  = 50 * time.Millisecond
	maxBackoff  = time.Second
)

// sender keeps a connection per lane to one peer, and writes the frames of its outbox. A peer that has moved gets another sender.
type sender struct {
	transport *Transport
	to        topology.NodeID
	// addresses are the peer's candidate addresses, starting with the last known one.
	addresses []string
	outbox    *outbox
	logger    *slog.Logger
	end       context.CancelFunc
	retry     chan struct{} // holds a token when the peer has shown that it is back
	trail     trail

	connected atomic.Bool
	reachedAt atomic.Pointer[string] // the address of the latest connection; set before connected
	failure   atomic.Pointer[error]  // the error of the last failed connection
	heard     atomic.Int64           // monotonic time of the last contact with the peer, or of this node's start
}

// run dials and writes until ctx ends.
func (s *sender) run(ctx context.Context) {
	backoff := minBackoff
	silent := false  // the connection failure has been logged
	expired := false // the certificate's expiry has been logged
	broken := false  // a connection has broken, and OnPeerDown has not been called yet

	for failures := 0; ctx.Err() == nil; {
		address := s.addresses[failures%len(s.addresses)]
		attempt, target := s.trail.begin(ctx, address)
		accepted, err := s.runLanes(ctx, attempt, target, func() {
			if silent {
				s.logger.Info("peer is reachable again")
			}
			silent = false
			expired = false
			backoff = minBackoff
		})

		switch {
		case accepted: // the peer will probably return at the same address
			broken = true
		case !s.trail.failed(attempt):
			continue
		case target == address:
			failures++
		}
		if !accepted && broken && errors.Is(err, system.ErrRefused) {
			broken = false
			s.transport.cfg.OnPeerDown(s.to)
		}

		if ctx.Err() != nil {
			return
		}
		s.failure.Store(&err)
		if has := isExpired(err); !silent || (has && !expired) {
			s.logger.Log(ctx, level(err), "peer is unreachable", "address", address, "error", err)
			silent = !errors.Is(err, peers.ErrBootstrapping)
			expired = has
		}

		select {
		case <-time.After(backoff/2 + rand.N(backoff)):
		case <-s.retry:
		case <-attempt.Done():
		}
		backoff = task.Backoff(backoff, maxBackoff)
	}
}

// dial connects and performs the handshake. ctx cancels the first step, and handshake the second.
func (s *sender) dial(ctx, handshake context.Context, address string) (net.Conn, error) {
	conn, err := connect(ctx, s.transport.cfg.Dialer, s.transport.cfg.Certificate, address)
	if err != nil {
		return nil, err
	}

	defer context.AfterFunc(handshake, func() { conn.Close() })()
	if err := s.shake(conn); err != nil {
		conn.Close()
		return nil, s.transport.cfg.Certificate.Explain(err)
	}
	return conn, nil
}

// shake performs the handshake, and returns once the peer accepts frames.
func (s *sender) shake(conn net.Conn) error {
	h, err := exchangeHellos(conn, s.transport.cfg.Table.Hello(s.to))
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

// hear records contact with the peer.
func (s *sender) hear() { s.heard.Store(int64(elapsed())) }

// watchBeats reads the receiver's heartbeats until they stop.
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
