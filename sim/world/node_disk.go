package world

import (
	"bytes"
	"errors"
	"math"

	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/replica"
	shardstore "sqsd/node/store"
	"sqsd/sim/internal/event"
	"sqsd/sim/internal/simdisk"
)

// Blind spots: the log's writer and reclaimer take turns. Only the scenario at rest writes during a relocation, and it has no crashes.

// storeOwner implements simdisk.Owner for a replica, or for the node itself.
type storeOwner struct {
	process *process
	boot    uint64
	shard   int          // or ofNode
	post    func(func()) // runs completions, unless it is nil
}

func (p *process) storeOwner(shard int) *storeOwner {
	return &storeOwner{process: p, boot: p.boot, shard: shard}
}

func (o *storeOwner) Crashed() bool   { return !o.process.alive || o.Restarted() }
func (o *storeOwner) Restarted() bool { return o.process.boot != o.boot }
func (o *storeOwner) DiskFailed()     { o.process.sawDeviceError = true }

func (o *storeOwner) CallFailed(err error) {
	p := o.process
	p.readCorrupt = p.readCorrupt || errors.Is(err, disk.ErrCorrupt)
	if o.shard != ofNode && p.world.task == nil { // a task that reads a view reports the error later
		p.member(o.shard).sawDiskError = true
	}
}

func (o *storeOwner) Complete(done func(error), err error) {
	o.process.event(o.shard, func() {
		if err != nil {
			o.CallFailed(err)
		}
		if o.post == nil {
			done(err)
			return
		}
		o.post(func() { done(err) })
	})
}

// stateStore is a replica's state store. It publishes the writes that save the state or a snapshot.
type stateStore struct {
	*simdisk.Store
	process *process
	shard   int
	// generation is the key prefix of the state that the replica reads. An incoming snapshot is written under another prefix.
	generation []byte
}

func (p *process) stateStore(shard int) disk.Store {
	return &stateStore{Store: p.disk.State.Open(p.storeOwner(shard)), process: p, shard: shard}
}

var generationPrefixLen = len(shardstore.GenerationPrefix(0, 0))

func (s *stateStore) Get(key []byte) ([]byte, error) {
	s.generation = append(s.generation[:0], key[:generationPrefixLen]...)
	return s.Store.Get(key)
}

func (s *stateStore) Apply(b *disk.Batch) error {
	saves := false
	sets := false
	b.Each(func(kind disk.OpKind, key, _ []byte) {
		sets = sets || kind == disk.OpSet
		saves = saves || (kind == disk.OpSet && bytes.HasPrefix(key, s.generation))
	})

	if p := s.process; saves {
		p.world.on.StateSaved.Publish(event.StateWrite{Replica: p.replica(s.shard), Writes: b.Len()})
	} else if sets {
		p.world.on.SnapshotChunk.Publish(p.replica(s.shard))
	}
	return s.Store.Apply(b)
}

func (s *stateStore) Sync(b *disk.Batch, done func(error)) {
	if p := s.process; b.Len() > 0 && p.disk.Failing == nil { // a checkpoint syncs an empty batch
		p.world.on.SnapshotWriting.Publish(p.replica(s.shard))
	}
	s.Store.Sync(b, done)
}

// nodeDisk implements daemon.Disk. Some runs report sizes as if messages were large, so that they affect the placement.
type nodeDisk struct{ *process }

const sizeFactor = 1 << 22

func (d nodeDisk) Log(post func(func())) disk.Store {
	return d.disk.Log.Open(&storeOwner{d.process, d.boot, ofNode, post})
}

func (d nodeDisk) StateSizeOf(lo, hi []byte) (size uint64) {
	factor := uint64(sizeFactor)
	switch {
	case d.world.plan.cluster.placement.large:
	case d.world.trueSizes:
		factor = 1
	default:
		return 0
	}

	_ = d.disk.State.Visible.Scan(lo, hi, func(key, value []byte) bool {
		size += uint64(len(key)+len(value)) * factor
		return true
	})
	return size
}

func (d nodeDisk) Space() replica.Space { return d.disk.Space() }

// Usage reports a full disk as filled by the node's own state only in runs whose membership may change, because the node may then rejoin.
func (d nodeDisk) Usage() daemon.DiskUsage {
	u := daemon.DiskUsage{Space: d.disk.Space()}
	if u.Space == replica.SpaceOK {
		u.Free = math.MaxInt64
	}
	if d.world.outgrown == d.process {
		u.State = sizeFactor
		u.Reserve = sizeFactor / 8
		u.Free = sizeFactor / 16
	} else if d.world.plan.cluster.spares > 0 {
		u.State = sizeFactor
	}
	return u
}
