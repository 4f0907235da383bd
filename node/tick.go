package node

import (
	"time"

	"sqsd/node/disk"
	"sqsd/wire"
)

// lazyTick is how long the replicated time may lag when something is due that nobody waits for.
const lazyTick = time.Second

// runClock does everything that is due.
func (r *Replica) runClock() {
	r.service.expirePolls()
	c := &r.clock
	now := r.elapsed()
	if now >= r.tickAt() {
		// After a pause of the process there is one tick for all that were missed. Otherwise raft would take the pause for a
		// silent leader.
		// All replicas of a node tick together, so that an idle node wakes up once and peers get their frames in one piece.
		c.nextTick = now - now%r.cfg.Tick + r.cfg.Tick
		c.ticks++
		r.checkWallClock()
		if c.wrong = !c.mayLead(r); !c.wrong {
			c.lastRight, c.lastRightAt = c.wall, c.wallAt
		}
		r.onTick()
	}
	r.continueSnapshot()
	r.service.continueSplit()
	r.tickIfDue()
}

// tickAt is when the next tick is. Replicas with nothing to do leave out the same ones.
func (r *Replica) tickAt() time.Duration {
	at, pause := r.clock.nextTick, napTicks*r.cfg.Tick
	if r.mayNap() {
		at += (pause - at%pause) % pause
	}
	return at
}

func (r *Replica) onTick() {
	if r.Save(); r.failed != nil {
		return
	}
	if r.mayNap() { // it needs no room for writes
		r.state.ReleaseBuffer()
		r.appending = disk.Batch{}
	}
	r.keepClocksFresh()
	r.tellHang()
	r.followLeader()
	switch {
	case r.lead.leading && r.mustNotLead():
		// Raft gets no ticks and is asked for no confirmations, so this leader sends no heartbeats. If the transfer fails, the others
		// elect a new leader.
		r.probe(ProbeLeaderSteppedDown)
		r.transferLeadership()
	case r.lead.leading && r.leaderSleeps():
	case r.lead.leading || r.clock.mayCampaign(r) && !r.leaving.requested && !r.stepsAside() && !r.isOutside() && !r.checksums.diverged:
		r.raft.Tick()
		r.campaignInTurn()
	default:
		r.forgetSilentLeader()
	}
	r.continueLeaving()
	r.upgradeFormat()
	r.checkNamespace()
	r.compareChecksum()
	r.service.expireCalls()
	r.service.seekLeader()
	r.service.retryParked()
	r.resendChunk()
	r.dropUseless()
	r.failViewsIfRemoved()
	r.promoteLearners()
	r.service.startTransfers()
	r.service.retryDiverted()
	r.service.sendHeldResponses()
	r.transferToPreferred()
}

// mustNotLead says that another node should lead, because of this one's clock, disk or state.
func (r *Replica) mustNotLead() bool { return r.clock.wrong || r.diskHangs() || r.checksums.diverged }

// tickIfDue advances the replicated time when something is due that somebody may wait for, or that has been due for lazyTick.
func (r *Replica) tickIfDue() {
	if due, ok := r.nextDue(); ok && due <= r.now() {
		r.service.enqueueTick()
	}
}

// nextDue is when the leader must propose a tick, if no command advances the replicated time before.
func (r *Replica) nextDue() (wire.Time, bool) {
	if !r.lead.ready {
		return 0, false
	}
	due, ok := r.machine.NextDue()
	if len(r.service.polls.ends) == 0 {
		due += wire.Time(lazyTick / time.Millisecond)
	}
	if urgent, is := r.machine.NextUrgent(); is && (!ok || urgent < due) {
		return urgent, true
	}
	return due, ok
}

// nextWake is when the replica must be woken next.
func (r *Replica) nextWake() time.Duration {
	wake := r.tickAt()
	if ends := r.service.polls.ends; len(ends) > 0 {
		wake = min(wake, ends[0].end)
	}
	if o := r.snapshots.outgoing; o != nil && o.frame == nil {
		wake = min(wake, o.due)
	}
	if next := r.service.splits.next; next > r.elapsed() {
		wake = min(wake, next)
	}
	if due, ok := r.nextDue(); ok && !r.service.proposer.ticking {
		wake = min(wake, r.elapsed()+time.Duration(max(0, due-r.now()))*time.Millisecond)
	}
	return wake
}
