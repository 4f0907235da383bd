package datadir

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"

	"sqsd/cmd/internal/text"
	"sqsd/node/daemon"
	"sqsd/node/salvage"
	"sqsd/node/topology/cluster"
)

const markerName = "sqsd.json"

// DefaultShards is the number of shards of a new data directory.
const DefaultShards = 8

// Marker is the content of sqsd.json.
type Marker = daemon.Marker

// newMarker returns the marker of a single-node server or a bootstrap member.
func newMarker(c Claim) Marker {
	m := daemon.BootstrapMarker(cmp.Or(c.Node, 1), cmp.Or(c.Shards, DefaultShards), c.Peers)
	if len(c.Peers) == 0 {
		m.Server = cluster.NewServer(rand.Reader)
	}
	return m
}

// ErrCorrupt means that the marker is corrupt, and cannot be restored from the log.
var ErrCorrupt = daemon.ErrMarkerCorrupt

// errLogLost accompanies [ErrCorrupt] if a new marker would not make the directory usable.
var errLogLost = errors.New("the log is missing or damaged too")

// markerError is an [ErrCorrupt] with the initial shard count that the stores show, if they belong to a single-node server.
type markerError struct {
	error
	shards salvage.ShardRange
}

func (e *markerError) Unwrap() error { return e.error }

// AdviseCorrupt adds the remedy to an [ErrCorrupt] of the directory at path.
func AdviseCorrupt(err error, path string) error {
	const advice = "%w\nA cluster node rejoins when it is started with --join or --peers. On a single-node server, "
	var found *markerError
	if !errors.As(err, &found) || errors.Is(err, errLogLost) {
		return fmt.Errorf(advice+`restore a copy of the whole data directory, or save the readable data with "sqsd export %s FILE" and `+
			"import it into a new server; the latest changes may be lost", err, text.ShellQuote(path))
	}

	const recipe = advice + "restore this file from a copy of the directory, or recreate it as " +
		`{"format":%d,"node":1,"shards":%v,"founders":[1]}`
	format := 1
	if hasSegments(path) {
		format = daemon.SegmentsMarkerFormat
	}
	if found.shards.Min < found.shards.Max {
		return fmt.Errorf(recipe+", where N is the --shards value of the first start (%v)", err, format, "N", found.shards)
	}
	return fmt.Errorf(recipe, err, format, found.shards)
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
