package sim

import (
	"errors"

	"sqsd/node/daemon"
	"sqsd/node/disk"
)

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

// nodeDisk implements daemon.Disk. Some runs report sizes as if messages were large, so that they affect the placement.
type nodeDisk struct{ *process }

const sizeFactor = 1 << 22

func (d nodeDisk) Log(post func(func())) disk.Store {
	return d.disk.Log.Open(&storeOwner{d.process, d.boot, ofNode, post})
}

func (d nodeDisk) StateSizeOf(lo, hi []byte) (size uint64) {
	if !d.world.plan.cluster.placement.large {
		return 0
	}
	_ = d.disk.State.Visible.Scan(lo, hi, func(key, value []byte) bool {
		size += uint64(len(key)+len(value)) * sizeFactor
		return true
	})
	return size
}

// Usage reports a full disk as filled by the node's own state only in runs whose membership may change, because the node may then rejoin.
func (d nodeDisk) Usage() daemon.DiskUsage {
	u := daemon.DiskUsage{Space: d.disk.Space()}
	if d.world.plan.cluster.spares > 0 {
		u.State = sizeFactor
	}
	return u
}
