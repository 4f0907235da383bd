package world

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/identity"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
)

// Fault model of data loss: part of a store becomes unreadable, once or permanently, or a node restarts with empty stores or with
// an older copy of them (fault_rollback.go). This affects a minority of the nodes. They must not serve wrong data: when they detect the
// loss or a peer reports it, they stop and rejoin under a new ID. In the corruption profile all nodes but one lose data, and the cluster
// may stop.
//
// A plan with data loss is rejected where guarantees could be violated without a bug: in a cluster of one or two nodes, which has
// no minority (in the corruption profile one of two may lose data); with spare nodes, because the current membership would decide
// which nodes may lose data; and with a core, which must stay available.
//
// Undetectable losses are never drawn: a loss before all nodes have met, the loss of all disks (which is a new cluster), and some
// rollbacks.
//
// Blind spots: no node loses data during an operator's membership change, while a shard cannot do without it, in runs with changing
// addresses, or in the profiles lite and recovery. No store loses a single record, and no disk is restored with another vote or without an
// acknowledged entry.

var dataLossWorkload = workload{
	stream: "log damage", draw: (*Plan).drawLogDamage, stopped: takeOutCorrupt,
	probes: rarities{
		probeRollbackEarlier: {Default: 300, Moves: 300, Corruption: 12}, probeRollbackWithin: {Default: 2000, Moves: 2000, Corruption: 60},
		probeMajorityLost: {Corruption: 5}, probeRejoined: common,
		lossProbes[identity.ErrDataLost]:   {Default: 200, Moves: 200, Corruption: 6},
		lossProbes[identity.ErrRolledBack]: {Default: 400, Moves: 400, Corruption: 15},
		lossProbes[disk.ErrCorrupt]:        {Default: 300, Moves: 300, Corruption: 10}, lossProbes[identity.ErrDeclaredLost]: {Recovery: 5},
	},
}

const (
	probeRollbackEarlier replica.Probe = "data loss: rollback to an earlier incarnation"
	probeRollbackWithin  replica.Probe = "data loss: rollback within an incarnation"
	probeMajorityLost    replica.Probe = "data loss: the cluster may stop"
	probeRejoined        replica.Probe = "data loss: node rejoined under a new ID"
)

// dataLoss describes the data that a node has lost.
type dataLoss struct {
	expected      error // the error with which the node must stop
	mustBeNoticed bool  // a peer that is up must notice it
	noticed       bool  // the node has stopped because of it
	abandoned     bool  // the cluster had already abandoned the data
	rejoined      bool  // the node has since rejoined with a new ID and an empty disk
}

var faultCorrupt = &faultKind{
	name: "corrupt", about: "a key range on the disk becomes unreadable",
	fields: []string{"state", "lasting", "first", "last", "for"}, betweenNodes: true, disconnects: true, rare: true,
	draw: func(f *faults, e *FaultEvent) { drawCorruption(f.random, e) },
	check: func(e *FaultEvent, p *Plan) error {
		if e.First < 0 || e.Last > 1000 || e.First >= e.Last {
			return fmt.Errorf("the range from %d to %d of 1000 is empty", e.First, e.Last)
		}
		return checkLoss(e, p)
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !f.lose(p, disk.ErrCorrupt) {
			return
		}

		v := p.disk.Log
		if e.State {
			v = p.disk.State
		}
		p.disk.RepairTime = e.Duration
		v.Corruption = simdisk.NewCorruption(v.Visible, e.First, e.Last)

		if v.Corruption == nil {
			return
		}
		v.Corruption.Lasting = e.Persistent
		if p.alive || e.Persistent {
			f.happens(e)
			f.world.probeBesideOld(probeLossInUpgrade)
		}
	},
}

func drawCorruption(r engine.Random, e *FaultEvent) {
	e.State, e.Persistent = r.Chance(50), r.Chance(50)
	e.First = r.Between(0, 999)
	e.Last = min(1000, e.First+oneOf(r, 1, 30, 1000))
}

var faultDiskLoss = &faultKind{
	name: "disk loss", about: "the disk is replaced with an empty one",
	fields: []string{"for"}, betweenNodes: true, disconnects: true, rare: true,
	check: checkLoss,
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !f.lose(p, identity.ErrDataLost) {
			return
		}

		f.happens(e)
		f.world.probeBesideOld(probeLossInUpgrade)
		p.crash("disk lost")
		p.restore(emptyDisk())
		p.loss.mustBeNoticed = slices.ContainsFunc(f.world.cluster(), func(q *process) bool { return q.loss == nil })
		f.restart(p, e.Duration)
	},
}

func emptyDisk() *diskCopy { return &diskCopy{log: memdisk.New(), state: memdisk.New()} }

// restore replaces the contents of a stopped node's stores.
func (p *process) restore(c *diskCopy) {
	p.metadata = c.metadata
	p.staged = nil
	p.quarantine = nil
	p.files = directoryFaults{}
	p.disk.Log.Restore(c.log)
	p.disk.State.Restore(c.state)
	p.world.on.DiskReplaced.Publish(p.id)
}

func minority(nodes int) int { return (nodes - 1) / 2 }

// maxLosses is how many nodes may lose data.
func (p Profile) maxLosses(nodes int) int {
	if p == Corruption {
		return nodes - 1
	}
	return minority(nodes)
}

// checkLoss rejects data loss in a plan in which guarantees could be violated without a bug.
func checkLoss(_ *FaultEvent, p *Plan) error {
	switch {
	case p.Profile.maxLosses(p.cluster.nodes) == 0:
		return fmt.Errorf("a cluster of %d has too few nodes to detect data loss", p.cluster.nodes)
	case p.cluster.spares > 0:
		return fmt.Errorf("data loss is not allowed in a plan with spares: which nodes may lose data would depend on the membership")
	case p.cluster.moving > 0:
		return fmt.Errorf("data loss is not allowed in a plan in which nodes change address: a node could forget its peers")
	case len(p.core) > 0:
		return fmt.Errorf("data loss is not allowed in a plan with a core, which must stay available")
	}
	return nil
}

func (f *faults) nodesWithLoss() int {
	return lists.Count(f.world.processes, func(p *process) bool {
		return p.loss != nil && !p.loss.abandoned && p.loss.expected != identity.ErrDeclaredLost && p.inCluster()
	})
}

// hasLostMajority reports whether so many nodes have lost data that the cluster may stop. A minority that has rejoined does not become a
// majority when the cluster shrinks.
func (f *faults) hasLostMajority() bool {
	lost := f.nodesWithLoss()
	isPending := func(p *process) bool { return p.loss != nil && !p.loss.rejoined }
	return lost > 0 && lost > minority(len(f.world.cluster())) && // runs after every event; the first test is cheaper
		(f.majorityLostAt != 0 || slices.ContainsFunc(f.world.cluster(), isPending))
}

// shouldEndEarly reports whether to end the chaos phase because a majority has lost data. The checks learn little from many calls without a
// response.
func (f *faults) shouldEndEarly() bool {
	return f.hasLostMajority() && f.world.Now() > f.majorityLostAt+3*time.Second
}

// allAdmitted reports whether every bootstrap member has met all others.
func (w *World) allAdmitted() bool {
	return !slices.ContainsFunc(w.cluster(), func(p *process) bool { return !p.admitted && !w.plan.joins(p.id) })
}

// lose records that a node loses data. It returns false if the fault model does not allow that now.
func (f *faults) lose(p *process, ends error) bool {
	most := f.world.plan.Profile.maxLosses(len(f.world.cluster()))
	if p.loss != nil || f.nodesWithLoss() >= most || !f.world.allAdmitted() {
		return false
	}

	p.loss = &dataLoss{expected: ends}
	if f.hasLostMajority() && f.majorityLostAt == 0 {
		f.majorityLostAt = f.world.Now()
	}
	return true
}

// hasLostData reports whether the node has lost data, so that it may violate guarantees until its peers reject it.
func (p *process) hasLostData() bool {
	return p.loss != nil && !p.loss.rejoined && p.loss.expected != disk.ErrCorrupt
}

// isExpectedLoss reports whether err is the error that the node's data loss should cause.
func (p *process) isExpectedLoss(err error) bool {
	return p.loss != nil && !p.loss.rejoined && errors.Is(err, p.loss.expected) && (p.hasLostData() || p.readCorrupt)
}

// takeOut reports corruption to a node that has not read that part of its disk yet, as a compaction does.
func (p *process) takeOut() {
	p.readCorrupt = true
	p.fail(fmt.Errorf("%w: found by a compaction", disk.ErrCorrupt))
	p.stopAfterFailure()
}

// noteLoss is called when a node stops because its data is unusable.
func (p *process) noteLoss() {
	if p.loss != nil && !p.loss.noticed {
		p.loss.noticed = true
		p.world.probe(lossProbes[p.loss.expected])
	}
	if f := p.world.faults; f.rolledBack == p {
		f.rolledBack = nil
	}
}

// isRejoining reports whether a node has stopped because of its data loss, and does not have a new ID yet.
func (p *process) isRejoining() bool { return p.loss != nil && p.loss.noticed && !p.loss.rejoined }

// checkRestarts checks that a node which has detected its data loss does not open that data again.
func checkRestarts(w *World) {
	w.on.Opened.Subscribe(func(machine topology.NodeID) {
		if p := w.machine(machine); p.isRejoining() && p.hasLostData() {
			engine.Violate(model.NoSilentCorruption, "", "node %d restarted although it had detected data loss: %v", p.id, p.loss.expected)
		}
	})
}

// noteAdmitted is called when a node may have met all bootstrap members.
func (p *process) noteAdmitted() {
	w := p.world
	if !p.open || !p.daemon.Peers.Admitted() {
		return
	}

	if p.hasLostData() && p.loss.expected == identity.ErrDataLost && p.loss.mustBeNoticed {
		engine.Violate(model.NoSilentCorruption, "", "node %d joined the cluster without detecting its data loss: %v", p.id, p.loss.expected)
	}
	p.admitted = true
	if w.faults.formedAt == 0 && w.allAdmitted() {
		w.faults.formedAt = w.Now()
	}
}

// wiped notes that the machine has an empty disk, and continues under a new ID.
func (p *process) wiped() {
	if p.loss != nil {
		p.loss.rejoined = true
	}
	clear(p.restored)
	p.world.on.Wiped.Publish(p.id)
}

// awaitLossesNoticed waits until all nodes have stopped whose data loss their peers must notice.
func (f *faults) awaitLossesNoticed() {
	w := f.world
	serving := func(p *process) bool { return p.loss != nil && p.loss.mustBeNoticed && !p.loss.noticed }
	limit := max(w.Now(), f.stallsEnd) + recoveryTime // a node whose disk hangs cannot finish its start
	if !w.Until(limit, func() bool { return !slices.ContainsFunc(w.processes, serving) }) {
		p := lists.Find(w.processes, serving)
		engine.Violate(model.NoSilentCorruption, "", "node %d kept running without detecting its data loss: %v", p.id, p.loss.expected)
	}
}

// Fault model of log damage (G15): a node crashes, and a file of its segment log is truncated, emptied, deleted, has a bit flipped or is
// replaced by an older version. Other nodes may be down or partitioned. Unless the damage is harmless, the node must rejoin.
//
// The fault is skipped while a shard cannot do without the node, as with two voters or during the repair of another node.

var faultLogDamage = &faultKind{
	name: "log damage", about: "the node crashes, and a file of its log is damaged",
	fields: []string{"file", "for"}, ownDraw: true, betweenNodes: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.damage = simdisk.Damage(f.random.IntN(int(simdisk.Damages))) },
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		p := f.victim(e)
		if !p.inCluster() || !w.operator.isIdle() || !w.operator.isRedundant() || !f.lose(p, disk.ErrCorrupt) {
			return
		}

		f.happens(e)
		p.crashFor(e.Duration, "log damaged")
		p.disk.DamageLog(e.damage)
		if p.disk.LogError() == nil {
			p.loss = nil
			return
		}

		p.noteLoss()
		old := p.metadata.Node
		isMember := func(group int) bool { return w.seen.Members.Of[group].IsMember(old) }
		w.operator.await(func() bool { return p.loss.rejoined && !slices.ContainsFunc(w.groups(), isMember) }, w.operator.job(p.id))
	},
}

// drawLogDamage adds the fault to a quarter of the runs that have random faults. A node that rejoins changes the quorum and replaces its
// former self only at the same address, so these runs have no core and no moves.
func (p *Plan) drawLogDamage(r engine.Random) {
	others := p.faults.totalWeight()
	if p.faultFree || others == 0 || p.cluster.nodes < 3 { // it has no random faults, or cannot spare a node
		return
	}
	if p.Profile == Lite || p.Profile == Recovery || !r.Chance(25) {
		return
	}

	p.faults.weights[faultLogDamage.number()] = 1 + others/4
	p.core = nil
	p.cluster.moving = 0
}

// lossProbes names the probe for each error with which a node detects data loss.
var lossProbes = map[error]replica.Probe{
	identity.ErrDataLost:     "data loss: lost or foreign data detected",
	identity.ErrRolledBack:   "data loss: rollback detected",
	identity.ErrDeclaredLost: "data loss: node fenced by a recovery",
	disk.ErrCorrupt:          "data loss: corrupt data on disk",
}

// takeOutCorrupt stops the nodes that were down when the faults ended, and have not read their corrupt data since.
func takeOutCorrupt(w *World) {
	for _, p := range w.cluster() {
		if p.disk.IsCorrupt() && p.open {
			p.takeOut()
		}
	}
}
