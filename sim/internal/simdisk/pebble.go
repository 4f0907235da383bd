package simdisk

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/sim/internal/engine"
)

// pebbleMirror keeps the content of a volume on real Pebble over a memory file system. The volume decides the timing and what survives a
// crash, so a run on Pebble must have the same trace as one in memory. Otherwise one of the two stores is wrong.
type pebbleMirror struct {
	name string
	role pebbledisk.Role
	fs   vfs.FS
	dir  int // number of the directory in use
	db   realStore
}

// realStore is a *pebbledisk.LogDB or a *pebbledisk.DB.
type realStore interface {
	disk.Reader
	Apply(*disk.Batch) error
	Snapshot() disk.Snapshot
	Close() error
}

func newPebbleMirror(name string, role pebbledisk.Role) *pebbleMirror {
	m := &pebbleMirror{name: name, role: role, fs: vfs.NewMem()}
	m.openDir()
	return m
}

// must ends the run if Pebble returns an error: this file system never fails.
func (m *pebbleMirror) must(err error) {
	engine.NoError(err, model.NoSilentCorruption, "Pebble, %s", m.name)
}

func (m *pebbleMirror) openDir() {
	options := pebbledisk.Options{Dir: fmt.Sprint(m.dir), FS: m.fs, MemTableBytes: 1 << 20}
	var err error
	if m.role == pebbledisk.Log {
		options.MemTableBytes = 64 << 10 // so that short runs reuse and relocate segments
		m.db, err = pebbledisk.OpenLog(options)
	} else {
		m.db, err = pebbledisk.Open(options, m.role)
	}
	m.must(err)
}

func (m *pebbleMirror) close() { m.must(m.db.Close()) }

func (m *pebbleMirror) apply(b *disk.Batch) { m.must(m.db.Apply(b)) }

// restart opens the directory again, or fills a new one if the crash has lost writes.
func (m *pebbleMirror) restart(survived *memdisk.Content, lost bool) {
	m.close()
	if lost {
		m.dir++
	}
	m.openDir()

	if lost {
		m.apply(batchOf(survived))
	}
}
