package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
)

// Fault model of a node: a crash between any two events discards all its memory; frames already sent stay in flight. A restart
// opens the replicas on whatever the stores have kept. A paused node handles no events until the pause ends, but its clock advances
// and its disk completes pending writes. A suspended node also loses incoming frames. A replica's work takes the time of its reads
// and writes, and a slow node takes longer for each round.

// process is a node, through all its boots.
type process struct {
	world    *World
	id       node.NodeID
	hardware hardwareClock
	format   node.Format // the newest that its binary knows
	device   device
	log      *volume
	state    *volume

	identity *identity.Identity
	sessions []session // by peer

	moves         int      // to another address
	toldAddresses []string // by peer: its address when this node was new; empty if unknown
	metAddresses  []string // by peer: its address when they last met

	boot        uint64 // number of the latest start
	alive       bool
	paused      bool
	staysFaulty bool          // it is outside of the core and stays as it is
	healed      bool          // it has no faults any more, and no client loses requests or answers
	losesFrom   time.Duration // from then on a pause loses frames; 0 if it loses none
	backlog     []func()      // events of the pause, in order
	slowBy      time.Duration // how much longer a round of work takes
	slowUntil   time.Duration // until then
	silentSince time.Duration // since when it is down or paused, if it is
	members     []member      // by shard; empty while down

	loss       *dataLoss     // nil if its disk has lost nothing
	stoppedFor error         // why it stays down for good
	admitted   bool          // it has been admitted to the cluster
	users      uint64        // version of the document of users that this boot knows
	startedAt  time.Duration // when the latest boot was
	stopping   bool          // this boot is about to stop
	ledAt      time.Duration // when it was last seen to lead a shard

	joined   bool   // it is in the cluster or about to be
	retired  bool   // it is out of the cluster for good
	restored []bool // by shard: it has had a snapshot

	readCorrupt    bool  // this boot has read a corrupt range
	sawDeviceError bool  // this boot has seen an error of its device
	failure        error // this boot has called Host.Fail
}

// member is a replica with what it was given.
type member struct {
	replica       *node.Replica
	clock         *nodeClock
	scheduled     bool              // a call of Advance is on its way
	busyUntil     time.Duration     // its latest work takes until then
	leading       bool              // as far as was seen
	pendingChange node.MemberChange // that it has neither accepted nor refused
	sawDiskError  bool              // an operation of its stores has returned an error
}

// noteDiskError notes that a replica has got an error from a store.
func (p *process) noteDiskError(shard int) {
	if shard != ofNode {
		p.members[shard].sawDiskError = true
	}
}

func (p *process) trace(k kind, payload uint64) { p.world.trace.hash(k, uint64(p.id), payload) }

func (p *process) printf(format string, args ...any) {
	p.world.trace.printf(uint64(p.id), format, args...)
}

// inCluster says that the node takes part, even if it is down.
func (p *process) inCluster() bool { return p.joined && !p.retired }

// retire stops the node for good.
func (p *process) retire(why string) {
	p.retired = true
	p.crash(why)
}

// start boots the node if it is in the cluster and has not stopped for good.
func (p *process) start() {
	if !p.inCluster() || p.stoppedFor != nil {
		return
	}
	w := p.world
	if p.boot++; p.boot == 1 {
		p.learnAddresses()
	}
	p.drawAddress()
	p.startedAt, p.readCorrupt, p.stopping = w.now, false, false
	for _, v := range []*volume{p.log, p.state} {
		if !v.corruption.isLasting() {
			v.corruption = nil
		}
	}
	p.alive, p.paused, p.losesFrom, p.backlog = true, false, 0, nil
	p.sawDeviceError, p.failure, p.users = false, nil, 0
	p.device.restart(w.now)
	p.trace(kindStart, p.boot)
	p.printf("starts, boot %d", p.boot)
	w.record(Event{Kind: EventStart, Node: p.id, Number: p.boot})
	if p.format == node.NewestFormat {
		w.formats.knew[p.id-1] = true
	}
	p.members = make([]member, w.plan.cluster.shards)
	if err := p.openIdentity(); err != nil {
		p.failToStart(fmt.Errorf("identity: %w", err))
		return
	}
	random, clocks := newByteStream(w.plan.environment(), fmt.Sprintf("node %d boot %d", p.id, p.boot)), node.ClockTable{}
	for g := range p.members {
		m := &p.members[g]
		m.clock = &nodeClock{hardware: &p.hardware, boot: p.hardware.read(), process: p, shard: g}
		observer := &replicaObserver{world: w, process: p}
		env := node.Env{
			Clock:   m.clock,
			Network: sender{p},
			Disk: disk.Disk{
				Log:   &store{volume: p.log, process: p, boot: p.boot, shard: g},
				State: observer.meter(&store{volume: p.state, process: p, boot: p.boot, shard: g}),
			},
			Random: random,
			Host:   host{p, p.boot}, Clocks: clocks,
			Observer: observer,
		}
		config := w.plan.config(p.id, node.ShardID(g), p.identity.Incarnation().Number)
		config.Format, config.OnUsers, config.Authorize, config.Throttle = p.format, p.learnUsers, p.checkKey, snapshotDelay
		if w.operator.rebalancer != nil {
			config.KnownNodes = p.knownNodes
		}
		var replica *node.Replica
		var err error
		p.work(m, func() { replica, err = node.Open(config, env) })
		if errors.Is(err, node.ErrNewerFormat) {
			w.probe("upgrade: old binary fails to start")
			w.formats.tooOld(p, g, err)
			return
		}
		if err != nil {
			p.failToStart(fmt.Errorf("shard %d: %w", g, err))
			return
		}
		w.formats.started(p, g)
		m.replica = replica
		replica.SetSpace(p.device.space(w.now))
		w.network.checkHardState(p.id, replica.Status())
		// A crash may come just after a snapshot was written, before Restored is called. A new shard begins at entry 1.
		p.restored[g] = p.restored[g] || replica.Status().Applied > 1
		p.advanceSoon(g)
	}
}

// snapshotDelay makes snapshots wait between their chunks, for less time than a tick.
func snapshotDelay(bytes int) time.Duration {
	return time.Duration(min(bytes, 10_000)) * time.Microsecond
}

// failToStart ends a boot that cannot open its stores. That is right if the data is damaged or the disk has failed.
func (p *process) failToStart(err error) {
	if p.isDeviceError(err) {
		p.crash(err.Error())
		p.world.faults.restart(p, p.device.repairTime)
		return
	}
	if !p.isExpectedLoss(err) {
		p.world.violate(model.Durable, "", "node %d failed to start from an intact disk: %v", p.id, err)
	}
	p.stopForLoss(err)
}

// crash ends this boot.
func (p *process) crash(why string) {
	if !p.alive {
		return
	}
	if !p.paused {
		p.silentSince = p.world.now
	}
	p.trace(kindCrash, p.boot)
	p.printf("crashes: %s", why)
	p.world.record(Event{Kind: EventCrash, Node: p.id, Text: why})
	p.alive, p.paused, p.backlog, p.members = false, false, nil, nil
	p.log.crash()
	p.state.crash()
	p.world.clients.crashed(p)
	p.world.reportEnd(p)
}

// newProcess makes a node that has not started yet.
func newProcess(w *World, id node.NodeID, onPebble bool) *process {
	plan := &w.plan
	p := &process{
		world: w, id: id, format: node.NewestFormat, joined: int(id) <= plan.cluster.nodes,
		restored: make([]bool, plan.cluster.shards),
	}
	if slices.Contains(plan.cluster.old, id) {
		p.format = oldest
	}
	clocks, disks := w.random.clocks, w.random.disk
	if !p.joined {
		clocks, disks = w.random.spares, w.random.spares
	}
	p.hardware = hardwareClock{now: &w.now}
	p.hardware.setDrift(int64(clocks.between(-plan.clock.drift, plan.clock.drift)))
	p.hardware.setSkew(clocks.duration(-plan.clock.skew, plan.clock.skew))
	p.device.latency = disks.duration(plan.disk.latency/2, plan.disk.latency*2)
	for _, v := range []struct {
		at   **volume
		what string
		role pebbledisk.Role
	}{{&p.log, "log", pebbledisk.Log}, {&p.state, "state", pebbledisk.State}} {
		name := fmt.Sprintf("%s of node %d", v.what, id)
		var m mirror
		if onPebble {
			m = newPebbleMirror(w, name, v.role)
		}
		*v.at = newVolume(w, name, &p.device, plan.disk.late, m)
	}
	return p
}

// close closes real stores.
func (p *process) close() {
	for _, v := range []*volume{p.log, p.state} {
		if v.mirror != nil {
			v.mirror.close()
		}
	}
}
