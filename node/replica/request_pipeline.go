package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/queue"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// A leader may propose an entry while earlier ones are in flight, so that a command does not wait for their round trip. However, every
// entry costs each replica a write and a round of messages. When the nodes rather than the network are the bottleneck, batching commands
// into one entry is faster.

// On a long link, a few entries would leave together, and later commands would wait a whole round trip. Further entries may therefore
// follow at even intervals, but only while distance explains why the oldest one is still in flight. A deep pipeline would not help a slow
// disk or CPU. For example, with a round trip of 40 ms, three entries leave at once, and then one every 2 ms until the oldest is 60 ms old.
const (
	minPipelineDepth = 3
	maxPipelineDepth = 32
	minEntrySpacing  = 2 * time.Millisecond
)

// nextPacedEntry returns when an entry may follow minPipelineDepth or more in flight. ok is false if it must wait for a commit.
func (p *proposer) nextPacedEntry(now time.Duration) (at time.Duration, ok bool) {
	n := len(p.inFlight)
	if n < minPipelineDepth || n >= maxPipelineDepth {
		return 0, false
	}

	commitTime := p.roundTrip * 3 / 2
	at = max(now, p.inFlight[n-1].proposed+max(minEntrySpacing, commitTime/maxPipelineDepth))
	return at, at < p.inFlight[0].proposed+commitTime
}

// measureRoundTrip finds the distance to the nearest quorum that responds. A leader calls it at its election and at every tick.
func (s *service) measureRoundTrip() {
	trips := make([]time.Duration, 1, 8) // the first is this node's; it stays on the stack
	for _, voter := range s.r.members.Voters {
		if voter != s.r.cfg.Node && s.r.respondsToPings(voter) {
			trips = append(trips, s.r.cfg.Fitness.ShortestTrip(voter))
		}
	}
	slices.Sort(trips)

	s.proposer.roundTrip = 0
	if quorum := topology.Quorum(len(s.r.members.Voters)); len(trips) >= quorum {
		s.proposer.roundTrip = trips[quorum-1]
	}
}

// hasFreeSlot reports whether the depth of the pipeline allows another entry now.
func (p *proposer) hasFreeSlot(now time.Duration) bool {
	at, ok := p.nextPacedEntry(now)
	return len(p.inFlight) < minPipelineDepth || (ok && at == now)
}

// pipelineHasRoom reports whether a new entry may follow those in flight.
func (s *service) pipelineHasRoom() bool {
	p := &s.proposer
	switch n := len(p.inFlight); {
	case n == 0:
		return true
	case !p.hasFreeSlot(s.r.elapsed()):
		return false
	case !p.inFlight[n-1].mayBeFollowed():
		return false
	case len(s.r.unsynced.writes) > 0: // the disk would delay the entry just as long, and more commands may arrive (group commit)
		return s.r.env.Hooks.Fires(hook.FillPipeline)
	default: // under congestion, commands that already arrive in batches are better off in fewer entries
		return len(p.inFlight[n-1].commands) == 1 || !p.latency.isCongested() || s.r.env.Hooks.Fires(hook.FillPipeline)
	}
}

// mayBeFollowed reports whether the leader may propose another entry before this one is applied. An entry without commands changes the
// shard's format or namespace.
func (e *ownEntry) mayBeFollowed() bool {
	return len(e.commands) > 0 && !slices.ContainsFunc(e.commands, pending.stallsPipeline)
}

// stallsPipeline reports whether the command may change how later commands are authorized.
func (c pending) stallsPipeline() bool { return !queue.Pipelines(c.q.base().req) }

// commitLatency tracks how long entries take from proposal to apply. As in TCP Vegas, the recent minimum is what the network and the disks
// need, and the rest is queueing.
type commitLatency struct {
	mean      time.Duration // a moving average
	least     time.Duration // the recent minimum; see latencyMemory
	sampledAt time.Duration // 0 before the first sample
}

// latencyMemory is the time in which the minimum rises most of the way to slower commits, as when only a distant follower is left.
const latencyMemory = 4 * time.Second

func (l *commitLatency) sample(took, now time.Duration) {
	if l.sampledAt == 0 || took < l.least {
		l.least = took
	}
	age := min(now-l.sampledAt, latencyMemory)
	l.least += time.Duration(float64(took-l.least) * float64(age) / float64(latencyMemory))

	l.mean += (took - l.mean) / 8
	l.sampledAt = now
}

func (l *commitLatency) isCongested() bool { return l.mean > l.least*3/2 }

// isInterimCommit reports whether a message only announces a new commit index, while its receiver has later entries whose commit will be
// announced too. Omitting it saves up to half of a busy pipeline's messages. Heartbeats carry the index in any case.
func (r *Replica) isInterimCommit(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp && len(m.GetEntries()) == 0 && r.applied.Index < m.GetCommit() && m.GetCommit() < m.GetIndex()
}
