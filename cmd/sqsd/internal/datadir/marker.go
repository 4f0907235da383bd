package datadir

import (
	"cmp"
	"fmt"

	"sqsd/node/daemon"
)

const markerName = "sqsd.json"

// DefaultShards is the number of shards of a new data directory.
const DefaultShards = 8

// Marker is the content of sqsd.json.
type Marker = daemon.Marker

// newMarker returns the marker of a single-node server or a bootstrap member.
func newMarker(c Claim) Marker {
	return daemon.BootstrapMarker(cmp.Or(c.Node, 1), cmp.Or(c.Shards, DefaultShards), c.Peers)
}

// ErrCorrupt means that the marker is corrupt, and cannot be restored from the log.
var ErrCorrupt = daemon.ErrMarkerCorrupt

// AdviseCorrupt adds the remedy to [ErrCorrupt].
func AdviseCorrupt(err error) error {
	return fmt.Errorf("%w\nA cluster node rejoins when it is started with --join or --peers. On a single-node server, restore this file from "+
		`a copy of the directory, or recreate it as {"format":1,"node":1,"shards":%d,"founders":[1]}, with the --shards value of the `+
		"first start", err, DefaultShards)
}

// UpdateMarker replaces the marker on the disk, but never lowers its format. The change takes effect at the next [Dir.Claim].
func (d *Dir) UpdateMarker(m Marker) error {
	return d.editMarker(func(stored *Marker) {
		m.Format = max(m.Format, stored.Format)
		*stored = m
	})
}

// HadLog reports whether the marker proves that the log store was created.
func (d *Dir) HadLog() bool { return d.Format >= daemon.SegmentsMarkerFormat }

// AllowSegments makes the binaries that cannot read log segments reject the directory.
func (d *Dir) AllowSegments() error {
	if d.HadLog() {
		return nil
	}
	return d.editMarker(func(stored *Marker) { stored.Format = daemon.SegmentsMarkerFormat })
}

// editMarker does not read the file, which may have been damaged since the start.
func (d *Dir) editMarker(edit func(*Marker)) error {
	d.editing.Lock()
	defer d.editing.Unlock()
	edit(&d.stored)
	return d.write(markerName, d.stored)
}
