package world

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"sqsd/node/peers"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// Fault model of streams: join requests, scatter-gather queries and backups use separate connections, which are reliable like TCP. Bytes
// arrive in order, after the link's latency, and wait while the link is blocked in either direction. When a process ends, the other side's
// read fails. The bytes are not part of the trace, because gob numbers types differently in each process.

var (
	errRefused = errors.New("connection refused")
	errReset   = errors.New("connection reset")
)

const (
	// retransmitEvery is how often bytes that wait for a blocked link are sent again.
	retransmitEvery = 100 * time.Millisecond
	// askTimeout matches the timeout of the server's transport.
	askTimeout = 15 * time.Second
)

// pipe is one direction of a stream.
type pipe struct {
	from, to *process
	boot     uint64          // the reader's boot
	ctx      context.Context // ends its reads
	sent     []segment
	arrived  *task.Mailbox[segment] // nil until the connection is accepted
	unread   segment
	ended    bool   // the writer has sent the last segment
	opened   func() // is called when the first segment arrives; it may be nil
}

// segment is a chunk of bytes, or the error that ends the stream.
type segment struct {
	bytes []byte
	err   error
}

// Write implements io.Writer.
func (s *pipe) Write(b []byte) (int, error) {
	if s.ended {
		return 0, io.ErrClosedPipe
	}
	s.send(segment{bytes: bytes.Clone(b)})
	return len(b), nil
}

// Flush implements gather.Response.
func (s *pipe) Flush() error {
	_, err := s.Write(nil)
	return err
}

// Close sends EOF.
func (s *pipe) Close() error {
	s.send(segment{err: io.EOF})
	return nil
}

func (s *pipe) send(next segment) {
	if s.ended {
		return
	}
	s.ended = next.err != nil
	s.sent = append(s.sent, next)
	if len(s.sent) == 1 {
		s.from.world.After(s.from.world.network.streamDelay(s.from, s.to), s.arrive)
	}
}

func (s *pipe) arrive() {
	w := s.from.world
	switch {
	case s.arrived != nil && (!s.to.alive || s.to.boot != s.boot), s.ctx != nil && s.ctx.Err() != nil:
		s.ended = true
	case !w.network.connects(s.from, s.to) || s.to.paused || s.isStalled():
		w.After(retransmitEvery, s.arrive)
	default:
		s.drawReset()
		if s.arrived == nil {
			s.opened()
		}
		for _, next := range s.sent {
			if s.arrived != nil {
				s.arrived.Put(next)
			}
		}
		s.sent = nil
	}
}

// next waits for a segment if none is left.
func (s *pipe) next() error {
	if len(s.unread.bytes) == 0 && s.unread.err == nil {
		var err error
		if s.unread, err = s.arrived.Take(s.ctx); err != nil {
			return err
		}
	}
	return s.unread.err
}

// Read implements io.Reader.
func (s *pipe) Read(b []byte) (n int, err error) {
	for n == 0 && err == nil {
		err = s.next()
		n = copy(b, s.unread.bytes)
		s.unread.bytes = s.unread.bytes[n:]
	}
	return n, err
}

// stream is the client's end of a connection.
type stream struct {
	*pipe
	hangUp func()
}

func (s stream) Close() error {
	s.hangUp()
	return nil
}

// dial sends a request to an address, and returns when the response begins. serve runs as a task of the node there. Unless the request
// has a body, the caller writes it to the returned pipe.
func (p *process) dial(ctx context.Context, address string, body []byte, serve func(context.Context, *process, *pipe, *pipe) error) (
	io.ReadCloser, io.WriteCloser, error,
) {
	w := p.world
	peer := w.byAddress(address)
	failure, fails := w.hooks.failureOfCall(p)
	defer failure.end(ctx)
	if peer == nil || (fails && !failure.executes) {
		return nil, nil, errRefused
	}

	ctx, cancel := p.tasks.WithCancel(ctx)
	up := &pipe{from: p, to: peer}
	down := &pipe{from: peer, to: p, boot: p.boot, ctx: ctx, arrived: task.NewMailbox[segment](&p.tasks)}
	stopServing := func(error) {}

	up.opened = func() {
		up.opened = func() {}
		if !peer.open || ctx.Err() != nil {
			up.ended = true
			down.send(segment{err: errRefused})
			return
		}
		up.ctx, stopServing = peer.tasks.WithCancel(context.Background())
		up.boot = peer.boot
		up.arrived = task.NewMailbox[segment](&peer.tasks)
		peer.tasks.begin(func() {
			err := errReset // the result if the process exits
			defer func() { down.send(segment{err: cmp.Or(err, io.EOF)}) }()
			err = serve(up.ctx, peer, up, down)
		})
	}

	_, _ = up.Write(body)
	if body != nil {
		up.Close()
	}

	response := stream{down, func() {
		cancel(nil)
		w.After(w.network.streamDelay(p, peer), func() { stopServing(errReset) }) // also after a reset, which ends both directions
	}}
	defer func() {
		if !p.alive { // the kernel closes the connection of a process that ends while it waits
			response.Close()
		}
	}()

	if err := down.next(); err != nil && err != io.EOF {
		response.Close()
		return nil, nil, err
	}
	if fails {
		response.Close()
		return nil, nil, errReset
	}
	return response, up, nil
}

// ask implements membership.Ask.
func (p *process) ask(ctx context.Context, address string, request []byte) ([]byte, error) {
	ctx, cancel := p.tasks.WithTimeout(ctx, askTimeout, nil)
	defer cancel()
	response, _, err := p.dial(ctx, address, request, func(_ context.Context, peer *process, _, out *pipe) error {
		_, err := out.Write(peer.daemon.Respond(context.Background(), request))
		return err
	})
	if err != nil {
		return nil, err
	}
	defer response.Close()
	return io.ReadAll(response)
}

// Request implements gather.Requester, as does Stream.
func (t *transport) Request(ctx context.Context, id topology.NodeID, path string, body []byte) (io.ReadCloser, error) {
	response, _, err := t.gather(ctx, id, path, body)
	return response, err
}

func (t *transport) Stream(ctx context.Context, id topology.NodeID, path string) (io.ReadCloser, io.WriteCloser, error) {
	return t.gather(ctx, id, path, nil)
}

func (t *transport) gather(ctx context.Context, id topology.NodeID, path string, body []byte) (io.ReadCloser, io.WriteCloser, error) {
	return t.process.dial(ctx, t.table.Known()[id], body, func(ctx context.Context, peer *process, in, out *pipe) error {
		return peer.daemon.Serve(ctx, path, in, out)
	})
}

// Fault model of probes: a hello and its reply travel like the bytes of a stream. A machine without a process refuses the connection. A
// node that is paused, partitioned or still opening its disk is silent, and the probe times out.

// probeTimeout is the handshake timeout of the server's transport.
const probeTimeout = 5 * time.Second

// sendProbe implements peers.Probe.
func (p *process) sendProbe(ctx context.Context, address string, h peers.Hello) (peers.Hello, error) {
	w := p.world
	peer := w.byAddress(address)
	if peer == nil {
		return peers.Hello{}, errRefused
	}

	ctx, cancel := p.tasks.WithTimeout(ctx, probeTimeout, nil)
	defer cancel()
	travel := func(isBlocked func() bool) error {
		err := task.Sleep(ctx, &p.tasks, w.network.link(p.id, peer.id).Latency)
		for err == nil && (!w.network.connects(p, peer) || isBlocked()) {
			err = task.Sleep(ctx, &p.tasks, retransmitEvery)
		}
		return err
	}

	if err := travel(func() bool { return peer.paused || (peer.opening && peer.answerProbe == nil) }); err != nil {
		return peers.Hello{}, err
	}

	var reply peers.Hello
	switch {
	case peer.answerProbe != nil:
		reply = peer.answerProbe(h)
	case !peer.open:
		return reply, errRefused
	default:
		if respond, _ := peer.daemon.Peers.CheckHello(h); !respond {
			return reply, errReset
		}
		reply = peer.daemon.Peers.Hello(h.From)
	}
	return reply, travel(func() bool { return false })
}

// answerProbes implements daemon.Config.AnswerProbes.
func (p *process) answerProbes(reply func(peers.Hello) peers.Hello) (stop func()) {
	p.answerProbe = reply
	return func() { p.answerProbe = nil }
}
