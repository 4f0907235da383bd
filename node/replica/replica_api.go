package replica

import (
	"io"
	"time"

	"sqsd/node/admission/flow"
	"sqsd/node/admission/quota"
	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica/budget"
	"sqsd/node/replica/clocks"
	"sqsd/node/replica/fitness"
	"sqsd/node/settings"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Clock is a node's source of time.
type Clock interface {
	// Now is the wall clock. It may be wrong and may jump.
	Now() wire.Time
	// Elapsed is the monotonic time since an arbitrary instant. It never goes back or jumps, but may drift.
	Elapsed() time.Duration
	// WakeAt requests an Advance once Elapsed reaches t, replacing any earlier request. Waking early is harmless.
	WakeAt(t time.Duration)
}

// Clocks is a [clocks.Table] that all replicas of a node share, so that one ping per peer serves every shard.
type Clocks interface {
	Clock(topology.NodeID) clocks.Peer
	SetClock(topology.NodeID, clocks.Peer)
	Ask(id topology.NodeID, tick uint64) bool
}

// Network carries frames between the replicas of a shard and between shards of one node. It is unreliable.
type Network interface {
	// Send sends a frame to a replica, possibly on the same node. The network takes ownership of the frame.
	Send(to topology.NodeID, shard topology.ShardID, frame []byte)
}

// GatheringNetwork is an optional extension of [Network], with which the followers' frames share the bytes of an entry.
type GatheringNetwork interface {
	// SendParts sends head followed by tail as one frame to another node. The network takes ownership of head, which suffices for
	// [ClassifyFrame]. tail is shared and never changes.
	SendParts(to topology.NodeID, shard topology.ShardID, head, tail []byte)
}

// Host receives a replica's failures, log lines and probes.
type Host interface {
	// Fail reports that the replica has stopped permanently, because of a disk error or a broken invariant.
	Fail(shard topology.ShardID, err error)
	// Warnf records a problem that needs an operator.
	Warnf(shard topology.ShardID, format string, args ...any)
	// Logf records a rare event of interest to operators, such as a change of leader.
	Logf(shard topology.ShardID, format string, args ...any)
	// Debugf records an event that is useful only for troubleshooting.
	Debugf(shard topology.ShardID, format string, args ...any)
	// Probe counts a coverage probe: a named rare path that simulations should reach. It is never called on a hot path.
	Probe(name string)
}

// Observer sees what a replica applies. The simulator uses it to check histories.
type Observer interface {
	// Applied is called for every command, in order, on every replica, with the format of its entry. An entry without commands, or whose
	// commands were skipped because too much work was due, is reported as an anonymous tick at the time that it reached.
	Applied(at Position, format codec.Format, cmd wire.Request, result queue.Result)
	// Restored is called when the replica's state was replaced by a snapshot at an index.
	Restored(shard topology.ShardID, index uint64)
	// Viewed is called when the replica opens a view of its state at a backup barrier.
	Viewed(at Position, barrier uint64)
	// Requested is called for every membership change that is requested here. It returns the function to call in place of done.
	Requested(shard topology.ShardID, change MemberChange, done func(error)) func(error)
	// Recovering is called before the replica writes a recovery, which discards the shard's entries that it lacks.
	Recovering(shard topology.ShardID)
	// Committed is called for every entry before its commands are applied.
	Committed(shard topology.ShardID, index, term uint64)
}

// ResponseObserver is an optional extension of [Observer].
type ResponseObserver interface {
	// Responded is called on a command's proposer after Applied, once the callbacks that awaited the result have returned.
	Responded(shard topology.ShardID)
}

// ReadObserver is an optional extension of [Observer].
type ReadObserver interface {
	// Observing must call read, in which the replica reads messages only for the observer. The simulator charges no device time for that.
	Observing(read func())
}

// LeaderObserver is an optional extension of [Observer].
type LeaderObserver interface {
	// Balancing is called when a leader starts to transfer leadership to a better node, which may first have to catch up.
	Balancing(shard topology.ShardID, to topology.NodeID)
	// SendingSnapshot is called when a leader starts a snapshot for a member, or starts it again.
	SendingSnapshot(shard topology.ShardID, to topology.MemberID)
}

// Env holds a replica's dependencies. Clocks, Observer, Hooks and Tracer may be nil; the other fields are required.
type Env struct {
	Clock    Clock
	Network  Network
	Disk     disk.Disk
	Random   io.Reader // source of seeds and nonces; crypto/rand.Reader in production
	Host     Host
	Clocks   Clocks // shared by the node's replicas; may be nil if there is only one
	Observer Observer
	Hooks    hook.Func // set only by the simulator
	Tracer   Tracer    // likewise
}

// Config configures a replica. Start from [DefaultConfig]: [Open] rejects zero timeouts and size limits.
type Config struct {
	Node  topology.NodeID
	Shard topology.ShardID
	// Incarnation is the number of the node's current run, from package identity. It increases with every start and is never 0.
	Incarnation uint64
	// Shards is the cluster's initial shard count. It is the same on every node and never changes, even after shard splits.
	Shards int
	// Settled returns how many shards hold all their queues, because the splits that added them are complete. It may be nil.
	Settled func() int
	// ClusterFormat returns the newest format that all nodes of the cluster support, or 0 if that is not known yet. It may be nil.
	ClusterFormat func() codec.Format
	// MajorityIsUpgraded reports whether a majority of all nodes is known to support codec.ServedFormat. It may be nil.
	MajorityIsUpgraded func() bool
	// Peers are the initial voters, including this node; they matter only when the shard is created. With Join, they are instead the nodes
	// to ask for the leader.
	Peers []topology.NodeID
	// Join is set if the node joins an existing shard. Until the leader has sent it a snapshot, the replica only forwards calls.
	Join bool
	// KnownNodes lists all nodes of the cluster. The replica uses it to find the leader after every member that it knows has left the shard.
	// ExpectedNodes omits those that will not return, whose clocks must not count toward a majority. Both may be nil.
	KnownNodes, ExpectedNodes func() []topology.NodeID
	// MayBeFenced reports whether a peer may be about to tell this node that it was declared lost. A sole voter, which needs no peer to lead,
	// serves nothing meanwhile. It may be nil.
	MayBeFenced func() bool
	// Account and Region appear in queue ARNs. A shard changes to them only if all its members are configured alike.
	Account, Region string
	// Settings has the cluster-wide settings, which override the fields that [Config.Effective] sets. It may be nil.
	Settings *settings.Agreement
	// OnUsers is called with the shard's user database when the replica opens and whenever the database changes. It may be nil.
	OnUsers func(queue.Users)
	// OnEvent is called for every change to a message that the replica applies. It may be nil.
	OnEvent func(queue.Event)
	// OnDiverged is called when Status.Diverged becomes true. It must not block, and may be nil.
	OnDiverged func()
	// OnBlocksSnapshot is called at every tick while Status.BlocksSnapshot is true. It must not block, and may be nil.
	OnBlocksSnapshot func()
	// Authorize returns an error if the caller is denied the request. policy is the queue's policy; it is empty if the queue has none or the
	// request has no wire.Access. If the function is nil, every request is allowed.
	Authorize func(req wire.Request, policy string) *wire.Error
	// AuthorizeCopy reports whether a queue with a policy accepts messages from a topic. If it is nil, every queue does.
	AuthorizeCopy func(topic, queue, policy string) bool
	// OnDeniedCopy is called on the leader for each copy that AuthorizeCopy denies, if its queue exists. It must not block, and may be
	// nil. With AcceptDenied, the queue accepts such a copy nevertheless.
	OnDeniedCopy func(topic, queue, policy string)
	AcceptDenied bool
	// Limits are stamped on the entries that this replica proposes.
	Limits queue.Limits
	// Format is the newest format that this node reads and writes. Newer data is rejected.
	Format codec.Format

	// Tick is raft's tick. A leader sends a heartbeat every tick.
	Tick time.Duration
	// ElectionTicks is the election timeout in ticks. Raft randomizes the actual timeout between 1 and 2 times this value.
	ElectionTicks int
	// CallTimeout is how long one attempt of a call may wait beyond its WaitTimeSeconds. [Config.LongestRequest] has the total.
	CallTimeout time.Duration
	// MaxSkew is how far the local clock may be from cluster time and still stamp entries. It also bounds the round trip of a clock reading.
	MaxSkew time.Duration
	// HoldExpiry postpones the expiry of messages for that long after the node's start, in the shards that it leads.
	HoldExpiry time.Duration
	// TrustClock makes a single-node server expire messages by its clock at once, even after a long downtime or a step.
	TrustClock bool
	// MaxEntryBytes bounds the total size of the commands in a log entry, apart from one larger command and a few small ones.
	MaxEntryBytes int
	// MaxPendingBytes bounds the commands that wait to be proposed or applied; further calls are rejected. One command may exceed it: any
	// when nothing else is pending, or another shard's batch. The send windows keep a shard below it, except under load from nodes that
	// have none.
	MaxPendingBytes int
	// MaxQueueBytes is the size at which a queue rejects sends, unless its wire.SizeLimitTag sets another. 0 means no limit.
	MaxQueueBytes uint64
	// MaxPendingCopies is the backlog of copies for one shard at which the topics with subscribers there reject messages.
	MaxPendingCopies uint64
	// SmallQueueBytes is the size below which a queue accepts sends while disks are low on space, but not full.
	SmallQueueBytes uint64
	// Meter has the quotas and the sizes of other shards' queues. It is shared by all replicas of the node, and may be nil.
	Meter *quota.Meter
	// Time is shared by all replicas of the node. It may be nil.
	Time *clocks.SharedTime
	// Budget is shared by all replicas of the node. It may be nil.
	Budget *budget.Budget
	// Fitness is shared by all replicas of the node. If it is nil, the node never regards itself as slow.
	Fitness *fitness.Monitor
	// LeaderZoneOf returns a node's zone if that is one of the cluster's leader zones, and otherwise "". It must not block, and may be nil.
	LeaderZoneOf func(topology.NodeID) string
	// Flow is the node's flow control. If it is nil, responses are not limited.
	Flow *flow.Controller
	// Post calls a function on the event loop of a shard's replica, and then lets the replica advance. It is required with Flow.
	Post func(topology.ShardID, func(*Replica))
	// AwaitShard reports whether the node has yet to open an added shard. If so, it calls opened from a task if that happens soon. It does
	// not block, and may be nil. It requires Post.
	AwaitShard func(shard topology.ShardID, opened func()) (waits bool)
	// LogCacheBytes is the size of the in-memory cache of recent log entries, which always holds at least one. For followers
	// that are further behind, entries are read from the disk.
	LogCacheBytes int
	// CheckpointBytes is the log volume after which the replica syncs the state store and truncates the log.
	CheckpointBytes int
	// KeepEntries and KeepBytes bound the applied entries that a truncation keeps even if no member lags.
	KeepEntries uint64
	KeepBytes   int
	// RetainEntries is how many entries a member may miss and still catch up from the log, provided that they are smaller than the state.
	RetainEntries uint64
	// DiskSpace returns the free bytes of the disk and its reserve, and StateSize the disk space of a key range in the state store. Either
	// may be nil.
	DiskSpace func() (free, reserve uint64)
	StateSize func(lo, hi []byte) uint64
	// StateBatchKeys is how many written keys are buffered before they go to the state store, which happens at the next tick at the latest.
	// A single entry may write more.
	StateBatchKeys int
	// LinkedBodyBytes is the size from which a body stays in the log's files, instead of being copied into the state store. 0 means never.
	LinkedBodyBytes int
	// SnapshotChunkBytes is the chunk size for snapshots and for queues that a shard split copies. It must not change when a node
	// restarts, because a peer may hold part of a snapshot.
	SnapshotChunkBytes int
	// Throttle rate-limits catch-ups and shard splits: given the bytes just sent, it returns the delay before the next chunk. All replicas of
	// a node share it. It may be nil.
	Throttle func(bytes int) time.Duration
	// PageKeys is the page size for reads of a queue's ordered sets; see queue.Config.
	PageKeys int
}

// Call is one client request. The caller fills in the exported fields and does not touch them afterwards.
type Call struct {
	Request wire.Request
	// Waited is how long the request has already waited on this node, for admission or in earlier calls. It may grow after a redirect.
	Waited time.Duration
	// Done is called exactly once, on the replica's thread, unless the replica fails first.
	Done func(Result)
	// Trace, if not nil, records the call's stages until Done.
	Trace *Trace
	// Memory is set before Done if the response has messages and Config.Flow is set. The caller releases it along with the response.
	Memory *flow.Ticket

	callState
}

// Result is the outcome of a call.
type Result struct {
	Response wire.Response
	// Exactly one of Response and Err is set. With ServiceUnavailable the outcome may be unknown.
	Err *wire.Error
	// At is the call's linearization point in the shard's history. It is zero when Err is ServiceUnavailable.
	At Position
}

// Position is a point in a shard's history.
type Position struct {
	Shard topology.ShardID
	Index uint64 // index of the log entry
	Sub   uint32 // index of the command within the entry
	// Read is true if the call was not logged, and is ordered after the entry's last command.
	Read bool
	// Time is the queue time at this position.
	Time wire.Time
	// Proposer, Boot and Seq uniquely identify the proposed command. They are zero for reads.
	Proposer topology.NodeID
	Boot     uint64
	Seq      uint64
}

// DefaultConfig returns settings for production, to be completed with Node, Shard, Incarnation, Shards, Peers, Account and Region.
func DefaultConfig() Config {
	return Config{
		Limits:             queue.DefaultLimits(),
		Format:             codec.NewestFormat,
		Tick:               150 * time.Millisecond,
		ElectionTicks:      5,
		CallTimeout:        5 * time.Second,
		MaxSkew:            500 * time.Millisecond,
		MaxEntryBytes:      1 << 20,
		MaxPendingBytes:    64 << 20,
		MaxPendingCopies:   1_000_000,
		LogCacheBytes:      4 << 20,
		CheckpointBytes:    16 << 20,
		KeepEntries:        5000,
		KeepBytes:          64 << 20,
		RetainEntries:      budget.MaxRetainedEntries / 2,
		StateBatchKeys:     1000,
		LinkedBodyBytes:    32 << 10,
		SnapshotChunkBytes: 256 << 10,
	}
}
