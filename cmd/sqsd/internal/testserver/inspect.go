package testserver

import (
	"context"
	"math"
	"slices"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/wire"
)

// This file has what the console and the admin API need from a test server.

// WithoutFaults returns the server as a backend that injects no faults and uses up no aimed ones.
func (s *Server) WithoutFaults() wire.Backend { return withoutFaults{s} }

type withoutFaults struct{ s *Server }

func (b withoutFaults) Do(ctx context.Context, req wire.Request) (wire.Response, *wire.Error) {
	return b.s.current.Load().Do(ctx, req)
}

// Now returns the time on the server's clock.
func (s *Server) Now() wire.Time { return s.current.Load().engine.time() }

func (s *Server) inspect(read func(*replica.Replica)) {
	e := s.current.Load().fireTimers().engine
	e.enter(func() { read(e.replica) })
}

// Totals returns the status of the only shard, and the sum over its queues.
func (s *Server) Totals(context.Context) ([]host.Total, error) {
	var t host.Total
	s.inspect(func(r *replica.Replica) {
		t.Status = r.Status()
		t.Sum, t.Queues = r.Total()
	})
	return []host.Total{t}, nil
}

// Queues returns up to most queues, sorted by name. With aged it also finds each queue's oldest message.
func (s *Server) Queues(_ context.Context, most int, aged bool) (all []replica.QueueStatus, _ error) {
	s.inspect(func(r *replica.Replica) {
		all = r.Queues("", most)
		for i := 0; aged && i < len(all); i++ {
			all[i].Oldest = r.Oldest(all[i].Name)
		}
	})
	return all, nil
}

// NamedQueues returns those of the named queues that exist, sorted by name.
func (s *Server) NamedQueues(_ context.Context, names []string) (all []replica.QueueStatus, _ error) {
	s.inspect(func(r *replica.Replica) { all = r.NamedQueues(slices.Compact(slices.Sorted(slices.Values(names)))) })
	return all, nil
}

// Oldest returns the send time of the oldest message in each named queue, or 0 for an empty queue.
func (s *Server) Oldest(_ context.Context, names []string) ([]wire.Time, error) {
	sent := make([]wire.Time, len(names))
	s.inspect(func(r *replica.Replica) {
		for i, name := range names {
			sent[i] = r.Oldest(name)
		}
	})
	return sent, nil
}

// MoveTasks returns the latest move tasks of all queues.
func (s *Server) MoveTasks(context.Context) (all []wire.MoveTaskResult, _ error) {
	s.inspect(func(r *replica.Replica) { all = r.MoveTasks() })
	return all, nil
}

// Topics implements console.Catalog.
func (s *Server) Topics(context.Context) (all []queue.TopicStatus, _ error) {
	s.inspect(func(r *replica.Replica) { all = r.Topics("", math.MaxInt) })
	return all, nil
}

// History returns the timelines of all sent and published messages, oldest first.
func (s *Server) History() []timeline.Timeline {
	return s.current.Load().fireTimers().timelines.History()
}

// LeaderTopics is the same as Topics, because the only replica leads.
func (s *Server) LeaderTopics(ctx context.Context) ([]queue.TopicStatus, error) { return s.Topics(ctx) }
