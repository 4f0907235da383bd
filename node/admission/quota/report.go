package quota

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"time"

	"sqsd/node/topology"
)

// Report has the sizes of a shard's queues. Nodes exchange it as gob, so its field names and those of its parts must not change.
type Report struct {
	Shard topology.ShardID
	// Catalog lists the queues and topics. It is large and rarely changes, so [Report.OmitKnown] replaces it by its Digest.
	Catalog []Entry
	Digest  uint64
	// Bytes has the size of each entry of the catalog.
	Bytes []uint64
	// LowNode is a node whose lack of disk space leaves the shard without a quorum that has space, or 0.
	LowNode topology.NodeID
	// Full has the queues that are at their size limits.
	Full []FullQueue
	// Kept has the queues that keep deleted messages.
	Kept []KeptQueue
}

// KeptQueue has the size of the deleted messages that a queue keeps.
type KeptQueue struct {
	Name  string
	Bytes uint64
}

// FullQueue shows whether clients receive from a full queue; see queue.Size.
type FullQueue struct {
	Name                    string
	Received, InFlightBytes uint64
}

// Entry describes a queue or topic.
type Entry struct {
	Key             string // see wire.Resource.Key
	DeadLetterQueue string
	Limit           uint64 // its size limit, or 0
	Policy          string // decides whether a topic's copies can fill it
}

// OmitKnown sets the digest, and removes the catalog if the recipient has one with that digest.
func (r *Report) OmitKnown(known []uint64) {
	hash := fnv.New64a()
	line := []byte(nil)
	for _, e := range r.Catalog {
		line = append(append(line[:0], e.Key...), 0)
		line = append(append(line, e.DeadLetterQueue...), 0)
		line = append(append(line, e.Policy...), 0)
		line = binary.LittleEndian.AppendUint64(line, e.Limit)
		_, _ = hash.Write(line) // cannot fail
	}

	r.Digest = hash.Sum64()
	if slices.Contains(known, r.Digest) {
		r.Catalog = nil
	}
}

// keepFor is how long a shard that does not respond counts with its previous sizes. Overload, when quotas matter most, can delay a
// response. After a long partition, however, the sizes would reject requests for messages that are gone.
const keepFor = time.Minute

// history has the latest report of each shard, in shard order.
type history []received

type received struct {
	Report
	at time.Duration
}

func (h history) digests() (all []uint64) {
	for _, r := range h {
		all = append(all, r.Digest)
	}
	return all
}

// with returns the history after some more reports, whose omitted catalogs it restores.
func (h history) with(reports []Report, now time.Duration) (next history) {
	for _, r := range reports {
		if i := slices.IndexFunc(h, func(known received) bool { return known.Digest == r.Digest }); i >= 0 {
			r.Catalog = h[i].Catalog
		}
		if len(r.Catalog) == len(r.Bytes) {
			next = append(next, received{r, now})
		}
	}

	for _, old := range h {
		isReplaced := slices.ContainsFunc(next, func(r received) bool { return r.Shard == old.Shard })
		if !isReplaced && now-old.at < keepFor {
			old.LowNode = 0 // copies for a shard that is down wait in their outboxes
			next = append(next, old)
		}
	}

	slices.SortFunc(next, func(a, b received) int { return cmp.Compare(a.Shard, b.Shard) })
	return next
}
