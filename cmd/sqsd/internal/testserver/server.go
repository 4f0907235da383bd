package testserver

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/node"
	"sqsd/wire"
)

// Config configures a test server. All fields are required; Account and Region appear in queue ARNs.
type Config struct {
	Account, Region string
	Logger          *slog.Logger
}

// Server holds the queues of a test. It is a wire.Backend.
type Server struct {
	engine *engine
	logger *slog.Logger
	chaos  atomic.Pointer[chaos.Chaos] // nil unless fault injection is on
	ending chan struct{}               // closed when receives should no longer wait
	end    sync.Once
}

// Start starts a server without queues.
func Start(c Config) (*Server, error) {
	e, err := startEngine(c.Account, c.Region, c.Logger)
	if err != nil {
		return nil, err
	}
	return &Server{engine: e, logger: c.Logger, ending: make(chan struct{})}, nil
}

// Do implements wire.Backend.
func (s *Server) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	if c := s.chaos.Load(); c != nil {
		return c.Do(ctx, req)
	}
	return s.do(ctx, req)
}

// StartChaos starts injecting the plan's faults. Request counting restarts, so the same plan yields the same faults again.
func (s *Server) StartChaos(plan chaos.Plan) {
	s.chaos.Store(chaos.New(faultFree(s.do), plan, s.logger))
}

// StopChaos stops injecting faults.
func (s *Server) StopChaos() { s.chaos.Store(nil) }

// faultFree is the server without fault injection, as a wire.Backend.
type faultFree func(context.Context, wire.Request) (wire.Response, *wire.Error)

func (do faultFree) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return do(ctx, req)
}

func (s *Server) do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	answer := make(chan node.Result, 1)
	call := &node.Call{Request: req, Done: func(r node.Result) { answer <- r }}
	s.engine.enter(func() { s.engine.replica.Submit(call) })
	select {
	case r := <-answer: // as nearly always
		return r.Response, r.Err
	default:
	}
	select {
	case r := <-answer:
		return r.Response, r.Err
	case <-ctx.Done():
		s.engine.enter(func() { s.engine.replica.Cancel(call) })
		return nil, wire.Errorf(wire.ServiceUnavailable, "The client disconnected.")
	case <-s.ending:
		if _, waits := req.(*wire.ReceiveMessageRequest); waits {
			return &wire.ReceiveMessageResponse{}, nil
		}
		return nil, wire.Errorf(wire.ServiceUnavailable, "The server has stopped.")
	}
}

// EndPolls makes all current and future long polls return empty.
func (s *Server) EndPolls() { s.end.Do(func() { close(s.ending) }) }

// Stop stops the server. It must not be used afterwards.
func (s *Server) Stop() {
	s.EndPolls()
	s.engine.stop()
}

// maxAdvance limits one advance of the clock.
const maxAdvance = 10 * 365 * 24 * time.Hour

// Advance advances the clock by d. Everything that falls due in that time happens in order, before the method returns.
func (s *Server) Advance(d time.Duration) error {
	if d < 0 || d > maxAdvance {
		return fmt.Errorf("cannot advance the clock by %v: the duration must be from 0s to %v", d, maxAdvance)
	}
	s.engine.advance(d)
	return nil
}

// Purge removes all messages of all queues.
func (s *Server) Purge(ctx context.Context) error {
	list := &wire.ListQueuesRequest{MaxResults: wire.Int(wire.MaxListResults)}
	for {
		resp, err := s.do(ctx, list)
		if err != nil {
			return err
		}
		page := resp.(*wire.ListQueuesResponse)
		for _, name := range page.QueueURLs {
			if _, err := s.do(ctx, &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: name}}); err != nil && err.Code != wire.QueueDoesNotExist {
				return err
			}
			list.After = name
		}
		if page.NextToken == "" {
			return nil
		}
	}
}

// Messages returns a queue's messages in all states, in the order they were sent. queue is a URL or a name.
func (s *Server) Messages(ctx context.Context, queue string) (all []wire.PeekedMessage, err error) {
	peek := &wire.PeekRequest{QueueRef: wire.QueueRef{Name: path.Base(queue)}, MaxResults: wire.Int(wire.MaxPeekResults)}
	for {
		resp, err := s.do(ctx, peek)
		if err != nil {
			return nil, err
		}
		page := resp.(*wire.PeekResponse)
		all = append(all, page.Messages...)
		if !page.More {
			return all, nil
		}
		peek.After = page.Messages[len(page.Messages)-1].Position
	}
}
