package eventloop

import (
	"context"

	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// frameUsage accounts for the frames in a loop's inbox.
type frameUsage struct {
	// throttled counts the bytes of frames whose connections wait while the inbox is full.
	throttled int
	// unthrottled counts the bytes of control frames and of frames between this node's shards, which must not wait. Both are retransmitted,
	// so they are dropped if a loop is stuck for so long that they fill a quarter of the budget.
	unthrottled int
	taken       chan struct{} // closed when the loop takes the inbox; nil if no connection waits
}

// Deliver passes frames from a peer to the replicas, and drops those for unknown shards. It then blocks while an inbox that it added to is
// full, so that TCP slows the peer, unless it added only control frames. It returns early when ctx ends or the loop stops.
func (s *Loops) Deliver(ctx context.Context, from topology.NodeID, frames []transport.Frame) {
	members := s.replicas.Load()
	loops := s.loopsOf(members)
	var full []*loop
	for _, l := range loops {
		if l.deliver(from, frames, members, true) >= s.cfg.Budget/8/len(loops) {
			full = append(full, l)
		}
	}

	for _, l := range full {
		l.awaitCapacity(ctx, s.cfg.Budget/8/len(loops))
	}
}

// deliverLocal passes a frame between two shards of this node. It never blocks, because the caller is a loop.
func (s *Loops) deliverLocal(self topology.NodeID, f transport.Frame) {
	members := s.replicas.Load()
	if m := members.of(f.Shard); m != nil {
		m.loop.deliver(self, []transport.Frame{f}, members, false)
	}
}

// deliver adds the frames for this loop's shards. It returns the inbox's throttled bytes if it added to them, and otherwise 0. mayWait
// means that the caller can block while the inbox is full. Its frames are then throttled instead of dropped, except for control frames.
func (l *loop) deliver(from topology.NodeID, frames []transport.Frame, all *members, mayWait bool) (throttled int) {
	added := false
	l.mu.Lock()
	for _, f := range frames {
		m := all.of(f.Shard)
		switch {
		case m == nil || m.loop != l || len(f.Body) == 0:
			continue
		case l.hasEnded():
			l.dropped++
			continue
		case mayWait && replica.ClassifyFrame(f.Body) != replica.ControlFrame:
			l.frames.throttled += len(f.Body)
			throttled = l.frames.throttled
		case l.frames.unthrottled < l.budget/4:
			l.frames.unthrottled += len(f.Body)
		default:
			l.dropped++
			continue
		}
		l.inbox = append(l.inbox, event{member: m, from: from, frame: f.Body})
		added = true
	}
	l.mu.Unlock()

	if added {
		l.rouse()
	}
	return throttled
}

func (l *loop) hasEnded() bool {
	select {
	case <-l.ended:
		return true
	default:
		return false
	}
}

// awaitCapacity waits for the loop's next turn if the inbox still holds limit bytes.
func (l *loop) awaitCapacity(ctx context.Context, limit int) {
	l.mu.Lock()
	if l.frames.throttled >= limit && l.frames.taken == nil {
		l.frames.taken = make(chan struct{})
	}
	taken := l.frames.taken
	l.mu.Unlock()

	if taken != nil {
		select {
		case <-taken:
		case <-l.ended:
		case <-ctx.Done():
		}
	}
}
