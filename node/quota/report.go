package quota

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"sqsd/node/topology"
)

// Report has the sizes of a shard's queues. Nodes exchange it as gob, so its field names and those of [Entry] must not change.
type Report struct {
	// Catalog lists the queues and topics. It is large and rarely changes, so [Report.OmitKnown] replaces it by its Digest.
	Catalog []Entry
	Digest  uint64
	// Bytes has the size of each entry of the catalog.
	Bytes []uint64
	// LowNode is a node whose lack of disk space leaves the shard without a quorum that has space, or 0.
	LowNode topology.NodeID
}

// Entry describes a queue or topic.
type Entry struct {
	Key             string // see wire.Resource.Key
	DeadLetterQueue string
	Limit           uint64 // its size limit, or 0
}

// OmitKnown sets the digest, and removes the catalog if the recipient has one with that digest.
func (r *Report) OmitKnown(known []uint64) {
	hash, line := xxhash.New(), []byte(nil)
	for _, e := range r.Catalog {
		line = append(append(line[:0], e.Key...), 0)
		line = append(append(line, e.DeadLetterQueue...), 0)
		line = binary.LittleEndian.AppendUint64(line, e.Limit)
		_, _ = hash.Write(line) // cannot fail
	}
	if r.Digest = hash.Sum64(); slices.Contains(known, r.Digest) {
		r.Catalog = nil
	}
}

// catalogs has the catalogs of earlier reports.
type catalogs struct {
	digests []uint64
	entries [][]Entry
}

// restore undoes OmitKnown, and returns the catalogs of the reports. It drops a report whose sizes do not match its catalog.
func (c catalogs) restore(reports []Report) (complete []Report, now catalogs) {
	for _, r := range reports {
		if i := slices.Index(c.digests, r.Digest); i >= 0 {
			r.Catalog = c.entries[i]
		}
		if len(r.Catalog) == len(r.Bytes) {
			complete = append(complete, r)
			now.digests, now.entries = append(now.digests, r.Digest), append(now.entries, r.Catalog)
		}
	}
	return complete, now
}
