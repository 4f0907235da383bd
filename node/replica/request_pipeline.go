package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/queue"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// describeInFlight returns the input of package pipeline.
func (p *proposer) describeInFlight() pipeline.InFlight {
	n := len(p.inFlight)
	if n == 0 {
		return pipeline.InFlight{}
	}
	return pipeline.InFlight{Entries: n, Oldest: p.inFlight[0].proposed, Newest: p.inFlight[n-1].proposed}
}

// measureRoundTrip finds the distance to the nearest quorum that responds. A leader calls it at its election and at every tick.
func (s *service) measureRoundTrip() {
	trips := make([]time.Duration, 1, 8) // the first is this node's; it stays on the stack
	for _, voter := range s.r.members.Voters {
		if voter != s.r.cfg.Node && s.r.respondsToPings(voter) {
			trips = append(trips, s.r.cfg.Fitness.ShortestTrip(voter))
		}
	}
	s.pacer.MeasureRoundTrip(trips, topology.Quorum(len(s.r.members.Voters)))
}

// pipelineAllowsEntry reports whether a new entry may follow those in flight.
func (s *service) pipelineAllowsEntry() bool {
	p := &s.proposer
	switch n := len(p.inFlight); {
	case n == 0:
		return true
	case !s.pacer.HasFreeSlot(p.describeInFlight(), s.r.elapsed()):
		return false
	case !p.inFlight[n-1].mayBeFollowed():
		return false
	case len(s.r.unsynced.writes) > 0: // the disk would delay the entry just as long, and more commands may arrive (group commit)
		return s.r.env.Hooks.Fires(hook.FillPipeline)
	default: // under congestion, commands that already arrive in batches are better off in fewer entries
		return len(p.inFlight[n-1].commands) == 1 || !s.pacer.IsCongested() || s.r.env.Hooks.Fires(hook.FillPipeline)
	}
}

// mayBeFollowed reports whether the leader may propose another entry before this one is applied. An entry without commands changes the
// shard's format or namespace.
func (e *ownEntry) mayBeFollowed() bool {
	return len(e.commands) > 0 && !slices.ContainsFunc(e.commands, pending.stallsPipeline)
}

// stallsPipeline reports whether the command may change how later commands are authorized.
func (c pending) stallsPipeline() bool { return !queue.Pipelines(c.q.base().req) }

// isInterimCommit reports whether a message only announces a new commit index, while its receiver has later entries whose commit will be
// announced too. Omitting it saves up to half of a busy pipeline's messages. Heartbeats carry the index in any case.
func (r *Replica) isInterimCommit(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0 && r.applied.Index < m.GetCommit() && m.GetCommit() < m.GetIndex()
}
