// Package hook lets the simulator force branches that are legal but rare, as FoundationDB's BUGGIFY does.
//
// A point belongs where a node may decide either way without breaking a guarantee. It must never affect the result of applying an entry,
// because each replica decides for itself. Ask for it last in a condition, so that it fires only if it changes the outcome.
package hook

// Point names a branch. Plans record the name, so it never changes.
type Point string

// The points.
const (
	ShortEntry    Point = "short-entry"    // an entry takes only the first of the waiting commands
	FillPipeline  Point = "fill-pipeline"  // an entry is pipelined although batching would be faster
	DropProposal  Point = "drop-proposal"  // raft drops a pipelined entry
	ExtraTick     Point = "extra-tick"     // a tick command follows an entry although no timer is due
	RestartRead   Point = "restart-read"   // a ReadIndex round is abandoned for a new one
	RejectForward Point = "reject-forward" // the leader rejects a forwarded call, as a former leader does
	ForgetCalls   Point = "forget-calls"   // the leader forgets completed forwarded calls at once
	ParkChecked   Point = "park-checked"   // a call waits for the next tick after its check of other queues
	ShortListing  Point = "short-listing"  // a listing first asks each shard for one name
	FilterMiss    Point = "filter-miss"    // a Publish misses the cache of filters

	FullWindow     Point = "full-window"     // an operation or transfer queues for capacity in its window
	WithholdCredit Point = "withhold-credit" // a response queues for memory

	EarlySave       Point = "early-save"       // the write buffer goes to the state store before it is full
	EarlyCheckpoint Point = "early-checkpoint" // a checkpoint begins before the log is large
	TruncateLog     Point = "truncate-log"     // a truncation keeps no entry, so a slow follower needs a snapshot

	ResendSnapshotChunk Point = "resend-snapshot-chunk" // a chunk of a snapshot is retransmitted before its timeout
	ShortSplitChunk     Point = "short-split-chunk"     // a chunk of a moving queue has one key
	RestartSplitStep    Point = "restart-split-step"    // a step of a split is retried while it is in flight
	EarlySplit          Point = "early-split"           // a shard splits while it still receives queues, as in releases up to 0.7.0
	ShortTransfer       Point = "short-transfer"        // a transfer to another shard has one message
	RestartTransfer     Point = "restart-transfer"      // it is retried while it is in flight
)

// Func decides whether to force a branch. It is nil in production.
type Func func(Point) bool

// Fires reports whether to take the rare branch at a point.
func (f Func) Fires(p Point) bool { return f != nil && f(p) }

// Limit returns the limit on the size of a batch, or 1 if the point fires.
func (f Func) Limit(p Point, limit int) int {
	if limit > 1 && f.Fires(p) {
		return 1
	}
	return limit
}
