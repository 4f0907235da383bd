package world

import (
	"slices"
	"time"

	"sqsd/node/control/membership"
	"sqsd/node/replica"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// The fault record lists the faults that the simulator knows of: which machine or link, and when. The availability oracle (availability.go)
// searches it for the cause of every failed or late request. The product's own actions are not causes; availability_bounds.go limits which
// consequences of faults count.

// cause is a fault of a machine, or of the link between two.
type cause struct {
	what     causeType
	at, peer *process   // peer is nil unless it is a link
	shard    int        // the shard of a lagging replica or a slow transfer
	hold     hook.Point // the hook of a holdCause
	graceful bool       // a downtime follows a complete shutdown
	from, to time.Duration
}

type causeType uint8

const (
	downtime causeType = iota
	shutdownCause
	pauseCause
	lostDataCause
	missingKeyCause   // the node lacks the encryption key
	tiedSettingsCause // a new cluster waits for a majority of the settings
	peerWaitCause     // a restarted sole voter waits for its peers
	partitionCause    // from at to peer
	reversePartitionCause
	clogCause
	connectionCause // a lost handshake, a refused connection, unknown addresses or a frame from an ended process
	stutterCause
	slowCPUCause
	slowDiskCause
	slowLinkCause
	skewCause
	lowDiskCause
	fullDiskCause
	lagCause
	recoveryCause
	importWaitCause
	slowTransferCause // messages or a split's chunk are delayed
	controlCause      // slow tasks, broken streams or a failed call
	holdCause
)

func (c *cause) kind() causeKind {
	switch c.what {
	case stutterCause, slowCPUCause, slowDiskCause, slowLinkCause, skewCause:
		return slow
	case lowDiskCause, fullDiskCause:
		return lowSpace
	case lagCause:
		return lagging
	case recoveryCause, importWaitCause, slowTransferCause:
		return ofShard
	case controlCause, holdCause:
		return controlPlane
	}
	return absent
}

// causeKind is the effect of a cause.
type causeKind uint8

const (
	absent       causeKind = iota // the machine or link does nothing: the others fail over
	slow                          // it works, but slowly or with a skewed clock: see fault_stalls.go for when it must transfer leadership
	lowSpace                      // the machine does not count toward the quorum for sends
	lagging                       // the replica does not count toward the quorum until it has caught up after a fault
	ofShard                       // it concerns one shard on all machines
	controlPlane                  // it concerns admin commands, and no request
)

func (c *cause) overlaps(from, to time.Duration) bool { return c.from <= to && from <= c.to }

func (c *cause) involves(p *process) bool { return p != nil && (c.at == p || c.peer == p) }

// changedIn reports whether a fault that began before the end of an interval began or ended within it.
func (c *cause) changedIn(from, to time.Duration) bool {
	return from <= c.from || (from <= c.to && c.to <= to)
}

// lostFrame is a frame that a link without a fault has lost or delayed.
type lostFrame struct {
	from, to  topology.NodeID // machines
	at, until time.Duration
	request   bool // see replica.IsRequestFrame
}

// voters is a shard's voter set from a point in time on.
type voters struct {
	from time.Duration
	ids  []topology.NodeID
}

// leadership is a period in which a machine led a shard.
type leadership struct {
	at       *process
	from, to time.Duration
	expected bool // see mayTakeOver
}

// shardRecord is the history of one shard.
type shardRecord struct {
	lost       []lostFrame
	voters     []voters
	leaders    []leadership
	splitVotes []time.Duration
	candidate  topology.NodeID // the sole candidate of the latest campaign; 0 if there are several
	term       uint64          // the term of the latest campaign
	committed  uint64          // the last entry that was committed at the previous sample
	lastNoise  time.Duration
	offers     []offer
}

// causes is the fault record.
type causes struct {
	world       *World
	all         []*cause // in start order
	lasting     []*cause
	seen        []cause // scratch space for update
	shards      []shardRecord
	latest      []time.Duration        // by machine: the end of its latest fault so far
	served      map[route][]*operation // the writes, in the order of their responses
	disturbedAt time.Duration          // see follows

}

func newCauses(w *World) *causes {
	c := &causes{world: w, shards: make([]shardRecord, groupIDs), latest: make([]time.Duration, w.plan.cluster.nodes+w.plan.cluster.spares)}
	c.served = map[route][]*operation{}

	w.on.ended.Subscribe(c.noteServed)
	w.on.injected.Subscribe(func(e FaultEvent) {
		if e.Kind != faultBackup && e.Kind != faultImport {
			c.disturbedAt = max(c.disturbedAt, w.Now())
		}
		c.update()
	})
	w.on.Opened.Subscribe(func(topology.NodeID) { c.update() })
	w.on.Crashed.Subscribe(func(machine topology.NodeID) {
		c.update()
		for _, shard := range w.plan.groups() {
			c.noteLeader(w.machine(machine), shard, false)
		}
	})

	w.on.LeaderChanged.Subscribe(func(e event.Progress) { c.noteLeader(w.machine(e.Machine), int(e.Shard), e.Status.Leading) })
	w.on.Balancing.Subscribe(func(e event.Transfer) { // writes wait from here on, although a lagging follower gets no MsgTimeoutNow
		c.shards[e.Shard].offers = append(c.shards[e.Shard].offers, offer{w.byNode(e.To), w.Now()})
	})
	w.on.MembersChanged.Subscribe(func(e event.Members) {
		if !slices.Equal(e.Before.Voters, e.After.Voters) {
			c.noteVoters(e.Shard, e.After.Voters)
		}
	})

	w.on.RaftSent.Subscribe(c.noteCampaign)
	w.on.RaftSent.Subscribe(c.noteOffer)
	return c
}

// sampleEvery is how often the record looks for faults that have ended, clocks that have drifted apart, and replicas that lag.
const sampleEvery = 100 * time.Millisecond

func (c *causes) start() {
	if !c.world.operator.isIdle() {
		c.disturbedAt = max(c.disturbedAt, c.world.Now())
	}
	c.update()

	for _, shard := range c.world.plan.groups() {
		c.shards[shard].committed = uint64(max(1, len(c.world.seen.Log.Terms[shard])) - 1)
	}
	c.world.After(sampleEvery, c.start)
}

// update compares the state of all machines and links with the lasting faults of the record.
func (c *causes) update() {
	w := c.world
	c.seen = c.seen[:0]
	w.settings.firstVote.update(w)
	for i, p := range w.processes {
		if !p.joined {
			continue
		}
		c.seeMachine(p)
		for _, q := range w.processes[:i] {
			if q.joined && !p.retired && !q.retired {
				c.seeLink(q, p)
			}
		}
	}

	same := func(a *cause, b cause) bool {
		return a.what == b.what && a.at == b.at && a.peer == b.peer && a.shard == b.shard
	}
	c.lasting = slices.DeleteFunc(c.lasting, func(old *cause) bool {
		i := slices.IndexFunc(c.seen, func(now cause) bool { return same(old, now) })
		if i >= 0 {
			c.seen = slices.Delete(c.seen, i, i+1)
		} else {
			old.to = w.Now()
		}
		old.graceful = old.what == downtime && old.at.closedAt != nil
		c.touch(old)
		return i < 0
	})

	for _, now := range c.seen {
		now.from, now.to = w.Now(), engine.Forever
		c.lasting = append(c.lasting, c.add(now))
	}
}

func (c *causes) add(new cause) *cause {
	c.all = append(c.all, &new)
	c.touch(&new)
	return &new
}

func (c *causes) touch(fault *cause) {
	if now := c.world.Now(); c.disturbedAt < now && c.isInjected(fault) {
		c.disturbedAt = now
	}
	for _, p := range []*process{fault.at, fault.peer} {
		if p != nil && fault.kind() != lagging && fault.kind() != controlPlane {
			c.latest[p.id-1] = c.world.Now()
		}
	}
}

func (c *causes) seeMachine(p *process) {
	w := c.world
	see := func(is bool, what causeType) {
		if is {
			c.seen = append(c.seen, cause{what: what, at: p})
		}
	}

	see(p.control.until() > w.Now(), controlCause)
	if !p.open || c.awaitsAdmission(p) {
		see(true, downtime)
		return
	}

	see(p.hasMistake(noKeys), missingKeyCause)
	see(w.settings.firstVote.mayBeTied(w), tiedSettingsCause)
	see(p.paused, pauseCause)
	see(stutterOf(p).to > w.Now(), stutterCause)
	see(p.hasLostData(), lostDataCause)
	see(p.awaitsPeers(), peerWaitCause)
	see(p.stopping && !w.plan.faultFree, shutdownCause)
	see(p.slowUntil > w.Now(), slowCPUCause)
	see(p.disk.IsSlow(), slowDiskCause)
	see(p.disk.Space() == replica.SpaceLow, lowDiskCause)
	see(p.disk.Space() == replica.SpaceFull, fullDiskCause)

	for shard, m := range p.replicas {
		if m.status.Last < c.shards[shard].committed && w.seen.Members.Of[shard].IsVoter(p.metadata.Node) && c.mayLag(p, shard) {
			c.seen = append(c.seen, cause{what: lagCause, at: p, shard: shard})
		}
	}
}

func (c *causes) seeLink(p, q *process) {
	w := c.world
	see := func(is bool, what causeType) {
		if is {
			c.seen = append(c.seen, cause{what: what, at: p, peer: q})
		}
	}

	there, back := w.network.link(p.id, q.id), w.network.link(q.id, p.id)
	see(there.Blocked, partitionCause)
	see(back.Blocked, reversePartitionCause)
	see(max(there.CloggedUntil, back.CloggedUntil) > w.Now(), clogCause)
	see(max(there.SlowUntil, back.SlowUntil) > w.Now(), slowLinkCause)
	see(c.clocksAreApart(p, q), skewCause)
	see(p.hasLostTrackOf(q), connectionCause)
}

// clocksAreApart allows for the error with which a node measures a peer's clock: half a round trip.
func (c *causes) clocksAreApart(p, q *process) bool {
	return abs(time.Duration(p.hardware.wall()-q.hardware.wall())*time.Millisecond) > agreement-c.world.plan.clock.maxSkew
}

// note records an instantaneous fault of a link, or of a machine if q is nil.
func (c *causes) note(p, q *process, what causeType) {
	c.add(cause{what: what, at: p, peer: q, from: c.world.Now(), to: c.world.Now()})
}

// noteFrame records that a link without a fault has lost a frame, or delays it.
func (c *causes) noteFrame(from, to topology.NodeID, shard topology.ShardID, frame []byte, until time.Duration) {
	if c.world.plan.faultFree {
		return
	}

	c.disturbedAt = max(c.disturbedAt, until)
	lost := lostFrame{from, to, c.world.Now(), until, shard != membership.FrameShard && replica.IsRequestFrame(frame)}

	// One replica measures a peer's clock for all, so the loss of a ping concerns them all. So does that of the node registry.
	concernsAll := shard == membership.FrameShard || (!lost.request && replica.RaftPayload(frame) == nil)
	for _, i := range c.world.plan.groups() {
		if s := &c.shards[i]; i == int(shard) || concernsAll {
			s.lost = append(s.lost, lost)
			s.lastNoise = until
		}
	}
}

// lateFrame is the delay from which a frame may outlive its sender's failover.
const lateFrame = 500 * time.Millisecond

// noteLateFrame records a raft message from a process that has ended. A late duplicate of a heartbeat postpones the election.
func (c *causes) noteLateFrame(from *process, boot uint64, to *process, frame []byte) {
	if (!from.alive || from.boot != boot) && replica.RaftPayload(frame) != nil && !c.world.plan.faultFree {
		c.note(from, to, connectionCause)
	}
}

func (c *causes) noteVoters(shard topology.ShardID, ids []topology.NodeID) {
	c.shards[shard].voters = append(c.shards[shard].voters, voters{c.world.Now(), ids})
}

// votersSince returns when a shard's voters last changed.
func (c *causes) votersSince(shard topology.ShardID) time.Duration {
	all := c.shards[shard].voters
	return all[len(all)-1].from
}

// noteLeader records that a machine has begun or ceased to lead.
func (c *causes) noteLeader(p *process, shard int, leads bool) {
	s := &c.shards[shard]
	for i := range s.leaders {
		if l := &s.leaders[i]; l.at == p && l.to == engine.Forever {
			l.to = c.world.Now()
		}
	}

	if leads {
		s.leaders = append(s.leaders, leadership{p, c.world.Now(), engine.Forever, c.mayTakeOver(p, shard)})
	}
}

// hadNoSpace reports whether a machine was ever low on disk space.
func (c *causes) hadNoSpace(p *process) bool {
	return slices.ContainsFunc(c.all, func(fault *cause) bool { return fault.at == p && fault.kind() == lowSpace })
}
