package replica

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// transferTable holds the transfers in flight, at most one per outbox.
//
// A message that moves to a queue in another shard waits in this shard's outbox. The leader sends the oldest messages to the target shard,
// which accepts them, and then proposes a command that settles them here and removes them from the outbox. Every step is idempotent, so a
// new leader resends all unsettled messages.
type transferTable map[uint32]*transfer

// transfer is one batch of messages in flight to another shard.
type transfer struct {
	calls    shardCalls    // the AcceptCommand, while it awaits a response
	ticket   *flow.Ticket  // in the transfer window, until the target responds
	awaits   *flow.Pool    // the window in which it waits for capacity, if any
	since    time.Duration // when it was sent, or began to wait
	accepted bool          // only its settlement remains
}

// Transfers returns the number of messages that have left this shard and are not yet known to have arrived.
func (r *Replica) Transfers() int { return r.machine.Transfers() }

// dropTransfers forgets the transfers in flight. The next leader restarts them.
func (s *service) dropTransfers() {
	for _, to := range slices.Sorted(maps.Keys(s.transfers)) {
		s.endTransfer(to, s.transfers[to])
	}
}

// startTransfers starts a transfer to every shard that has messages in the outbox and no transfer in flight.
func (s *service) startTransfers() {
	if !s.r.lead.ready {
		return
	}

	for _, to := range s.r.machine.TransferTargets() {
		h := s.transfers[to]
		if h != nil && !s.mustRestart(to, h) {
			continue
		}

		s.endTransfer(to, h)
		h = &transfer{since: s.r.elapsed()}
		s.transfers[to] = h
		maxBytes := s.r.env.Hooks.Limit(hook.ShortTransfer, s.r.cfg.MaxEntryBytes)
		s.r.afterPrefetch(s.r.machine.PrefetchTransfers(to, maxBytes, s.r.now()), func() { s.startTransfer(to, h, maxBytes) })
	}
}

// mustRestart reports whether a transfer has timed out, or waits in the window of its target's previous leader. Transfers to shards that
// are down may fill that window.
func (s *service) mustRestart(to uint32, h *transfer) bool {
	if h.awaits != nil {
		return h.awaits != s.r.cfg.Flow.TransferWindow(topology.ShardID(queue.TargetShard(to)))
	}
	return s.r.elapsed() >= h.since+2*s.r.cfg.CallTimeout || s.r.env.Hooks.Fires(hook.RestartTransfer)
}

// reserveTransfer reports whether the transfer window has capacity for a batch. If not, the transfer waits for capacity without holding any
// messages, and then starts again.
func (s *service) reserveTransfer(to uint32, h *transfer, bytes int) bool {
	if s.r.cfg.Flow == nil || h.ticket != nil {
		return true
	}

	window := s.r.cfg.Flow.TransferWindow(topology.ShardID(queue.TargetShard(to)))
	key := fmt.Sprint(s.r.cfg.Shard, " to ", to)
	h.ticket = s.tryPool(hook.FullWindow, window, key, bytes)
	if h.ticket != nil {
		return true
	}

	h.awaits = window
	h.ticket = window.Wait(key, bytes, s.r.later(func() {
		h.awaits = nil
		s.startTransfer(to, h, min(bytes, s.r.cfg.MaxEntryBytes))
	}))
	return false
}

// isTransferring reports whether an outbox has a transfer that nothing but load seems to delay.
func (s *service) isTransferring(to uint32) bool {
	h := s.transfers[to]
	if h == nil || s.r.cfg.Flow == nil {
		return false
	}

	// A node outside the target shard knows its leader only while it has calls open there, and needs a moment to find it again.
	age := s.r.elapsed() - h.since
	hasLeader := h.accepted || age < s.r.cfg.briefWait() || s.r.cfg.Flow.HasLeader(topology.ShardID(queue.TargetShard(to)))
	return hasLeader && (h.awaits != nil || age < s.r.cfg.copyWait())
}

// saveOutbox reports whether an outbox may be sent now. The repair of a single-node server needs each transfer's number from this shard's
// state or from the target's log. The target syncs the shared state store before it truncates its log, so a write without a sync suffices.
func (s *service) saveOutbox(to uint32) bool {
	if !s.r.members.IsOnly(s.r.cfg.Node) || topology.ShardID(queue.TargetShard(to)) == s.r.cfg.Shard {
		return true
	}
	if s.r.applying.entry != 0 { // half an entry must not be saved; apply starts the transfer afterwards
		return false
	}
	s.r.Save()
	return s.r.failed == nil
}

func (s *service) startTransfer(to uint32, h *transfer, maxBytes int) {
	isWanted := s.transfers[to] == h && slices.Contains(s.r.machine.TransferTargets(), to) // it may have waited for the disk or for capacity
	if !isWanted || !s.saveOutbox(to) {
		s.endTransfer(to, h)
		return
	}

	cmd := s.r.machine.NextTransfers(to, maxBytes)
	if cmd == nil || !s.r.machineOK() {
		s.endTransfer(to, h)
		return
	}
	if !s.reserveTransfer(to, h, cmd.Bytes()) {
		return
	}

	s.r.probe(ProbeTransfersSent)
	h.since = s.r.elapsed()
	if cmd.HasCopies() {
		cmd.Timing = queue.Timing{Sent: s.r.now(), Offset: s.offsets[to]}
	}

	s.callShard(&h.calls, topology.ShardID(queue.TargetShard(to)), cmd, func(res Result) {
		accepted, ok := res.Response.(*queue.AcceptResponse)
		if !ok {
			s.r.probe(ProbeTransfersRetried)
			s.publishes.noteFailure(queue.TargetShard(to), res.Err)
			s.endTransfer(to, h)
			return
		}

		if cmd.HasCopies() {
			s.offsets[to] = cmd.Timing.NextOffset(res.At.Time, s.r.now())
		}
		h.accepted = true
		h.ticket.Replicated()
		h.ticket.Release()
		s.warnOfDrops(cmd, accepted)

		settle := &queue.SettleCommand{To: to, Barrier: accepted.Barrier, First: accepted.First, Outcomes: accepted.Outcomes}
		s.start(&Call{Request: settle, Done: func(Result) {
			s.endTransfer(to, h)
			s.startTransfers()
		}})
	})
}

// endTransfer forgets a transfer, unless a later one to the same shard has replaced it.
func (s *service) endTransfer(to uint32, h *transfer) {
	if h != nil && s.transfers[to] == h {
		h.calls.drop(s)
		h.ticket.Release()
		delete(s.transfers, to)
	}
}
