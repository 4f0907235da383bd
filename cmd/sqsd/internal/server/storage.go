package server

import (
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica"
)

// directory implements [daemon.Directory].
type directory struct {
	*datadir.Dir
	claim datadir.Claim
}

func (d directory) Claim() (daemon.Metadata, error) {
	err := d.Dir.Claim(d.claim)
	return d.Metadata, err
}

// storage implements [daemon.Disk].
type storage struct {
	*pebbledisk.Disk
	space *datadir.Space
}

func (s storage) Log(post func(func())) disk.Store { return s.TaskLog(post) }

func (s storage) Space() replica.Space { return s.space.Level() }

func (s storage) Usage() daemon.DiskUsage {
	return daemon.DiskUsage{Space: s.Space(), State: s.StateSize(), Free: s.space.Free(), Reserve: s.space.Reserve()}
}
