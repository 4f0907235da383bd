// Package offline checks copies of a replica's stores, without a cluster: it damages, repairs, exports and continues them. It schedules no
// events and changes no simulated disk, so a new check changes no trace hash.
package offline

import (
	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/sim/internal/check"
)

// Repairs is how many copies of a state are damaged and repaired.
const Repairs = 3

// Run is what the checks of a checkpoint need to know of its run.
type Run struct {
	Sharding    model.Sharding
	RemoteQueue string // an unused name in another shard, if there is one
	IsImported  func(topic string) bool
	Findings    *check.Findings
}

// Store receives a new state.
type Store struct{ *memdisk.Content }

// Apply writes a copy of the batch.
func (s Store) Apply(b *disk.Batch) error {
	copied := new(disk.Batch)
	copied.Append(b)
	return s.Write(copied)
}
