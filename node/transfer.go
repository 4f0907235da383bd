package node

import (
	"time"

	"sqsd/node/queue"
)

// transferTable holds the transfers in flight, at most one per outbox.
//
// A message that moves to a queue in another shard waits in this shard's outbox. The leader sends the oldest messages to the target shard,
// which accepts them, and then proposes a command that settles them here and removes them from the outbox. Every step is idempotent, so a
// new leader resends all unsettled messages.
type transferTable map[uint32]*transfer

// transfer is one batch of messages in flight to another shard.
type transfer struct {
	calls    shardCalls
	deadline time.Duration // when to resend the batch
}

// Transfers returns the number of messages that have left this shard and are not yet known to have arrived.
func (r *Replica) Transfers() int { return r.machine.Transfers() }

// dropTransfers forgets the transfers in flight. The next leader restarts them.
func (s *service) dropTransfers() {
	for _, h := range s.transfers { // order: every transfer is dropped
		h.calls.drop(s)
	}
	clear(s.transfers)
}

// startTransfers starts a transfer to every shard that has messages in the outbox and no transfer in flight.
func (s *service) startTransfers() {
	if !s.lead.ready {
		return
	}
	for _, to := range s.machine.TransferTargets() {
		h := s.transfers[to]
		if h != nil && s.elapsed() < h.deadline {
			continue
		}
		s.endTransfer(to, h)
		if cmd := s.machine.NextTransfers(to, s.cfg.MaxEntryBytes); cmd != nil && s.machineOK() {
			s.startTransfer(to, cmd)
		}
	}
}

func (s *service) startTransfer(to uint32, cmd *queue.AcceptCommand) {
	s.probe(ProbeTransfersSent)
	h := &transfer{deadline: s.elapsed() + 2*s.cfg.CallTimeout}
	s.transfers[to] = h
	s.callShard(&h.calls, ShardID(queue.TargetShard(to)), cmd, func(res Result) {
		accepted, ok := res.Response.(*queue.AcceptResponse)
		if !ok {
			s.probe(ProbeTransfersRetried)
			s.endTransfer(to, h)
			return
		}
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
		delete(s.transfers, to)
	}
}
