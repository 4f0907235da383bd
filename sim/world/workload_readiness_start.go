package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
)

// After every start, a node lets a rollout continue only once it has what it had missed, and soon after that ("Returning nodes" in
// docs/reference/cluster-rules.md). Most catch-ups end between two readiness checks, so the signal to systemd is read after every round of
// work.
//
// Blind spots: most catch-ups end too soon to show that a node is ready too early, and a rollout throttles only one shard, if the node is
// far behind in it. Only a rollout requires a node to wait for a replica that does not vote yet, unless the node is new and votes nowhere.
// The check is off after a disaster, and in runs with changing addresses.

const (
	// readyTime is how long a node may stay unready with nothing to wait for: two surveys that wait for a silent peer, and their pauses.
	readyTime = 5 * time.Second
	// stallTime is how long "systemctl start" waits at least for a node that cannot catch up.
	stallTime = 5 * time.Second
	// spaceTime is how long a node waits for disk space.
	spaceTime = 2 * time.Minute
)

// startRecord follows a node's catch-up after its start.
type startRecord struct {
	missed    [groupIDs]uint64 // what the groups had committed at the start
	signalled bool             // "systemctl start" has returned
	terms     [groupIDs]uint64
	termAt    time.Duration // when one of those last changed
	behindAt  time.Duration // when a member last lacked an entry that was not just committed
}

func newStartRecord(w *World) startRecord { return startRecord{missed: w.seen.Members.Applied} }

// followStart is called with the status of a replica after each round of work.
func (r *readyRecord) followStart(s *replica.Status) {
	w := r.world
	if r.terms[s.Shard] != s.Term {
		r.terms[s.Shard] = s.Term
		r.termAt = w.Now()
	}
	if (s.Applied < w.causes.shards[s.Shard].committed || s.Diverged) && w.seen.Members.Of[s.Shard].IsMember(r.metadata.Node) {
		r.behindAt = w.Now()
	}

	if !r.signalled && r.open && r.daemon.Starting() == nil {
		r.signalled = true
		r.checkSignal(max(r.openedAt, w.Now()-stallTime-checkEvery))
	}
}

// checkSignal checks that a node has caught up in each group that it could tell to be working since an instant.
func (r *readyRecord) checkSignal(since time.Duration) {
	w := r.world
	id := r.metadata.Node
	wasFull := func(c *cause) bool {
		return c.at == r.process && c.what == fullDiskCause && c.overlaps(r.startedAt, r.openedAt+checkEvery)
	}
	switch {
	case w.plan.cluster.moving > 0 || w.disaster.strikes > 0: // it may not find its peers, or entries may have been rolled back
		return
	case slices.ContainsFunc(w.causes.all, wasFull): // a node that starts with a full disk does not hold a rollout
		return
	case w.Now() > r.startedAt+spaceTime/2 && !r.hadSpace(r.startedAt): // it may have stopped waiting for space
		return
	}

	for _, g := range w.groups() {
		m := w.seen.Members.Of[g]
		has := max(r.status(g).Last, r.status(g).Applied)
		if !m.IsVoter(id) || has >= r.missed[g] || w.causes.votersSince(topology.ShardID(g)) >= r.startedAt {
			continue
		}

		peers := slices.DeleteFunc(w.having(g), func(q *process) bool { return q == r.process || !w.wasSteady(r.process, q, since) })
		isServing := func(q *process) bool { return q.wasReady && r.all[q.id-1].firstReady < since }
		hasMissed := func(q *process) bool { return q.status(g).Applied >= r.missed[g] }
		mayHaveStalled := r.firstReady == 0 && w.Now() > r.openedAt+stallTime-checkEvery && r.steadyLeader(g, since) == nil
		if len(peers)+1 >= check.Quorum(len(m.Voters)) && slices.ContainsFunc(peers, isServing) && slices.ContainsFunc(peers, hasMissed) &&
			!mayHaveStalled {
			w.findings.Unavailable("", "node %d lets a rollout continue at entry %d of %v, which had committed entry %d before its start", r.id,
				has, model.Shard(g), r.missed[g])
		}
	}
}

// steadyLeader returns the machine that has led a group since an instant, if the node has reached it all the time, or nil.
func (r *readyRecord) steadyLeader(group int, since time.Duration) *process {
	if all := r.world.causes.shards[group].leaders; len(all) > 0 {
		if l := all[len(all)-1]; l.from < since && l.to > r.world.Now() && r.reaches(l.at, since) {
			return l.at
		}
	}
	return nil
}

// hasNothingToAwait reports whether, for readyTime, the node has been up to date in an unchanged cluster, and each group has had a leader
// in its reach or no quorum. One of the node's own shards must have had a leader, or any shard if it has none.
func (r *readyRecord) hasNothingToAwait() bool {
	w := r.world
	id := r.metadata.Node
	since := r.began - readyTime - w.plan.promptness()
	if !r.hasRunSince(since) || max(r.behindAt, w.verdicts.history.changedAt) > since || r.mayBeRemoved() {
		return false
	}

	serves := false
	for _, g := range w.groups() {
		m := w.seen.Members.Of[g]
		isShort := len(w.having(g)) < max(len(m.Voters), w.plan.votersOf(g, len(w.cluster())))
		switch {
		case isShort, len(m.Learners) > 0:
			return false
		case r.steadyLeader(g, since) != nil:
			serves = serves || (g != controlGroup && (m.IsVoter(id) || (!r.hasReplica() && r.minorityAt < since)))
		case !r.hasSeenQuorumDown(g, since-stallTime):
			return false
		}
	}
	return serves
}

// hasSeenQuorumDown reports whether too many voters of a group have been down since an instant, and all other nodes in reach.
func (r *readyRecord) hasSeenQuorumDown(group int, since time.Duration) bool {
	isDown := func(q *process) bool { return !q.alive && q.silentSince < since }
	isUncertain := func(q *process) bool { return !isDown(q) && !r.reaches(q, since) }
	voters := r.world.having(group)
	quorum := check.Quorum(len(voters))
	return len(slices.DeleteFunc(voters, isDown)) < quorum && !slices.ContainsFunc(r.world.cluster(), isUncertain)
}
