package node

import (
	"io"
	"time"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// The identifiers and the membership of package topology, under the names that users of a replica need.
type (
	NodeID   = topology.NodeID
	ShardID  = topology.ShardID
	MemberID = topology.MemberID
	Members  = topology.Members
	Claim    = topology.Claim
)

// Clock is a node's time. Both readings are taken by the host when asked.
type Clock interface {
	// Now is the wall clock. It may be wrong and may jump.
	Now() wire.Time
	// Elapsed is the time since some fixed instant. It never goes back and does not jump, but may drift.
	Elapsed() time.Duration
	// WakeAt asks for an Advance once Elapsed has reached t, replacing any earlier request.
	WakeAt(t time.Duration)
}

// Network carries frames between the replicas of a shard and between shards of one node. It is unreliable.
type Network interface {
	// Send sends a frame to a replica. The frame belongs to the network from then on.
	Send(to NodeID, shard ShardID, frame []byte)
}

// Host receives what is neither a message nor a write.
type Host interface {
	// Fail says that the replica has stopped for good, because of a disk error or a broken invariant.
	Fail(shard ShardID, err error)
	// Logf records a rare event of interest to operators, such as a change of leader.
	Logf(shard ShardID, format string, args ...any)
	// Debugf records what only those want to know who look for the reason of something.
	Debugf(shard ShardID, format string, args ...any)
	// Mark counts a rare situation by name (coverage marks). It is called on rare paths only.
	Mark(name string)
}

// Observer sees what a replica applies; simulations check histories with it. It may be nil.
type Observer interface {
	// Applied is called for every command, in order, on every replica. result is the command's answer, and format that of its entry.
	// An entry without commands, or whose commands are passed over because too much was due, counts as a tick, of nobody, at the time that
	// it reached.
	Applied(at Position, format Format, cmd wire.Request, result queue.Result)
	// Wrote is called behind entries that were applied together, with the number of their writes to the state.
	Wrote(shard ShardID, writes int)
	// Restored is called when the replica's state was replaced by a snapshot at an index.
	Restored(shard ShardID, index uint64)
	// Committed is called for every entry, of a term, before its commands are applied.
	Committed(shard ShardID, index, term uint64)
}

// Env is everything a replica touches.
type Env struct {
	Clock    Clock
	Network  Network
	Disk     disk.Disk
	Random   io.Reader // source of seeds and nonces; crypto/rand.Reader in production
	Host     Host
	Clocks   Clocks // shared by the replicas of the node; nil if there is one
	Observer Observer
}

// Config configures a replica.
type Config struct {
	Node  NodeID
	Shard ShardID
	// Incarnation is the number of the node's incarnation, which rises with every start: see Identity.
	Incarnation uint64
	// Shards is the number of shards that the cluster began with, the same on every node and for ever.
	Shards int
	// Peers are the voters of a shard when it is created, this node among them. They count only then. Where the node joins they are
	// others that can tell it who leads.
	Peers []NodeID
	// Join says that the node joins an existing shard. If its disk does not have the shard yet, it takes no part until the
	// leader has sent it a snapshot, but for passing on calls.
	Join bool
	// Known are the nodes that this one knows of. One of them can tell who leads a shard that has moved away from all that this replica has
	// met. It may be nil.
	Known func() []NodeID
	// Account and Region appear in queue ARNs.
	Account, Region string
	// Users is told the document of users of the shard, at the start and whenever it has another one. It may be nil.
	Users func(queue.Users)
	// Judge says why the caller of a client's request may not have it carried out, or nil. policy is that of the queue that the request
	// is about; it is empty if the queue has none, and if the request has no wire.Access. If Judge is nil everybody may do everything.
	Judge func(req wire.Request, policy string) *wire.Error
	// Limits are stamped on the entries that this replica proposes.
	Limits queue.Limits
	// Format is the newest format that this node reads and writes. It refuses newer ones.
	Format Format

	// Tick is raft's tick. A leader sends a heartbeat every tick.
	Tick time.Duration
	// ElectionTicks is how many ticks without a leader start an election; the actual wait is 1 to 2 times that.
	ElectionTicks int
	// CallTimeout bounds how long a call waits beyond its WaitTimeSeconds before it is answered ServiceUnavailable.
	CallTimeout time.Duration
	// MaxSkew is how far a node's clock may be from its peers' for it to lead.
	MaxSkew time.Duration
	// MaxEntryBytes bounds the commands of one log entry together (a single larger command still goes alone).
	MaxEntryBytes int
	// MaxPendingBytes bounds the commands that wait to be proposed or applied. If there are more, calls are refused. A single
	// larger command is still proposed alone, so that it does not wait for ever.
	MaxPendingBytes int
	// LogCacheBytes is how many bytes of the shard's newest log entries stay in memory, at least one entry. For followers
	// that are further behind, entries are read from the disk.
	LogCacheBytes int
	// CheckpointBytes is how many bytes of log make the replica sync the state store and trim the log behind it.
	CheckpointBytes int
	// KeepEntries is how many applied entries the log keeps for slow followers when it is trimmed, at most, and KeepBytes how
	// many bytes of them. For a follower that was sent a snapshot, the entries after that are kept until it has caught up, up to 4
	// GiB.
	KeepEntries uint64
	KeepBytes   int
	// StateBatchKeys is how many written keys stay in memory before the state store gets them, which is at the next tick at the
	// latest. A single entry may write more.
	StateBatchKeys int
	// SnapshotChunkBytes bounds the frames that snapshots are sent in, and the parts of a queue that changes its shard.
	SnapshotChunkBytes int
	// Pace is told how many bytes of a snapshot, or of a queue that changes its shard, were sent, and says how long to wait with the next ones.
	// All replicas of a node have the same. It may be nil.
	Pace func(bytes int) time.Duration
	// PageKeys is how many elements of an ordered set of a queue are read at a time: see queue.Config.
	PageKeys int
}

// Call is one client request. The caller fills in the exported fields and does not touch them afterwards.
type Call struct {
	Request wire.Request
	// Done is called exactly once, on the replica's thread, unless the replica fails first.
	Done func(Result)
	// Trace gets the stages of the call's way until Done, unless it is nil.
	Trace *Trace

	callState
}

// Result is the outcome of a call.
type Result struct {
	Response wire.Response
	// Err is nil exactly if Response is not. With ServiceUnavailable the outcome may be unknown.
	Err *wire.Error
	// At is the place in the shard's history where the call took effect: its linearization point.
	// It is zero when Err is ServiceUnavailable.
	At Position
}

// Position is a place in a shard's history.
type Position struct {
	Shard ShardID
	Index uint64 // of the log entry
	Sub   uint32 // of the command in the entry
	// Read says that the call took effect after the entry's last command, without being in the log.
	Read bool
	// Time is the replicated time there.
	Time wire.Time
	// Proposer, Boot and Seq identify the proposed command: unique for ever. They are zero for reads.
	Proposer NodeID
	Boot     uint64
	Seq      uint64
}

// DefaultConfig returns settings for production, to be completed with Node, Shard, Incarnation, Shards, Peers, Account and Region.
func DefaultConfig() Config {
	return Config{
		Limits:             queue.DefaultLimits(),
		Format:             NewestFormat,
		Tick:               150 * time.Millisecond,
		ElectionTicks:      5,
		CallTimeout:        5 * time.Second,
		MaxSkew:            500 * time.Millisecond,
		MaxEntryBytes:      1 << 20,
		MaxPendingBytes:    64 << 20,
		LogCacheBytes:      4 << 20,
		CheckpointBytes:    16 << 20,
		KeepEntries:        5000,
		KeepBytes:          64 << 20,
		StateBatchKeys:     1000,
		SnapshotChunkBytes: 256 << 10,
	}
}
