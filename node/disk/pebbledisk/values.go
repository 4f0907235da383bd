package pebbledisk

import (
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// The state store keeps large values in blob files, outside its sstables. A flush writes one blob file of a few megabytes per sstable, and
// Pebble deletes the file once no sstable references it. Values are rewritten in two cases. A compaction whose input references many blob
// files consolidates their live values, which may be all values in the store. And blob files with much garbage are rewritten one at a
// time.

// separateBytes is the minimum size of a value that is stored in a blob file. Compactions then move only keys and small records, not
// message bodies.
const separateBytes = 256

// valuePolicy is called by Pebble before each compaction. On low disk space it disables consolidation, and instead rewrites single blob
// files at a lower garbage ratio.
func (db *DB) valuePolicy() pebble.ValueSeparationPolicy {
	p := pebble.ValueSeparationPolicy{
		Enabled: true, MinimumSize: separateBytes, MaxBlobReferenceDepth: 10, RewriteMinimumAge: 30 * time.Second, TargetGarbageRatio: 0.5,
	}
	if !db.canRewriteBlobs.Load() {
		p.MaxBlobReferenceDepth = math.MaxInt
		p.TargetGarbageRatio = 0.2
	}
	return p
}

// checkBlobSpace updates canRewriteBlobs. It requires twice the live size of the blob files, to leave space for concurrent writes.
func (db *DB) checkBlobSpace() {
	usage, err := db.fs.GetDiskUsage(db.dir)
	db.canRewriteBlobs.Store(err != nil || usage.AvailBytes/2 >= db.db.Metrics().BlobFiles.LiveSize)
}
