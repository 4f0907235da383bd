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

// maxBlobDepth is how many blob files an sstable may reference before a compaction consolidates them. Pebble assumes that their values
// interleave, but a queue's bodies are written in key order. The limit therefore exceeds the number of full blob files that one sstable
// covers, so that only small pieces are consolidated, and never a deep backlog.
const maxBlobDepth = 100

// blobRewriteAge spares new blob files, whose remaining messages are likely to be deleted soon.
const blobRewriteAge = 30 * time.Second

// valuePolicy is called by Pebble before each compaction. It disables consolidation on low disk space, and for the reclaimer, which must
// not rewrite a live backlog.
func (db *DB) valuePolicy() pebble.ValueSeparationPolicy {
	p := pebble.ValueSeparationPolicy{
		Enabled: true, MinimumSize: separateBytes, MaxBlobReferenceDepth: maxBlobDepth,
		RewriteMinimumAge: blobRewriteAge, TargetGarbageRatio: 0.2,
	}
	if !db.canRewriteBlobs.Load() || db.reclaiming.Load() {
		p.MaxBlobReferenceDepth = math.MaxInt
	}
	return p
}

// checkBlobSpace updates canRewriteBlobs. It requires twice the live size of the blob files, to leave space for concurrent writes.
func (db *DB) checkBlobSpace() {
	db.canRewriteBlobs.Store(db.freeSpace()/2 >= db.db.Metrics().BlobFiles.LiveSize)
}
