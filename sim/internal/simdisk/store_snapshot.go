package simdisk

import (
	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
)

// countedSnapshot is in Disk.snapshots until it is closed. Its reads see later corruption too.
type countedSnapshot struct {
	disk.Snapshot
	store *Store
}

func (s *Store) count(snapshot disk.Snapshot) disk.Snapshot {
	c := &countedSnapshot{snapshot, s}
	s.volume.disk.snapshots[c] = true
	return c
}

func (c *countedSnapshot) Get(key []byte) ([]byte, error) {
	value, err := c.open().Get(key)
	if v := c.store.volume; err == nil && v.disk.readers.current != nil && holdsBody(key) && v.disk.env.ReadDeleted != nil {
		if _, missing := v.Visible.Get(key); missing != nil {
			v.disk.env.ReadDeleted()
		}
	}
	return value, err
}

func (c *countedSnapshot) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return c.open().Scan(lo, hi, f)
}

func (c *countedSnapshot) open() disk.Reader {
	if v := c.store.volume; !v.disk.snapshots[c] && !c.store.owner.Crashed() {
		engine.Violate(model.NoSilentCorruption, "", "a snapshot of the %s was read after it was closed", v.name)
	}
	return c.store.withCorruption(c.Snapshot)
}

func (c *countedSnapshot) Close() error {
	delete(c.store.volume.disk.snapshots, c)
	return c.Snapshot.Close()
}

// dropSnapshots forgets the snapshots that a boot has left open. Pebble needs its own closed before the store.
func (d *Disk) dropSnapshots() {
	for c := range d.snapshots { // order: any
		if v := c.store.volume; v.mirror != nil && v.bodies == nil {
			v.mirror.must(c.Snapshot.Close())
		}
	}
	clear(d.snapshots)
}

// OpenSnapshots returns how many snapshots the running node has not closed. Each keeps deleted data on a real disk.
func (d *Disk) OpenSnapshots() int { return len(d.snapshots) }
