package sim

import (
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// checkReadiness checks what a rolling restart relies on, when a node becomes ready and when it shuts down.
func checkReadiness(w *World) {
	w.on.Ready.Subscribe(func(machine node.NodeID) { checkFirstReady(w, w.machine(machine)) })
	w.on.Leaving.Subscribe(func(machine node.NodeID) {
		p := w.machine(machine)
		p.after(w.plan.failover(), func() { checkPollsEnded(w, p) })
	})
}

// checkFirstReady checks that a rolling restart could continue: the node follows the leader of each of its shards that has had one.
func checkFirstReady(w *World, p *process) {
	for shard := range p.replicas {
		s, leaders := p.status(shard), w.causes.shards[shard].leaders
		if s.Leader != 0 || s.Removed || !s.Members.Has(s.Member) || len(leaders) == 0 || !w.seen.Members.Of[shard].IsVoter(p.marker.Node) {
			continue
		}
		if l := leaders[len(leaders)-1]; l.to == engine.Forever && l.from < p.startedAt && w.causes.latest[l.at.id-1] < p.startedAt-beatTimeout &&
			w.Now() < p.startedAt+beatTimeout {
			w.findings.Unavailable("", "node %d became ready before its replica of %v had found the leader", p.id, model.Shard(shard))
		}
	}
}

// checkPollsEnded checks that a node that shuts down in a fault-free run no longer holds long polls.
func checkPollsEnded(w *World, p *process) {
	for _, op := range w.clients.inFlight[p.id-1] {
		if w.plan.faultFree && longestWait(op.Request) > 0 && op.step.Slow == 0 && time.Duration(op.Call) < w.Now()-w.plan.failover()/2 {
			w.findings.Unavailable(op.Request.Resource().Key(), "node %d is shutting down, but has not ended the long poll of operation %d", p.id,
				model.OperationID(op.ID))
		}
	}
}
