package replica

import (
	"time"

	"sqsd/node/disk"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
	"sqsd/wire"
)

// lazyTick is how long a due timer may be deferred while no long poll is waiting.
const lazyTick = time.Second

// runClock runs all time-driven work that is due.
func (r *Replica) runClock() {
	r.service.expirePolls()

	if now := r.elapsed(); now >= r.tickAt() {
		r.clock.tick(now, r.cfg.Tick)
		r.checkWallClock()
		r.tickClusterTime()
		r.onTick()
	}

	r.continueSnapshots()
	r.continueReplays()
	r.service.continueSplit()
	r.tickIfDue()
}

// tickAt returns the time of the next tick. Idle replicas all skip the same ticks, so they stay aligned.
func (r *Replica) tickAt() time.Duration {
	at := r.clock.nextTick
	pause := idleTickInterval * r.cfg.Tick
	if r.canSkipTicks() {
		at += (pause - at%pause) % pause
	}
	return at
}

// onTick does the periodic work of one tick. Most steps only poll for something that no event announces, such as a timeout. A comment
// says where a step depends on an earlier one. Seeds replay the exact order of all steps, so any reordering changes their traces.
func (r *Replica) onTick() {
	// Save first: only an empty write buffer may be freed.
	r.Save()
	if r.failed != nil {
		return
	}
	if r.canSkipTicks() { // an idle replica frees its write buffers
		r.state.ReleaseBuffer()
		r.appending = disk.Batch{}
		r.service.encodeBuf = nil
	}

	// Clocks, and the expiry that depends on them.
	r.keepClocksFresh()
	r.pingOtherNodes()
	r.updateDeferral()
	r.logExpired(false)

	// The disk's health.
	r.probeSlowDisk()
	r.reportDiskStall()

	// Raft. A quiesced follower resets its election timer in tickFollower, before raft's tick could make it campaign.
	r.tickFollower()
	if r.lead.leading {
		r.lead.asLeader.tick(r.applied.Index, r.raft.BasicStatus().GetCommit(), r.log.Last())
		r.trackMembers()
		r.service.measureRoundTrip()
	}
	own := r.conditions()
	r.tickRaft(own)
	r.resumeSoleVoter()
	r.continueShutdown()

	// What the replicas must agree on: the format, the settings, the namespace and the state.
	r.upgradeFormat()
	r.tickSettings()
	r.checkNamespace()
	r.compareChecksum()

	r.service.tickCalls()
	r.tickStorage()
	r.service.evictKept()

	// Membership.
	r.failViewsIfRemoved()
	r.promoteLearners()

	// Work across shards, and the requests that wait for it.
	r.service.reroute()
	r.service.startTransfers()
	r.service.retryDiverted()
	r.service.sendHeldResponses()

	// This comes last, because raft drops proposals during a leadership transfer, such as an upgrade or a promotion from above.
	r.reviewLeadership(own)
}

// tickRaft advances raft's heartbeat and election timers, unless this replica must send no heartbeats or must not campaign. own holds the
// reasons against its leadership.
func (r *Replica) tickRaft(own leadership.Conditions) {
	switch {
	case r.lead.leading && own.Any(leadership.StepsDown):
		// Without raft ticks or ReadIndex rounds this leader sends no heartbeats, so the followers elect a new one even if the leadership
		// transfer fails.
		r.probe(ProbeLeaderSteppedDown)
	case r.lead.leading && r.maybeQuiesce():
	// An idle shard needs no heartbeats.
	case r.lead.leading || !own.Any(leadership.NoCampaign):
		to := topology.MemberID(r.raft.BasicStatus().LeadTransferee)
		r.raft.Tick()
		if to != 0 && r.raft.BasicStatus().LeadTransferee == 0 { // raft does not log this
			r.tracef(nil, StepInfo, "raft aborts the leadership transfer to node %d after an election timeout", to.Node())
		}
		r.campaignInTurn()
	case r.lead.leader != 0 && r.lead.silence(r.elapsed()) > r.silenceLimit():
		// Without raft ticks the silent leader's lease would never expire, and this follower would never grant a vote.
		r.probe(ProbeSilentLeaderForgotten)
		_ = r.raft.ForgetLeader()
	}
}

// tickCalls ends the waits that have lasted too long, and retries the calls that have no leader.
func (s *service) tickCalls() {
	// The leader's own limits come before the deadlines: their rejections tell a client that its request had no effect.
	s.tickCredits()
	s.endWindowWaits()
	s.shedSends()

	// An expired call only marks its operation as canceled, so the removal of such operations follows.
	s.expireCalls()
	s.dropCanceledConfirmations()

	// Only the calls that are still open need a leader.
	s.seekLeader()
	s.retryParked()
}

// tickStorage frees the disk space that snapshots and the log no longer need, and accounts for the rest in the node's Budget.
func (r *Replica) tickStorage() {
	// As a sender. The log that an abandoned snapshot has retained can be released right away.
	r.tickSnapshots()
	r.releaseLog()

	// As a receiver. An obsolete snapshot is dropped first, so that it reserves nothing.
	r.dropObsoleteSnapshot()
	r.reserveSnapshotSpace()
	if r.cfg.OnBlocksSnapshot != nil && r.blocksSnapshot() {
		r.cfg.OnBlocksSnapshot()
	}
}

// tickIfDue enqueues a tick command once the time from nextDue is reached.
func (r *Replica) tickIfDue() {
	if due, ok := r.nextDue(); ok && due <= r.now() {
		r.service.enqueueTick()
	}
}

// nextDue returns when the leader must propose a tick command, unless another entry advances queue time first.
func (r *Replica) nextDue() (wire.Time, bool) {
	if !r.lead.ready {
		return 0, false
	}

	due, ok := r.machine.NextDue()
	if r.service.polls.Len() == 0 {
		due += wire.Time(lazyTick / time.Millisecond)
	}
	if urgent, is := r.machine.NextUrgent(); is && (!ok || urgent < due) {
		return urgent, true
	}
	return due, ok
}

// nextWake returns when the replica next needs an Advance, if no event arrives before then.
func (r *Replica) nextWake() time.Duration {
	wake := r.tickAt()
	if p := r.service.polls.NextToEnd(); p != nil {
		wake = min(wake, p.End)
	}

	// Throttled snapshots and replays.
	for _, o := range r.snapshots.outgoing {
		if due, ok := o.Due(); ok {
			wake = min(wake, due)
		}
	}
	for _, c := range r.catchUps { // order: only the minimum matters
		if ack, due := c.throttle.Held(); ack != nil {
			wake = min(wake, due)
		}
	}

	// The leader's next entry: a paced one, a step of a split, or a tick command.
	if p := &r.service.proposer; len(p.waiting) > 0 {
		now := r.elapsed()
		if at, ok := r.service.pacer.NextPaced(p.describeInFlight(), now); ok && at > now {
			wake = min(wake, at)
		}
	}
	if next := r.service.splits.next; next > r.elapsed() {
		wake = min(wake, next)
	}
	if due, ok := r.nextDue(); ok && !r.service.proposer.ticking {
		wake = min(wake, r.elapsed()+time.Duration(max(0, due-r.now()))*time.Millisecond)
	}
	return wake
}
