// Package memdisk implements package disk in memory. The server's test mode runs on it, and the simulator builds its fault-injecting disks
// on [Content].
package memdisk

import "sqsd/node/disk"

// Open returns an empty disk for one shard. post schedules Sync callbacks on the shard's event loop.
func Open(post func(func())) disk.Disk {
	return disk.Disk{Log: &store{New(), post}, State: &store{New(), post}}
}

// store implements disk.Store.
type store struct {
	*Content
	post func(func())
}

func (s *store) Apply(b *disk.Batch) error {
	var copied disk.Batch
	copied.Append(b)
	return s.Write(&copied)
}

func (s *store) Sync(b *disk.Batch, done func(error)) {
	err := s.Apply(b)
	s.post(func() { done(err) })
}

func (s *store) Snapshot() disk.Snapshot { return s.Clone() }
