package testserver

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// Config configures a test server. Account, Region and Logger are required; the first two appear in queue ARNs.
type Config struct {
	Account, Region string
	Logger          *slog.Logger
	// These apply at the start and after every reset.
	CreateQueues func(wire.Backend)
	Chaos        *chaos.Plan
	// OnReset, if not nil, is called after each reset.
	OnReset func()
}

// Server holds the queues of a test. It is a wire.Backend.
type Server struct {
	cfg     Config
	current atomic.Pointer[instance]

	isolations    sync.Map // by ID: the *catalog at the start of each test that has not ended
	lastIsolation atomic.Int64
}

// Start starts a server.
func Start(c Config) (*Server, error) {
	s := &Server{cfg: c}
	return s, s.Reset(context.Background(), false)
}

// Do implements wire.Backend.
func (s *Server) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return s.current.Load().faults.Do(ctx, req)
}

// Faults returns the fault injector, which is valid until the next reset.
func (s *Server) Faults() *chaos.Injector { return s.current.Load().fireTimers().faults }

// EndPolls makes all current and future long polls return empty.
func (s *Server) EndPolls() { s.current.Load().endPolls() }

// Stop stops the server. It must not be used afterwards.
func (s *Server) Stop() { s.current.Load().stop() }

// Reset returns the server to its initial state, including its clock. Waiting long polls return empty. With keepQueues, the existing
// queues are created again with their attributes and tags but without a pause, and so are the topics with their subscriptions.
func (s *Server) Reset(ctx context.Context, keepQueues bool) error {
	if !keepQueues {
		return s.replace(ctx, nil)
	}
	kept, err := s.current.Load().catalog()
	if err != nil {
		return err
	}
	return s.replace(ctx, kept)
}

// replace starts a new instance with the resources in kept or, if that is nil, the configured ones.
func (s *Server) replace(ctx context.Context, kept *catalog) error {
	fresh, err := startInstance(s.cfg)
	if err != nil {
		return err
	}

	if kept != nil {
		if err := kept.createIn(ctx, fresh); err != nil {
			fresh.stop()
			return err
		}
	} else if s.cfg.CreateQueues != nil {
		s.cfg.CreateQueues(fresh)
	}
	if s.cfg.Chaos != nil {
		fresh.faults.Start(*s.cfg.Chaos)
	}

	if old := s.current.Swap(fresh); old != nil {
		old.stop()
	}
	if s.cfg.OnReset != nil {
		s.cfg.OnReset()
	}
	return nil
}

// maxAdvance limits one advance of the clock.
const maxAdvance = 10 * 365 * 24 * time.Hour

// Advance advances the clock by d. Everything that falls due in that time happens in order, before the method returns.
func (s *Server) Advance(d time.Duration) error {
	if d < 0 || d > maxAdvance {
		return fmt.Errorf("cannot advance the clock by %v: the duration must be from 0s to %v", d, maxAdvance)
	}
	s.current.Load().engine.advance(d)
	return nil
}

// Purge removes all messages of all queues.
func (s *Server) Purge(ctx context.Context) error {
	in := s.current.Load()
	for _, r := range in.Resources() {
		if r.Kind != wire.QueueKind {
			continue
		}
		_, err := in.Do(ctx, &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{Name: r.Name}})
		if err != nil && err.Code != wire.QueueDoesNotExist {
			return err
		}
	}
	return nil
}

// Messages returns a queue's messages in all states, in the order they were sent. queue is a name, URL or ARN.
func (s *Server) Messages(ctx context.Context, queue string) (all []wire.PeekedMessage, err error) {
	of := chaos.Select(queue)
	if of.Kind == wire.TopicKind {
		return nil, fmt.Errorf("topic %s stores no messages: list those of a subscribed queue, or the topic's timelines", of.Name)
	}

	peek := &wire.PeekRequest{QueueRef: wire.QueueRef{Name: of.Name}, MaxResults: wire.Int(wire.MaxPeekResults)}
	for in := s.current.Load(); ; {
		resp, err := in.Do(ctx, peek)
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

// Timelines returns the timelines of the messages that were sent to a queue or published to a topic, oldest first. A selector without a
// kind prefers queues, so the zero value selects all queues.
func (s *Server) Timelines(of chaos.Selector) []timeline.Timeline {
	in := s.current.Load().fireTimers()
	found := in.timelines.Timelines(of.Or(wire.QueueKind).Matches)
	if len(found) > 0 || of.Name == "" || slices.Contains(in.Resources(), wire.Queue(of.Name)) {
		return found
	}
	return in.timelines.Timelines(of.Matches)
}

// Timeline returns the timeline of one message.
func (s *Server) Timeline(messageID string) (_ timeline.Timeline, found bool) {
	return s.current.Load().fireTimers().timelines.Timeline(messageID)
}
