package world

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"sqsd/node/access/users"
	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/daemon"
	"sqsd/node/peers"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Fault model of a node: a crash between any two events discards all its memory; frames already sent stay in flight. A restart
// opens the replicas on whatever the stores have kept. A paused node handles no events until the pause ends, but its clock advances
// and its disk completes pending writes. A suspended node also loses incoming frames. A replica's work takes the time of its reads
// and writes, and a slow node takes longer for each round.

// process is a machine and its node, across all boots.
type process struct {
	world *World
	// id numbers the machine in plans and traces. It is also the ID of a bootstrap member; any other node's ID is in its metadata.
	id         topology.NodeID
	hardware   hardwareClock
	settings   nodeSettings
	disk       *simdisk.Disk
	diskLimit  diskLimit
	metadata   daemon.Metadata   // the metadata of its data directory; zero if the directory is empty
	staged     *daemon.Metadata  // takes effect at the next start
	quarantine *quarantine       // the data from before a rejoin, if the data directory has it
	ids        []topology.NodeID // every node ID that it has had
	files      directoryFaults
	tasks      taskRuntime
	control    controlFaults

	moves         int      // the number of address changes
	toldAddresses []string // by machine: its address when this node was new; empty if unknown
	metAddresses  []string // by machine: its address when they last met

	boot        uint64 // number of the latest start
	alive       bool   // the process exists
	paused      bool
	staysFaulty bool          // it is outside the core, so its faults are not healed
	healed      bool          // its faults have ended, and no requests or responses are lost
	losesFrom   time.Duration // from then on a pause loses frames; 0 if it loses none
	backlog     []func()      // events deferred by the pause, in order
	cpuTime     time.Duration // the time that its replicas have worked
	slowBy      time.Duration // how much longer a round of work takes
	slowUntil   time.Duration // when slowBy ends
	silentSince time.Duration // when it went down or paused
	resumedAt   time.Duration
	instance    // the state of this boot

	loss      *dataLoss     // nil if its disk has lost nothing
	admitted  bool          // it has been admitted to the cluster
	startedAt time.Duration // the start of the latest boot
	openedAt  time.Duration
	crashedAt time.Duration  // when a boot last ended without saving its in-memory state
	closedAt  map[int]uint64 // by shard: the applied index, if the latest boot ended cleanly
	ledAt     time.Duration  // when it was last seen to lead a shard

	joined   bool            // it is in the cluster or about to be
	retired  bool            // it has left the cluster permanently
	restored []time.Duration // by shard: when it last installed a snapshot; 0 if it never has
}

// instance is the in-memory state of one boot.
type instance struct {
	daemon        *daemon.Daemon
	users         *users.Database
	flow          *flow.Controller
	api           wire.Backend
	idleConns     []*clientConn
	transport     *transport
	members       []*member                     // by shard, for the shards that the node knows
	controlMember *member                       // the control group's replica; nil until the node knows of it
	answerProbe   func(peers.Hello) peers.Hello // replies while the node waits to open, or is nil
	opening       bool                          // its peer port is open, but not served yet
	open          bool                          // the node serves its peers and clients
	stopping      bool                          // a graceful shutdown has begun
	drained       bool                          // its drain period is over, and nothing waits for memory
	closed        bool                          // it accepts no more clients
	wasReady      bool

	readCorrupt    bool  // it has read a corrupt range
	sawDeviceError bool  // it has seen a device error
	failure        error // the error with which it must stop
}

// nodeSettings are the flags in which nodes may differ.
type nodeSettings struct {
	format   codec.Format // the newest format that its binary supports
	mistakes mistakes
	files    editedFiles
}

// member is a replica and its simulated environment.
type member struct {
	replica      *replica.Replica
	clock        *nodeClock
	elections    io.Reader       // the stream of its election timeouts
	scheduled    bool            // a call to Advance is scheduled
	advance      func()          // the scheduled call, cached to save an allocation per event
	batching     engine.Random   // the stream of its delays
	busyUntil    time.Duration   // when its latest work completes
	status       replica.Status  // after its latest round of work
	requested    []*event.Change // the membership changes that it has neither accepted nor rejected
	sawDiskError bool            // an operation of its stores has returned an error
	hadLeader    bool            // at some time in this boot
}

// member returns the replica of a shard or of the control group, or nil if it is not open.
func (i *instance) member(shard int) *member {
	switch {
	case shard < len(i.members):
		return i.members[shard]
	case shard == controlGroup:
		return i.controlMember
	}
	return nil
}

// replicas yields the open replicas by group.
func (i *instance) replicas(yield func(int, *member) bool) {
	for shard, m := range i.members {
		if !yield(shard, m) {
			return
		}
	}
	if i.controlMember != nil {
		yield(controlGroup, i.controlMember)
	}
}

func (p *process) trace(k engine.Kind, payload uint64) { p.world.Trace.Hash(k, uint64(p.id), payload) }

func (p *process) jitter(purpose string) engine.Random { return p.world.Jitter(purpose, int(p.id)) }

func (p *process) printf(format string, args ...any) {
	p.world.Trace.Printf(uint64(p.id), format, args...)
}

// inCluster reports whether the node is a cluster member, even if it is down.
func (p *process) inCluster() bool { return p.joined && !p.retired }

// retire stops the node permanently.
func (p *process) retire(why string) {
	p.retired = true
	p.crash(why)
}

func (p *process) leads(shard int) bool {
	return p.open && p.member(shard) != nil && p.member(shard).status.Leading
}

func (p *process) acceptsClients() bool { return p.open && !p.closed }

// status returns a replica's status. It is zero if the node is down or does not know the shard.
func (p *process) status(shard int) replica.Status {
	if !p.open || p.member(shard) == nil {
		return replica.Status{}
	}
	return p.member(shard).replica.BasicStatus()
}

// start boots the node if it is in the cluster.
func (p *process) start() {
	if !p.inCluster() || p.alive {
		return
	}

	if p.boot == 0 {
		p.learnAddresses()
	} else {
		p.drawAddress()
	}

	p.disk.Restart()
	p.exec()
	p.printf("starts, boot %d", p.boot)
	p.world.record(Event{Kind: EventStart, Node: p.id, Number: p.boot})
	p.world.on.Started.Publish(event.Start{Machine: p.id, Format: p.settings.format})

	cfg := p.daemonConfig()
	cfg.ImportWindow = p.importWindow()
	p.daemon = daemon.New(cfg)
	p.opening = true
	p.tasks.Go(func() {
		if err := p.openDaemon(); err != nil {
			p.fail(fmt.Errorf("%w: %w", errStart, err))
		}
	})
}

// exec begins a boot.
func (p *process) exec() {
	w := p.world
	p.boot++
	p.alive = true
	p.paused = false
	p.losesFrom = 0
	p.backlog = nil
	p.startedAt = w.Now()
	p.tasks.started = p.hardware.read() - p.drawUptime()
	p.tasks.Reader = engine.NewByteStream(w.plan.environment(), fmt.Sprintf("node %d boot %d", p.id, p.boot))
	p.trace(engine.KindStart, p.boot)
}

// crash ends this boot.
func (p *process) crash(why string) {
	if !p.alive {
		return
	}

	w := p.world
	if !p.paused {
		p.silentSince = w.Now()
	}

	p.crashedAt = w.Now()
	p.closedAt = nil
	p.trace(engine.KindCrash, p.boot)
	p.printf("crashes: %s", why)
	w.record(Event{Kind: EventCrash, Node: p.id, Text: why})

	p.alive = false
	p.open = false
	p.paused = false
	p.backlog = nil
	p.tasks.kill()
	p.instance = instance{}
	p.disk.Crash()

	w.on.Crashed.Publish(p.id)
	w.clients.crashed(p)
	w.reportEnd(p)
}

// stop shuts the node down gracefully, as on SIGTERM, and calls exited if it gets that far.
func (p *process) stop(exited func()) {
	if !p.open || p.stopping {
		return
	}

	w := p.world
	p.stopping = true
	w.on.stopBegan.Publish(p)

	p.tasks.Go(func() {
		led := slices.ContainsFunc(p.members, func(m *member) bool { return m.status.Leading })
		drain := p.daemon.Leave()
		w.on.Leaving.Publish(p.id)
		if led && !slices.ContainsFunc(p.members, func(m *member) bool { return m.status.Leading }) {
			w.probe(probeStopTransferred)
		}

		_ = task.Sleep(context.Background(), &p.tasks, drain)
		p.flow.EndWaits()
		p.drained = true

		early := slices.Clone(w.clients.inFlight[p.id-1])
		end := w.Now() + w.plan.cluster.callTimeout
		isEarly := func(op *operation) bool { return slices.Contains(early, op) }
		for drain > 0 && w.Now() < end && slices.ContainsFunc(w.clients.inFlight[p.id-1], isEarly) { // as api.Endpoint.Shutdown does
			_ = task.Sleep(context.Background(), &p.tasks, 10*time.Millisecond)
		}

		p.closed = true
		for len(w.clients.inFlight[p.id-1]) > 0 {
			_ = task.Sleep(context.Background(), &p.tasks, 20*time.Millisecond)
		}

		p.after(0, func() {
			p.exit()
			exited()
		})
	})
}

// exit ends a graceful shutdown: the replicas and the state store are closed.
func (p *process) exit() {
	crashedAt, closedAt := p.crashedAt, map[int]uint64{}
	clean := p.disk.Failing == nil && !p.disk.IsCorrupt()
	if clean {
		for shard, m := range p.replicas {
			m.replica.Close()
			closedAt[shard] = m.replica.BasicStatus().Applied
		}
		p.disk.State.Flush()
	}

	p.crash("stopped")
	if clean {
		p.crashedAt, p.closedAt = crashedAt, closedAt
	}
}

// newProcess returns a node that has not started yet.
func newProcess(w *World, id topology.NodeID) *process {
	plan := &w.plan
	p := &process{
		world: w, id: id, settings: nodeSettings{format: codec.NewestFormat}, joined: int(id) <= plan.cluster.nodes,
		restored: make([]time.Duration, groupIDs),
	}
	if slices.Contains(plan.cluster.old, id) {
		p.settings.format = codec.ServedFormat
	}
	p.tasks.process = p

	clocks := w.stream("clock %d", id)
	disks := w.stream("disk %d", id)
	p.hardware = hardwareClock{now: w.Now}
	p.hardware.setDrift(int64(clocks.Between(-plan.clock.drift, plan.clock.drift)))
	p.hardware.setSkew(clocks.Duration(-plan.clock.skew, plan.clock.skew))
	p.disk = simdisk.New(w.disks, id, disks.Duration(plan.disk.latency/2, plan.disk.latency*2))
	return p
}

// close ends the tasks and closes real stores.
func (p *process) close() {
	p.open = false
	p.tasks.kill()
	p.disk.Close()
}
