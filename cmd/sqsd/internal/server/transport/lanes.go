package transport

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/peers/link"
)

const (
	// keepaliveEvery is how often an idle lane sends an empty frame, which the receiver ignores, to prevent its idleTimeout.
	keepaliveEvery = idleTimeout / 4
	// writeBytes is the maximum size of one write of a body, and stallTimeout limits that write. It is generous because a busy receiver pauses
	// its reads; missing heartbeats reveal a dead one much sooner.
	writeBytes   = 256 << 10
	stallTimeout = 30 * time.Second
	// copyBytes is the largest body that is copied, to share a write with other frames.
	copyBytes = 32 << 10
	// stopGrace is how long a stopping sender lets handshakes and writes finish, because the peer would log their interruption.
	stopGrace = time.Second
)

// runLanes connects the lanes, and sends frames until any lane fails or ctx ends. It calls established once all are connected, and reports
// whether the peer accepted any. attempt cancels only the first dial.
//
// The control lane connects first, so that a peer that rejects this node sees one attempt. It does not wait for the others.
func (s *sender) runLanes(ctx, attempt context.Context, address string, established func()) (accepted bool, err error) {
	healthy, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, func() { fail(nil) }) })()

	control, err := s.dial(attempt, healthy, address)
	if err != nil {
		return false, err
	}

	s.outbox.writing.Lock()
	defer s.outbox.writing.Unlock()
	if ctx.Err() != nil {
		control.Close()
		return true, ctx.Err()
	}

	if s.hasName() {
		s.trail.found(remote(control))
		address = remote(control).String()
		defer notify(s.trail.changed)
	}
	s.reachedAt.Store(&address)
	s.failure.Store(nil)
	s.setConnected(true)
	defer s.setConnected(false)

	var lanes sync.WaitGroup
	var connected atomic.Int32
	run := func(lane link.Lane, conn net.Conn) {
		defer conn.Close()
		defer context.AfterFunc(healthy, func() { conn.Close() })()
		if connected.Add(1) == int32(link.Lanes) {
			established()
		}

		lanes.Go(func() {
			if err := s.watchBeats(conn); ctx.Err() == nil {
				fail(err)
			}
		})
		if err := s.outbox.writeLane(ctx, lane, conn, healthy.Done()); err != nil {
			fail(err)
		}
	}

	for lane := link.Control + 1; lane < link.Lanes; lane++ {
		lanes.Go(func() {
			if conn, err := s.dial(healthy, healthy, address); err != nil {
				fail(err)
			} else {
				run(lane, conn)
			}
		})
	}

	run(link.Control, control)
	lanes.Wait()
	return true, context.Cause(healthy)
}

func (s *sender) setConnected(connected bool) {
	s.outbox.setConnected(connected)
	s.connected.Store(connected)
}

// writeLane writes a lane's frames until a write fails, ctx ends or another lane has failed.
func (o *outbox) writeLane(ctx context.Context, lane link.Lane, conn net.Conn, failed <-chan struct{}) error {
	keepalive := time.NewTicker(keepaliveEvery)
	defer keepalive.Stop()

	w := frameWriter{conn: conn}
	var frames []Frame
	for {
		frames = o.next(lane, frames)
		if len(frames) == 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-failed:
				return nil
			case <-o.ready[lane]:
				runtime.Gosched() // another loop may be about to send, too: one write for both
				continue
			case <-keepalive.C:
				frames = append(frames, Frame{})
			}
		}

		if err := w.writeFrames(frames); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// frameWriter encodes frames on a connection.
type frameWriter struct {
	conn    net.Conn
	pending []byte // headers and small bodies
}

// writeFrames gathers small frames in one write, and writes large bodies from their own memory.
func (w *frameWriter) writeFrames(frames []Frame) error {
	for _, f := range frames {
		w.pending = appendHeader(w.pending, f)
		for _, data := range [...][]byte{f.Body, f.Tail} {
			if err := w.write(data); err != nil {
				return err
			}
		}
	}

	if len(w.pending) == 0 {
		return nil
	}
	return w.flush(nil)
}

func (w *frameWriter) write(data []byte) error {
	if len(data) <= copyBytes {
		w.pending = append(w.pending, data...)
		return nil
	}
	for part := range slices.Chunk(data, writeBytes) {
		if err := w.flush(part); err != nil {
			return err
		}
	}
	return nil
}

// flush writes the pending bytes, followed by part.
func (w *frameWriter) flush(part []byte) error {
	err := w.conn.SetWriteDeadline(time.Now().Add(stallTimeout))
	switch {
	case err != nil:
	case len(part) == 0:
		_, err = w.conn.Write(w.pending)
	default:
		_, err = (&net.Buffers{w.pending, part}).WriteTo(w.conn)
	}
	w.pending = w.pending[:0]
	return err
}
