package transport

import (
	"context"
	"slices"
	"time"

	"sqsd/node/topology"
)

// follow keeps one sender for each peer in the table, and replaces it when the peer's addresses change. It also replaces them when
// the cluster gets its final ID, so that they redial at once.
func (t *Transport) follow() {
	t.mu.Lock()
	defer t.mu.Unlock()

	known := t.cfg.Table.Candidates()
	before := t.cluster
	t.cluster = t.cfg.Table.Cluster()
	for id, addresses := range known {
		s := t.senders[id]
		if s == nil || !slices.Equal(s.addresses, addresses) || t.cluster != before {
			s = t.newSender(id, addresses, s)
			t.senders[id] = s
		}

		if t.listener != nil && s.end == nil && t.ctx.Err() == nil {
			var ctx context.Context
			ctx, s.end = context.WithCancel(t.ctx)
			t.running.Go(func() { s.run(ctx) })
			if s.hasName() {
				t.running.Go(func() { s.locate(ctx) })
			}
		}
	}

	for id, s := range t.senders {
		if known[id] == nil {
			s.stop()
			last := s.outbox.stats()
			last.QueuedBytes = 0
			t.forgotten.Add(last)
			delete(t.senders, id)
		}
	}
}

// newSender returns a sender for a peer. before is the sender that it replaces, or nil.
func (t *Transport) newSender(id topology.NodeID, addresses []string, before *sender) *sender {
	s := &sender{
		transport: t, to: id, addresses: addresses, outbox: newOutbox(t.cfg.Budget), logger: t.logger.With("peer", id),
		retry: make(chan struct{}, 1), trail: trail{changed: make(chan struct{}, 1)},
	}

	if s.hasName() && before == nil {
		s.trail.route = t.cfg.Routes[id]
	} else if s.hasName() {
		s.trail.source, s.trail.route = before.trail.clues()
	}

	if before == nil {
		s.hear()
		return s
	}

	before.stop()
	s.outbox = before.outbox
	s.heard.Store(before.heard.Load())
	return s
}

func (s *sender) stop() {
	if s.end != nil {
		s.end()
	}
}

func (t *Transport) sender(id topology.NodeID) *sender {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.senders[id]
}

// Reaches reports whether this node is connected to a peer.
func (t *Transport) Reaches(id topology.NodeID) bool {
	s := t.sender(id)
	return s != nil && s.connected.Load()
}

// Downtime returns the time since an unreachable peer was last heard from, or since its address became known. It is 0 if the peer is
// reachable or has no known address.
func (t *Transport) Downtime(id topology.NodeID) time.Duration {
	s := t.sender(id)
	if s == nil || s.connected.Load() {
		return 0
	}
	return max(elapsed()-time.Duration(s.heard.Load()), 1)
}

// Failure returns the latest connection error for a peer, or nil if the peer is reachable.
func (t *Transport) Failure(id topology.NodeID) error {
	s := t.sender(id)
	if s == nil {
		return nil
	}
	if err := s.failure.Load(); err != nil {
		return *err
	}
	return nil
}
