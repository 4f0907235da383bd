package world

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/model"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// leaderInvariants checks that a node that is drained, low on disk space or shutting down leads only if no other node can.
type leaderInvariants struct {
	world              *World
	drained, undrained *invariant[*process]
	requests           map[drainRequest]*requestRecord
	groups             [groupIDs]struct {
		electedAt, changedAt time.Duration // the latest change of the leader, and request to change the members
		transfers            int           // the number of transfers that the leader has attempted
	}
}

// drainRequest is the request to drain or to undrain a machine.
type drainRequest struct {
	machine *process
	drain   bool
}

type requestRecord struct {
	running int
	endedAt time.Duration
}

func checkLeaderInvariants(w *World, lowOnSpace, stopping *invariant[*process]) {
	l := &leaderInvariants{
		world: w, requests: map[drainRequest]*requestRecord{},
		drained:   newBootInvariant(w, model.Live, "it was drained"),
		undrained: newBootInvariant(w, model.Live, "it was started or undrained"),
	}

	l.followCommands()
	l.followGroups()
	l.drained.probeNewGroups(probeGroupInDrain)

	enforce(l.drained, &w.on.Advanced, func(p *process, _ time.Duration, e event.Progress) string {
		if e.Machine == p.id && !e.Status.Drained {
			return fmt.Sprintf("node %d does not avoid the leadership of %v", p.id, model.Shard(e.Shard))
		}
		return ""
	})
	enforce(l.undrained, &w.on.Advanced, func(p *process, _ time.Duration, e event.Progress) string {
		if e.Status.Drained && e.Machine == p.id {
			return fmt.Sprintf("node %d avoids the leadership of %v", p.id, model.Shard(e.Shard))
		}
		return ""
	})

	enforce(stopping, &w.on.RaftSent, func(p *process, since time.Duration, m event.RaftMessage) string {
		campaigns := m.Kind == raftpb.MsgPreVote || (m.Kind == raftpb.MsgVote && m.Transfer)
		if campaigns && m.Machine == p.id && w.Now() > since+w.plan.cluster.tick && w.wasFaultless([]*process{p}, since) {
			return fmt.Sprintf("node %d campaigns in %v", p.id, model.Shard(m.Shard))
		}
		return ""
	})

	for _, pr := range []*invariant[*process]{l.drained, lowOnSpace, stopping} {
		enforce(pr, &w.on.Advanced, l.unlessYielded)
		enforce(pr, &w.on.RaftSent, l.unlessSpared)
	}
}

func (l *leaderInvariants) followCommands() {
	w := l.world
	invariants := map[bool]*invariant[*process]{true: l.drained, false: l.undrained}
	begin := func(p *process, drain bool, since time.Duration) {
		if opposite := l.requests[drainRequest{p, !drain}]; opposite == nil || (opposite.running == 0 && opposite.endedAt < since) {
			invariants[drain].begin(p)
		}
	}

	w.on.Opened.Subscribe(func(machine topology.NodeID) { begin(w.machine(machine), false, w.machine(machine).startedAt) })
	w.on.memberCommand.Subscribe(func(c memberCommand) {
		if c.name == "remove" || c.name == "empty" {
			return
		}

		p := c.machine
		q := drainRequest{c.machine, c.name == "drain"}
		if l.requests[q] == nil {
			l.requests[q] = &requestRecord{}
		}
		r := l.requests[q]

		if !c.ended {
			r.running++
			invariants[!q.drain].end(p)
			return
		}

		r.running--
		r.endedAt = w.Now()
		if c.name == "end drain" && l.mayArrive(drainRequest{p, true}) { // the simulator's own reset does not fence requests
			return
		}
		if c.err == nil && p.open && !p.paused && p.startedAt < c.since {
			begin(p, q.drain, c.since)
		}
	})
}

// mayArrive reports whether a copy of an earlier request could still arrive.
func (l *leaderInvariants) mayArrive(q drainRequest) bool {
	w := l.world
	r := l.requests[q]
	if r == nil {
		return false
	}

	last := r.endedAt + w.plan.promptness()
	if !w.plan.faultFree {
		last += lateRequest
	}
	return w.Now() <= last || w.plan.link.Bandwidth > 0 || !w.wasFaultless([]*process{q.machine}, r.endedAt)
}

func (l *leaderInvariants) followGroups() {
	w := l.world
	w.on.LeaderChanged.Subscribe(func(e event.Progress) {
		if g := &l.groups[e.Shard]; e.Status.Leading {
			g.electedAt = w.Now()
			g.transfers = 0
		}
	})
	w.on.ChangeRequested.Subscribe(func(e event.Change) { l.groups[e.Shard].changedAt = w.Now() })
	w.on.Balancing.Subscribe(func(e event.Transfer) {
		l.groups[e.Shard].transfers++
		l.checkTargetRuns(w.machine(e.Machine), w.byNode(e.To), e.Shard)
	})
}

// checkTargetRuns checks that a fit leader starts no transfer to a voter that is silent, because the group would stall. It
// applies once no frame from the chaos phase can still arrive.
func (l *leaderInvariants) checkTargetRuns(leader, to *process, group topology.ShardID) {
	w := l.world
	from := w.Now() - w.noticeTime()
	if !w.faults.stopped || from < w.faults.healedAt+lateRequest || to == nil || to.isRunning() || to.silentSince > from {
		return
	}

	switch {
	case !leader.healed || leader.staysFaulty: // the leader has faults of its own
	case !l.wasWilling(leader, from) || leader.daemon.Fitness.IsSlow(leader.metadata.Node): // it is unfit to lead
	case w.causes.votersSince(group) >= from: // the voters have just changed
	case w.plan.link.Bandwidth != 0 || leader.resumedAt >= from: // a slow link or a pause may have delayed the target's frames
	default:
		w.findings.Tolerable(model.Live, "",
			"node %d stalls %v for a transfer to node %d, which has been silent since %v", leader.id, model.Shard(group),
			to.id, model.TrueTime(to.silentSince))
	}
}

// wasWilling reports whether a machine has had no reason to avoid leadership since an instant.
func (l *leaderInvariants) wasWilling(p *process, since time.Duration) bool {
	divergence := l.world.faults.divergence
	return l.undrained.since(p) < since && !p.stopping && (divergence == nil || divergence.over) && p.hadSpace(since)
}

// unlessYielded checks that a machine transfers leadership to a willing voter within the failover time, plus its backoff after failed
// transfers.
func (l *leaderInvariants) unlessYielded(p *process, since time.Duration, e event.Progress) string {
	if e.Machine != p.id || !e.Status.Leading {
		return ""
	}

	w := l.world
	g := &l.groups[e.Shard]
	from := w.Now() - w.plan.failover()
	if c := &w.plan.cluster; g.transfers > 0 {
		from -= 3 * time.Duration(c.electionTicks) * c.tick << min(g.transfers, 3)
	}

	if from < max(since, g.electedAt, g.changedAt) || len(e.Status.Members.Voters) == 1 || !w.wasConnected(e.Shard, from) {
		return ""
	}

	voters := w.having(int(e.Shard))
	if i := slices.IndexFunc(voters, func(q *process) bool { return l.wasWilling(q, from) }); i >= 0 {
		return fmt.Sprintf("node %d has not handed %v over to node %d for %v", p.id, model.Shard(e.Shard), voters[i].id, w.Now()-from)
	}
	return ""
}

// unlessSpared checks that no willing leader transfers leadership to a machine once it must know that the machine is unfit.
func (l *leaderInvariants) unlessSpared(p *process, since time.Duration, m event.RaftMessage) string {
	if m.Kind != raftpb.MsgTimeoutNow || m.To.Node() != p.metadata.Node {
		return ""
	}
	w := l.world
	if from := w.Now() - w.plan.failover(); from > max(since, l.groups[m.Shard].changedAt) && w.wasConnected(m.Shard, from) &&
		l.wasWilling(w.machine(m.Machine), from) {
		return fmt.Sprintf("node %d is offered the leadership of %v by node %d", p.id, model.Shard(m.Shard), m.Machine)
	}
	return ""
}
