package node

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/hook"
	"sqsd/node/queue"
)

// A leader may propose an entry while earlier ones are in flight, so that a command does not wait for their round trip. However, every
// entry costs each replica a write and a round of messages. When the nodes rather than the network are the bottleneck, batching commands
// into one entry is faster.

// The pipeline has room for one entry per entrySpacing of the shortest commit, within these bounds. On a long link, a few entries would
// leave together, and later commands would wait a whole round trip. The entries beyond the minimum are therefore spaced evenly.
// For example, if a commit takes 40 ms, 10 entries may be in flight: the first three at once, and the others at least 4 ms apart.
const (
	minPipelineDepth = 3
	maxPipelineDepth = 32
	entrySpacing     = 4 * time.Millisecond
)

func (p *proposer) depth() int {
	return min(max(int(p.latency.least/entrySpacing), minPipelineDepth), maxPipelineDepth)
}

// pacedUntil returns the earliest time for the next entry, or 0 if time does not matter.
func (p *proposer) pacedUntil() time.Duration {
	n := len(p.inFlight)
	depth := p.depth()
	if n < minPipelineDepth || n >= depth {
		return 0
	}
	return p.inFlight[n-1].proposed + p.latency.least/time.Duration(depth)
}

// pipelineHasRoom reports whether a new entry may follow those in flight.
func (s *service) pipelineHasRoom() bool {
	p := &s.proposer
	switch n := len(p.inFlight); {
	case n == 0:
		return true
	case n >= p.depth(), s.elapsed() < p.pacedUntil():
		return false
	case s.applied.Format < codec.FormatPipelining, !p.inFlight[n-1].mayBeFollowed():
		return false
	case len(s.unsynced.writes) > 0: // the disk would delay the entry just as long, and more commands may arrive (group commit)
		return s.env.Hooks.Fires(hook.FillPipeline)
	default: // under congestion, commands that already arrive in batches are better off in fewer entries
		return len(p.inFlight[n-1].commands) == 1 || !p.latency.isCongested() || s.env.Hooks.Fires(hook.FillPipeline)
	}
}

// mayBeFollowed reports whether the leader may propose another entry before this one is applied. An entry without commands changes the
// shard's format or namespace, or is going to be skipped.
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
