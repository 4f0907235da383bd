package quota

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"sqsd/node/topology"
	"sqsd/wire"
)

// Size describes a queue. It is zero for one that does not exist.
type Size struct {
	Entry
	Bytes   uint64
	LowNode topology.NodeID // see Report
	// KeptBytes is the size of its kept messages, which is not part of Bytes.
	KeptBytes uint64
}

// IsFull reports whether the queue has reached its size limit.
func (s Size) IsFull() bool { return s.Limit > 0 && s.Bytes >= s.Limit }

// IsOverfull reports whether the queue has reached twice its size limit, at which topics must stop adding to it.
func (s Size) IsOverfull() bool { return s.Limit > 0 && s.Bytes/2 >= s.Limit }

// Total is a quota with its use.
type Total struct {
	Quota `json:",inline"`
	// Bytes is the size of the prefix's queues, and of their dead-letter queues whatever their names.
	Bytes uint64 `json:"bytes"`
	// KeptBytes is the size of the deleted messages that the prefix's queues keep. They give way before the quota rejects a send.
	KeptBytes uint64 `json:"keptBytes,omitzero"`
	// Queues is the number of the prefix's queues and topics.
	Queues int `json:"queues"`
	// Largest is the queue that contributes most to Bytes.
	Largest      string `json:"largestQueue,omitempty"`
	LargestBytes uint64 `json:"largestQueueBytes,omitzero"`
}

func (t *Total) add(s Size) {
	t.Bytes += s.Bytes
	t.KeptBytes += s.KeptBytes
	if cmp.Or(cmp.Compare(s.Bytes, t.LargestBytes), strings.Compare(t.Largest, s.Key)) > 0 {
		t.Largest, t.LargestBytes = s.Key, s.Bytes
	}
}

// Usage is one measurement of the cluster. It is immutable.
type Usage struct {
	sizes  map[string]Size // by key
	totals []Total
	// byPrefix indexes totals, and lengths has the distinct lengths of their prefixes in ascending order.
	byPrefix map[string]*Total
	lengths  []int

	keptLimits map[string]uint64 // by queue; see kept.go

	hasLowShard, hasOverfullQueue bool
	// Earlier measurements contribute to these; see growth.go.
	beforeLowSpace  map[string]uint64 // the sizes of queues by name; nil while no shard is low on disk space
	fullDeadLetters map[string]replay // by dead-letter queue
}

func newUsage(quotas []Quota, reports history) *Usage {
	u := &Usage{totals: make([]Total, len(quotas)), byPrefix: map[string]*Total{}, keptLimits: map[string]uint64{}}
	for i, q := range quotas {
		u.totals[i].Quota = q
		u.byPrefix[q.Prefix] = &u.totals[i]
		u.lengths = append(u.lengths, len(q.Prefix))
	}
	slices.Sort(u.lengths)
	u.lengths = slices.Compact(u.lengths)

	u.indexSizes(reports)
	u.sum()
	return u
}

func (u *Usage) indexSizes(reports history) {
	entries := 0
	for _, r := range reports {
		entries += len(r.Catalog)
	}

	u.sizes = make(map[string]Size, entries)
	for _, r := range reports {
		u.hasLowShard = u.hasLowShard || r.LowNode != 0
		for i, e := range r.Catalog {
			// During a split, two shards can report one queue.
			size := Size{e, max(r.Bytes[i], u.sizes[e.Key].Bytes), r.LowNode, u.sizes[e.Key].KeptBytes}
			u.sizes[e.Key] = size
			u.hasOverfullQueue = u.hasOverfullQueue || size.IsOverfull()
		}
		for _, kept := range r.Kept {
			size := u.sizes[kept.Name]
			size.KeptBytes = max(size.KeptBytes, kept.Bytes)
			u.sizes[kept.Name] = size
		}
	}
}

func (u *Usage) sum() {
	type charge struct{ prefix, deadLetterQueue string }
	charged := map[charge]bool{}
	keepers := map[*Total][]Size{}
	for key, s := range u.sizes { // order: sums do not depend on it, and add breaks ties by name
		deadLetters := u.sizes[s.DeadLetterQueue]
		deadLetters.KeptBytes = 0 // or one team could erase what a shared queue keeps for all
		for t := range u.covering(wire.ResourceOf(key).Name) {
			t.Queues++
			t.add(s)
			if s.KeptBytes > 0 {
				keepers[t] = append(keepers[t], s)
			}

			isOutside := deadLetters.Bytes > 0 && !strings.HasPrefix(deadLetters.Key, t.Prefix)
			if c := (charge{t.Prefix, deadLetters.Key}); isOutside && !charged[c] {
				charged[c] = true
				t.add(deadLetters)
			}
		}
	}

	for i := range u.totals {
		u.limitKept(&u.totals[i], keepers[&u.totals[i]])
	}
}

func (u *Usage) has(key string) bool { return u.sizes[key].Key != "" }

// covering returns the totals of all quotas that apply to a name.
func (u *Usage) covering(name string) iter.Seq[*Total] {
	return func(yield func(*Total) bool) {
		for _, n := range u.lengths {
			if n > len(name) {
				return
			}
			if t := u.byPrefix[name[:n]]; t != nil && !yield(t) {
				return
			}
		}
	}
}

// mayReject reports whether a leader may reject a request because of this measurement or the next.
func (u *Usage) mayReject() bool {
	return len(u.totals) > 0 || u.hasLowShard || u.hasOverfullQueue || len(u.fullDeadLetters) > 0
}
