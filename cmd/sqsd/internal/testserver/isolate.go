package testserver

import (
	"context"
	"fmt"
	"slices"

	"sqsd/node/queue"
)

// Isolate starts a test: it resets the server but keeps its queues and topics. It returns the ID for [Server.Restore]. Isolations can nest.
func (s *Server) Isolate(ctx context.Context) (id int64, _ error) {
	before, err := s.current.Load().catalog()
	if err != nil {
		return 0, err
	}

	id = s.lastIsolation.Add(1)
	s.isolations.Store(id, before)
	return id, s.replace(ctx, before)
}

// Restore ends a test. It resets the server, deletes the queues that the test created, and returns the topics and their subscriptions to
// their state before the test. Other queues keep what the test did to their settings, which released test suites may rely on.
func (s *Server) Restore(ctx context.Context, id int64) error {
	if id < 1 || id > s.lastIsolation.Load() {
		return fmt.Errorf("no isolation has the ID %d: pass the ID that isolate returned", id)
	}

	c, err := s.current.Load().catalog()
	if err != nil {
		return err
	}

	if saved, isOpen := s.isolations.LoadAndDelete(id); isOpen {
		before := saved.(*catalog)
		existed := map[string]bool{}
		for _, q := range before.queues {
			existed[q.Name] = true
		}
		c.queues = slices.DeleteFunc(c.queues, func(q queue.BackupQueue) bool { return !existed[q.Name] })
		c.topics = before.topics
	}

	return s.replace(ctx, c)
}
