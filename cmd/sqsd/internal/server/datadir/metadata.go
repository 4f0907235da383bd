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

const metadataName = "sqsd.json"

// DefaultShards is the number of shards of a new data directory.
const DefaultShards = 8

// Metadata is the content of sqsd.json.
type Metadata = daemon.Metadata

// newMetadata returns the metadata of a single-node server or a bootstrap member.
func newMetadata(c Claim) Metadata {
	m := daemon.BootstrapMetadata(cmp.Or(c.Node, 1), cmp.Or(c.Shards, DefaultShards), c.Peers)
	if len(c.Peers) == 0 {
		m.Server = cluster.NewServer(rand.Reader)
	}
	return m
}

// ErrCorrupt means that the metadata is corrupt, and cannot be restored from the log.
var ErrCorrupt = daemon.ErrMetadataCorrupt

// errLogLost accompanies [ErrCorrupt] if new metadata would not make the directory usable.
var errLogLost = errors.New("the log is missing or damaged too")

// metadataError is an [ErrCorrupt] with the initial shard count that the stores show, if they belong to a single-node server.
type metadataError struct {
	error
	shards salvage.ShardRange
}

func (e *metadataError) Unwrap() error { return e.error }

// AdviseCorrupt adds the remedy to an [ErrCorrupt] of the directory at path.
func AdviseCorrupt(err error, path string) error {
	const advice = "%w\nA cluster node rejoins when it is started with --join or --peers. On a single-node server, "
	var found *metadataError
	if !errors.As(err, &found) || errors.Is(err, errLogLost) {
		return fmt.Errorf(advice+`restore a copy of the whole data directory, or save the readable data with "sqsd export %s FILE" and `+
			"import it into a new server; the latest changes may be lost", err, text.ShellQuote(path))
	}

	const recipe = advice + "restore this file from a copy of the directory, or recreate it as " +
		`{"format":%d,"node":1,"shards":%v,"founders":[1]}`
	format := 1
	if hasSegments(path) {
		format = daemon.SegmentsMetadataFormat
	}
	if found.shards.Min < found.shards.Max {
		return fmt.Errorf(recipe+", where N is the --shards value of the first start (%v)", err, format, "N", found.shards)
	}
	return fmt.Errorf(recipe, err, format, found.shards)
}

// UpdateMetadata replaces the metadata on the disk, but never lowers its format. The change takes effect at the next [Dir.Claim].
func (d *Dir) UpdateMetadata(m Metadata) error {
	return d.editMetadata(func(stored *Metadata) {
		m.Format = max(m.Format, stored.Format)
		*stored = m
	})
}

// HadLog reports whether the metadata proves that the log store was created.
func (d *Dir) HadLog() bool { return d.Format >= daemon.SegmentsMetadataFormat }

// AllowSegments makes the binaries that cannot read log segments reject the directory.
func (d *Dir) AllowSegments() error {
	if d.HadLog() {
		return nil
	}
	return d.editMetadata(func(stored *Metadata) { stored.Format = daemon.SegmentsMetadataFormat })
}

// editMetadata does not read the file, which may have been damaged since the start.
func (d *Dir) editMetadata(edit func(*Metadata)) error {
	d.editing.Lock()
	defer d.editing.Unlock()
	edit(&d.stored)
	return d.write(metadataName, d.stored)
}
