package world

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"sqsd/model"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	shardstore "sqsd/node/store"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Fault model of the data directory: a node restarts with metadata that is corrupt, stale or missing, or with leftover staged metadata. It
// must continue with its identity and its data, whatever the state of other nodes. The directory of a running node may also vanish,
// and is put back once the node has stopped; faultDiskLoss covers one that never returns.
//
// The metadata is spared while it is the only record of the node's identity: before the node has first opened its stores, and after they
// have lost data.
//
// Blind spots: writes of the metadata never fail.

// directoryFaults is the state of these faults for one data directory.
type directoryFaults struct {
	opened   bool            // a node has opened its stores
	history  [][]byte        // all versions of the metadata
	staged   []byte          // the latest staged metadata that was committed
	damage   *metadataDamage // nil if the files are intact
	vanished uint64          // the boot that has lost the directory, or 0
}

// metadataDamage is the content of the metadata and of leftover staged metadata, which is nil if there is none.
type metadataDamage struct{ file, staged []byte }

var faultBadMetadata = &faultKind{
	name: "bad marker", about: "the node restarts with a corrupt, stale or missing sqsd.json",
	fields: []string{"count", "for"}, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.Count = f.random.Between(1, 1<<20) },
	subscribe: func(f *faults, on *events) {
		on.Opened.Subscribe(func(machine topology.NodeID) { f.world.machine(machine).files.opened = true })
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !p.files.opened || !p.alive {
			return
		}

		f.happens(e)
		p.crash("its metadata is damaged")
		p.files.damage = p.drawMetadataDamage(engine.NewNumberedRandom(f.world.plan.environment(), "marker", e.Count))
		f.restart(p, e.Duration)
	},
}

func (p *process) drawMetadataDamage(r engine.Random) *metadataDamage {
	file := p.metadata.Encode()
	switch r.Between(0, 6) {
	case 0:
		file = nil
	case 1:
		file = file[:r.Between(1, len(file)-2)]
	case 2:
		file[r.Between(0, len(file)-1)] ^= 1 << r.Between(0, 7)
	case 3: // most other flips break the syntax
		field := oneOf(r, `"format": `, `"node": `, `"shards": `)
		file[bytes.Index(file, []byte(field))+len(field)] ^= 1 << r.Between(0, 2)
	case 4:
		file = oneOf(r, append(p.files.history, file)...)
	case 5: // without a checksum, as an older release or an operator writes it
		m := p.metadata
		m.Format = 1
		m.Shards += r.Between(0, 1)
		file, _ = json.Marshal(m)
	case 6:
		return &metadataDamage{file, oneOf(r, p.files.staged, file[:len(file)/2])}
	}
	return &metadataDamage{file: file}
}

// Inspect implements daemon.Directory.
func (d directory) Inspect(visit func(daemon.MetadataEvidence) error) error {
	if d.metadata.Node == 0 {
		return nil
	}
	if d.loss != nil && !d.loss.rejoined {
		d.files.damage = nil
	}

	e := daemon.MetadataEvidence{File: d.metadataFile(), Log: d.disk.Log.Durable()}
	if damage := d.files.damage; damage != nil && damage.staged != nil && e.CheckStaged(damage.staged) == nil {
		engine.Violate(model.NoSilentCorruption, "", "node %d quarantines intact data for the leftover staged metadata %s", d.id, damage.staged)
	}
	return visit(e)
}

func (p *process) metadataFile() []byte {
	if p.files.damage != nil {
		return p.files.damage.file
	}
	return p.metadata.Encode()
}

// setMetadata records a write of the metadata file.
func (p *process) setMetadata(m daemon.Metadata) {
	p.metadata = m
	p.files.damage = nil
	p.files.history = append(p.files.history, m.Encode())
}

// checkMetadataKept checks that the metadata which the node reads or writes has everything that it wrote before.
func (p *process) checkMetadataKept(m daemon.Metadata) {
	want := p.metadata
	want.Contacts = m.Contacts // see checkContacts

	if want.Provisional && !m.Provisional {
		want.Cluster = m.Cluster
		want.Provisional = false
	}
	want.Existing = cmp.Or(want.Existing, m.Existing)
	want.KeepQuarantine = want.KeepQuarantine || m.KeepQuarantine
	want.Leaving = want.Leaving || m.Leaving
	want.EmptyQuarantine = want.EmptyQuarantine && m.EmptyQuarantine

	if !bytes.Equal(m.Encode(), want.Encode()) {
		engine.Violate(model.NoSilentCorruption, "", "node %d uses other metadata than it had written: %v", p.id, model.Compare("", m, want))
	}
}

// A node must notice the loss of its directory within a second, plus the time for which a hook or a fault can hold its task. The time is
// counted in steps, so that a pause of the node uses up only one.
const vanishSteps, vanishStep = 50, 100 * time.Millisecond

var faultVanish = &faultKind{
	name: "vanish", about: "the data directory is moved away until the node stops",
	fields: []string{"for"}, disconnects: true,
	subscribe: func(f *faults, on *events) {
		on.Healed.Subscribe(func(machine topology.NodeID) { f.world.machine(machine).files.vanished = 0 })
	},
	inject: func(f *faults, e FaultEvent) {
		p := f.victim(e)
		if !p.open || p.hasVanished() {
			return
		}

		f.happens(e)
		p.files.vanished = p.boot
		p.disk.RepairTime = e.Duration

		p.tasks.Go(func() {
			for i := 0; p.hasVanished(); i++ {
				if i == vanishSteps {
					engine.Violate(model.Durable, "", "node %d keeps running without its data directory", p.id)
				}
				_ = task.Sleep(context.Background(), &p.tasks, vanishStep)
			}
		})
	},
}

func (p *process) hasVanished() bool { return p.files.vanished == p.boot }

// CheckFiles implements daemon.Directory.
func (d directory) CheckFiles() error {
	if d.hasVanished() {
		return errors.New("the directory no longer exists")
	}
	return nil
}

// checkLegacyMetadata presents a node's directory as releases up to 0.4.0 leave it: the metadata has neither a checksum nor a copy in the
// log. An upgrade must accept the true shard count, whatever splits have followed, and reject one that the cluster has never had.
func checkLegacyMetadata(p *process) {
	resolve := func(shards int) error {
		m := p.metadata
		m.Format = 1
		m.Shards = shards
		file, _ := json.Marshal(m)
		_, _, err := daemon.MetadataEvidence{
			File: file, Log: legacyStore{p.disk.Log.Visible}, State: func() disk.Reader { return legacyStore{p.disk.State.Visible} },
		}.Resolve()
		return err
	}

	c := &p.world.plan.cluster
	engine.NoError(resolve(c.first()), model.Durable, "node %d would reject its intact metadata after an upgrade", p.id)
	if resolve(c.shards+1) == nil {
		engine.Violate(model.NoSilentCorruption, "", "node %d would accept metadata with %d shards after an upgrade, but its data has %d",
			p.id, c.shards+1, c.first())
	}
}

// legacyStore is an intact store without a copy of the metadata.
type legacyStore struct{ disk.Reader }

func (legacyStore) Gaps() int { return 0 }

func (s legacyStore) Get(key []byte) ([]byte, error) {
	if string(key) == shardstore.MetadataKey {
		return nil, disk.ErrNotFound
	}
	return s.Reader.Get(key)
}

// failedDeletion fails the first attempt of a node that has rejoined for space to delete its old data, which still fills its disk.
type failedDeletion struct {
	of *process
	at time.Duration
}

func (f *failedDeletion) attempt(p *process) error {
	switch now := p.world.Now(); {
	case f.of != p:
	case p.metadata.EmptyQuarantine: // the disk was replaced, and this is the data of an abandoned bootstrap
	case f.at == 0:
		f.at = now
		return disk.ErrNoSpace
	case now > f.at+recoveryTime:
		engine.Violate(model.Live, "", "node %d took %v to retry the deletion of its quarantined data", p.id, now-f.at)
	default:
		f.of = nil
	}
	return nil
}
