package world

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/access/users"
	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/host/fanout"
	"sqsd/node/host/retry"
	"sqsd/node/identity"
	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/sim/internal/engine"
)

// This file gives package daemon what cmd/sqsd gives it in production: settings, a data directory, a disk and event loops.

// errStart wraps the error of a node that could not open.
var errStart = errors.New("cannot start")

func (p *process) daemonConfig() daemon.Config {
	w := p.world
	c := &w.plan.cluster
	own := p.ownSettings()
	cfg := daemon.Config{
		Account: own.Account, Region: own.Region, Zone: w.plan.Zone(p.id), ReplicationFactor: p.ownReplicas(),
		ReplaceAfter: own.ReplaceAfter, MoveRate: moveRate, DiskSpace: p.diskSpace,
		Runtime: &p.tasks, Ask: p.ask, Probe: p.sendProbe, AnswerProbes: p.answerProbes, Logger: slog.New(logHandler{p}), Fail: p.fail,
		CPUTime: func() time.Duration { return p.cpuTime },
	}
	if w.follow != nil {
		cfg.Tracer = &nodeTracer{p, map[string]string{}}
	}

	if c.nodes+c.spares == 1 {
		return cfg // a single-node server
	}

	cfg.Address = p.address()
	cfg.Search = p.search()
	cfg.Join = slices.DeleteFunc(slices.Clone(p.toldAddresses), func(a string) bool { return a == "" })
	if w.plan.joins(p.id) {
		return cfg
	}

	cfg.Node = p.id
	cfg.Shards = c.first()
	cfg.Peers = cluster.Peers{}
	for _, id := range w.plan.nodes() {
		cfg.Peers[id] = p.toldAddresses[id-1]
	}
	return cfg
}

// moveRate makes snapshots wait between their chunks, for less time than a tick.
const moveRate = 4 << 20

// openDaemon runs the daemon's startup sequence.
func (p *process) openDaemon() error {
	w := p.world
	d := p.daemon
	ctx := context.Background()
	dir := directory{p}
	if err := errors.Join(dir.CommitMetadata(), d.Claim(ctx, dir)); err != nil {
		return err
	}
	if err := p.disk.LogError(); err != nil {
		p.readCorrupt = true
		return err
	}

	if err := d.OpenPeers(nodeDisk{p}); err != nil {
		return err
	}

	p.transport = newTransport(p)
	p.users = users.New(&p.tasks, func(u queue.Users) { w.keys.checkDocument(p, u) })
	cfg := w.plan.config(p.id)
	control := flow.Config{Budget: w.plan.cluster.budget, CallTimeout: cfg.CallTimeout, Runtime: &p.tasks, Logger: slog.New(logHandler{p})}
	if w.follow != nil {
		control.Tracer = &nodeTracer{process: p}
	}
	p.flow = flow.New(control)

	cfg.Format = p.settings.format
	cfg.Authorize = p.authorize
	cfg.Flow = p.flow
	p.configure(d, &cfg)
	if err := d.Open(cfg, stuckLoops{&loops{p, clocks.Table{}}}, p.transport, p.users); err != nil {
		return err
	}

	p.open = true
	p.opening = false
	d.Members.Hooks = w.hooks.of(p.replica(0))
	p.api = retry.New(&fanout.Backend{Next: backend{p}, Elapsed: p.tasks.Elapsed, Hooks: w.hooks.of(p.replica(0))})
	p.openedAt = w.Now()
	p.noteAdmitted()
	p.reportSpace()

	d.Members.ForgetRemoved()
	p.transport.start()
	d.Run(ctx)
	w.on.Opened.Publish(p.id)
	return nil
}

// fail records that the node must stop, which it does at the end of the current event.
func (p *process) fail(err error) {
	p.printf("fails: %v", err)
	p.failure = cmp.Or(p.failure, err)
}

// stopAfterFailure stops a node that has failed. Without a fault of its disk that is a bug.
func (p *process) stopAfterFailure() {
	w := p.world
	err := p.failure
	if errors.Is(err, identity.ErrDeclaredLost) {
		w.disaster.condemn(p)
	}
	switch {
	case p.isExpectedLoss(err), errors.Is(err, daemon.ErrNoSpaceForSnapshot):
		p.rejoin(err)
	case errors.Is(err, codec.ErrNewerFormat):
		p.upgradeAfter(err)
	case p.sawDeviceError && (errors.Is(err, disk.ErrIO) || errors.Is(err, disk.ErrNoSpace)),
		p.hasVanished() && errors.Is(err, daemon.ErrFilesLost):
		p.crashFor(p.disk.RepairTime, err.Error())
	case p.isRejectedJoin(err):
		w.faults.correctSettings(p)
	case errors.Is(err, errStart):
		engine.Violate(model.Durable, "", "node %d failed to start from an intact disk: %v", p.id, err)
	default:
		engine.Violate(model.NoSilentCorruption, "", "node %d stopped although its disk had not failed: %v", p.id, err)
	}
}

// rejoin ends the replicas and connections of a node with unusable data. The process stays to obtain a new ID, and then restarts.
func (p *process) rejoin(reason error) {
	const killedInScenarioPercent = 40
	const killedPercent = 20
	w := p.world
	d := p.daemon
	if !daemon.IsUnusableData(reason) || !d.HasPeers() {
		engine.Violate(model.Live, "", "node %d does not try to rejoin after: %v", p.id, reason)
	}

	p.noteLoss()
	p.crash(reason.Error())

	// The node may be killed first, and must then notice again after its next start. It has recorded every reason but corruption.
	rereads := w.plan.scenarios && !errors.Is(reason, disk.ErrCorrupt) && !errors.Is(reason, errStart) &&
		engine.NewNumberedRandom(w.plan.environment(), "rejoins", int(p.boot)).Chance(killedInScenarioPercent)
	if (p.jitter("failures").Chance(killedPercent) && !w.faults.stopped) || rereads {
		w.faults.restart(p, 10*time.Millisecond)
		return
	}

	p.exec()
	p.daemon = d
	p.tasks.Go(func() {
		if err := d.Rejoin(context.Background(), reason); err != nil && p.isRejectedJoin(err) {
			p.settings.mistakes = 0
		} else if err != nil {
			engine.Violate(model.Live, "", "node %d cannot rejoin: %v", p.id, err)
		}
		p.after(0, func() {
			p.crashFor(10*time.Millisecond, "restarts to rejoin")
		})
	})
}

// directory implements daemon.Directory. Its writes are atomic and durable at once.
type directory struct{ *process }

func (d directory) Claim() (daemon.Metadata, error) {
	w := d.world
	switch cfg := d.daemonConfig(); {
	case d.metadata.Node != 0:
	case w.plan.joins(d.id):
		return d.metadata, daemon.ErrNew
	default:
		m := daemon.BootstrapMetadata(d.id, w.plan.cluster.first(), cfg.Peers)
		maps.DeleteFunc(m.Peers, func(_ topology.NodeID, address string) bool { return address == "" }) // only simulated settings can lack one
		d.setMetadata(m)
		d.ids = append(d.ids, d.id)
	}
	m, err := daemon.DecodeMetadata(d.metadataFile())
	if err == nil {
		d.checkMetadataKept(m)
	}
	return m, err
}

func (d directory) UpdateMetadata(m daemon.Metadata) error {
	d.checkEncoding(m)
	d.checkMetadataKept(m)
	d.checkLeaving(m)
	d.world.leavers.noteMetadata(d.process, m)
	if d.metadata.Provisional && !m.Provisional {
		d.world.bootstraps.noteID(d.process, m.Cluster)
	}
	changed := !bytes.Equal(m.Encode(), d.metadata.Encode()) && slices.Equal(m.Contacts, d.metadata.Contacts) // all nodes write those at once
	d.setMetadata(m)
	if changed {
		d.world.faults.seeMetadataWrite(d.process)
	}
	return nil
}

func (d directory) StageMetadata(m daemon.Metadata) error {
	d.checkEncoding(m)
	w := d.world
	if other := w.byNode(m.Node); other != nil || !w.plan.joins(m.Node) {
		engine.Violate(model.NoSilentCorruption, "", "node %d was assigned the ID %d, which has been in use", d.id, m.Node)
	}

	d.printf("is assigned the ID %d", m.Node)
	w.record(Event{Kind: EventAssigned, Node: d.id, Number: uint64(m.Node)})
	d.staged = &m
	d.ids = append(d.ids, m.Node)
	w.faults.seeMetadataWrite(d.process)
	return nil
}

// checkEncoding checks that metadata survives the encoding in which a real directory stores it.
func (d directory) checkEncoding(m daemon.Metadata) {
	text := func(m daemon.Metadata) string { // the same for nil and empty lists
		existing := m.Existing
		m.Existing = nil
		m.Format = 0
		return fmt.Sprintf("%+v %+v", m, existing)
	}
	if got, err := daemon.DecodeMetadata(m.Encode()); err != nil || text(got) != text(m) {
		engine.Violate(model.Live, "", "node %d writes the metadata %s, but would read %s (error: %v)", d.id, text(m), text(got), err)
	}
}

func (d directory) CommitMetadata() error {
	staged := d.staged
	if staged == nil {
		return nil
	}
	if d.metadata.Node != 0 {
		d.world.probe(probeRejoined)
		history := d.files.history
		old := d.readableData()
		d.restore(emptyDisk())
		d.files.history = history
		d.quarantine = old
		d.disk.LowUntil = 0
		if d.world.outgrown == d.process {
			d.world.outgrown = nil
		}
		d.world.on.Quarantined.Publish(d.id)
		d.wiped()
	}

	d.staged = nil
	d.files.staged = staged.Encode()
	d.setMetadata(*staged)
	return nil
}

// Quarantines implements daemon.Directory.
func (d directory) Quarantines() (latest string, all []string) {
	if d.quarantine == nil {
		return "", nil
	}
	return "set-aside", []string{"set-aside"}
}

// quarantine is what remains readable of a machine's stores after a rejoin.
type quarantine struct {
	log, state disk.Reader
	lostCommit bool // a log has entries, but not the record that tells which are committed
}

func (p *process) readableData() *quarantine {
	log := p.disk.Log.Salvage()
	q := &quarantine{log: log, state: p.disk.State.Salvage()}
	const kindAt = 5 // see the key layout in package store
	_ = log.Scan([]byte("l"), []byte("m"), func(key, _ []byte) bool {
		q.lostCommit = key[kindAt] == 'e' && p.disk.Log.Corruption.Contains(append(key[:kindAt:kindAt], 'h'))
		return !q.lostCommit
	})
	return q
}

// ReadQuarantine implements daemon.Directory.
func (d directory) ReadQuarantine(visit func(log, state disk.Reader) error) error {
	return visit(d.quarantine.log, d.quarantine.state)
}

// Kept implements daemon.Directory.
func (d directory) Kept(withLatest bool) (names []string) {
	if withLatest {
		_, names = d.Quarantines()
	}
	return names
}

func (d directory) DropQuarantine() error {
	if err := d.world.deletion.attempt(d.process); err != nil {
		return err
	}
	d.quarantine = nil
	d.world.on.QuarantineDeleted.Publish(d.id)
	return nil
}

// logHandler writes a node's log to the trace.
type logHandler struct{ *process }

func (h logHandler) Enabled(context.Context, slog.Level) bool { return h.world.Trace.Writing() }
func (h logHandler) WithAttrs([]slog.Attr) slog.Handler       { return h }
func (h logHandler) WithGroup(string) slog.Handler            { return h }

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	for a := range r.Attrs {
		line += " " + a.String()
	}
	h.printf("%s", line)
	return nil
}
