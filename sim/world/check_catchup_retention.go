package world

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// Every replica must keep the log that a member has missed while that is smaller than the shard's messages, and not much longer.
//
// A replica that was partitioned may believe that a member has missed more than it has. So the checks read its hints of the members'
// positions, and checkHints requires those to be recent. No hint excuses the truncation of a log that is small by the hint too.

const probeMemberCutOff replica.Probe = "retention: a member has missed too much"

const (
	// The manual does not say how sizes are measured. An entry counts entryOverhead bytes beyond its data, and a message between
	// leastOverhead and mostOverhead.
	entryOverhead, leastOverhead, mostOverhead = 32, 48, 128
	// releaseTime is how long a replica may keep entries that no member needs.
	releaseTime = 3 * time.Second
)

// retainedLog is the record of a replica's log.
type retainedLog struct {
	state   *replica.Replica
	start   uint64                     // the last entry that it has truncated
	hints   map[topology.NodeID]uint64 // of the other members, about a tick ago; 0 if it had none
	wasSole bool                       // it has been the only voter, which truncates by other rules

	surplusSince time.Duration // since when it has kept too much; 0 if it has not
	markedAt     time.Duration
	marks        []uint64 // by machine: what its replica had applied at markedAt
}

func newRetainedLog(state *replica.Replica) retainedLog {
	r := retainedLog{state: state, hints: map[topology.NodeID]uint64{}}
	r.start = r.readStart()
	return r
}

// These fields are read too often to look them up by name. The disk shows a truncation only with the next write, when the sizes differ.
var (
	logStartField = fieldIndex(reflect.TypeFor[replica.Replica](), "log", "meta", "Index")
	peersField    = fieldIndex(reflect.TypeFor[replica.Replica](), "peers")
	hintField     = fieldIndex(reflect.TypeFor[replica.Replica]().FieldByIndex(peersField).Type.Elem(), "has")
)

func fieldIndex(t reflect.Type, path ...string) (index []int) {
	for _, name := range path {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		f, found := t.FieldByName(name)
		if !found {
			panic(t.String() + " has no field " + name)
		}
		t = f.Type
		index = append(index, f.Index...)
	}
	return index
}

func (r *retainedLog) readStart() uint64 {
	return reflect.ValueOf(r.state).Elem().FieldByIndex(logStartField).Uint()
}

func (r *retainedLog) readHint(id topology.NodeID) uint64 {
	if peer := reflect.ValueOf(r.state).Elem().FieldByIndex(peersField).MapIndex(reflect.ValueOf(id)); peer.IsValid() {
		return peer.Elem().FieldByIndex(hintField).Uint()
	}
	return 0
}

func (r *replicaCopy) readHints() {
	clear(r.hints)
	for id := range r.otherMembers {
		r.hints[id] = r.readHint(id)
	}
}

func (r *replicaCopy) otherMembers(yield func(topology.NodeID) bool) {
	for _, ids := range [][]topology.NodeID{r.status.Members.Voters, r.status.Members.Learners} {
		for _, id := range ids {
			if id != r.id.Node() && !yield(id) {
				return
			}
		}
	}
}

// checkTruncation judges the truncation in a replica's latest round of work, if there was one.
func (r *replicaCopy) checkTruncation() {
	w := r.world
	s := r.status
	start := r.readStart()
	r.wasSole = r.wasSole || len(s.Members.Voters) == 1

	if start > r.start && !w.hooks.firedWithin(0, hook.TruncateLog, s.Shard) {
		if keep := w.plan.cluster.keep; start+keep > s.Applied && !r.wasSole && w.hooks.enabled[hook.TruncateLog] == nil && !w.plan.hasLoad() {
			w.findings.Unavailable("", "node %d has kept only %d applied entries of %v, want %d", r.at.id, s.Applied-start,
				model.Shard(r.group), keep)
		}
		for id := range r.otherMembers {
			if has := r.reached[id]; max(r.start, r.leaderStart) <= has && has < start {
				r.checkCutOff(id)
			}
		}
	}

	if start != r.start {
		r.start = start
		r.surplusSince = 0
		r.readHints()
	}

	if s.Leader == r.id.Node() {
		r.leaderStart = max(r.leaderStart, start)
	}
}

// checkCutOff checks the reason for which a replica has just truncated the next entry that a member needs.
func (r *replicaCopy) checkCutOff(id topology.NodeID) {
	w := r.world
	applied := r.status.Applied
	earlier, wasMember := r.hints[id]
	has := min(r.reached[id], cmp.Or(earlier, r.start), cmp.Or(r.readHint(id), r.start))
	if !wasMember || has < r.start || !r.hadFreeSpace(w.Now()) {
		return
	}

	size := backlogOf(r.state).size(leastOverhead)
	for i := r.applied + 1; i <= applied && int(i) < len(r.entries); i++ {
		size = min(size, r.entries[i].before.size(leastOverhead))
	}

	w.probe(probeMemberCutOff)
	if applied-has <= w.plan.cluster.retain && r.bytes(has, applied) < size {
		w.findings.Unavailable("", "node %d has truncated the log of %v that member %d needs: %d entries of %d bytes, for %d bytes of messages",
			r.at.id, model.Shard(r.group), id, applied-has, r.bytes(has, applied), size)
	}
}

func (b backlog) size(overhead uint64) uint64 { return b.bytes + overhead*b.messages }

// checkRelease checks that a log is bounded at all times: beyond what members need, it has the kept entries and two checkpoint intervals.
func (r *replicaCopy) checkRelease() {
	w := r.world
	c := &w.plan.cluster
	if r.wasSole || r.bytes(r.start+c.keep, r.applied) <= 2*uint64(c.checkpoint) || r.isStartNeeded() {
		r.surplusSince = 0
		return
	}

	r.surplusSince = cmp.Or(r.surplusSince, w.Now())
	if since := w.Now() - releaseTime - w.plan.promptness(); r.surplusSince < since && w.wasSteady(r.at, r.at, since) {
		w.findings.Unavailable("", "node %d keeps %d entries of %v, of %d bytes, although no member is entitled to them", r.at.id,
			r.applied-r.start, model.Shard(r.group), r.bytes(r.start, r.applied))
	}
}

// isStartNeeded reports whether a member may be entitled to the first entry of the log.
func (r *replicaCopy) isStartNeeded() bool {
	isWorthwhile := r.applied-r.start <= r.world.plan.cluster.retain && r.at.disk.Space() == replica.SpaceOK &&
		r.bytes(r.start, r.applied) <= backlogOf(r.state).size(mostOverhead)

	for id := range r.otherMembers {
		f := r.followers[r.status.Members.ID(id)]
		followsSnapshot := r.term == r.status.Term && f != nil && f.snapshot != nil
		if cmp.Or(r.hints[id], r.start) == r.start && (isWorthwhile || followsSnapshot) {
			return true
		}
	}
	return false
}

// checkHints checks that a voter learns the positions of the others within the failover time, and that a leader reports no catch-up for a
// voter that has lacked nothing for as long.
func (r *replicaCopy) checkHints() {
	w := r.world
	l := r.leader()
	since := r.markedAt
	marks := r.marks
	if w.Now() < since+w.plan.failover() {
		return
	}

	r.markedAt = w.Now()
	r.marks = make([]uint64, len(r.copies))
	isInTouch := func(m *replicaCopy) bool {
		return l.status.Members.Has(m.id) && l.status.Members.IsVoter(m.id.Node()) && l.couldReplicate(m, since-settling) &&
			!w.causes.lostBetween(l.at, m.at, r.group, since-settling) && w.causes.votersSince(r.status.Shard) < since
	}

	for i, m := range r.copies {
		if m == nil || m == r || l == nil || !r.status.Members.Has(m.id) {
			continue
		}

		r.marks[i] = m.applied
		if marks == nil {
			continue
		}

		if hint := r.hints[m.id.Node()]; hint < marks[i] && isInTouch(r) && isInTouch(m) {
			w.findings.Unavailable("", "node %d retains the log of %v as if node %d were at entry %d, but that had entry %d at %v", r.at.id,
				model.Shard(r.group), m.at.id, hint, marks[i], model.TrueTime(since))
		}
		isReported := func(lag replica.Lag) bool { return lag.Node == m.id.Node() && lag.CatchUp != nil }
		if r == l && marks[i] == l.last && slices.ContainsFunc(l.state.Status().Lags, isReported) && isInTouch(m) {
			w.findings.Unavailable("", "node %d reports that node %d is catching up with %v, which it has done", l.at.id, m.at.id,
				model.Shard(r.group))
		}
	}
}
