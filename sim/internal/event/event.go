package event

import (
	"errors"
	"time"

	"sqsd/model"
	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/recovery"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Bus has a feed for each kind of event.
type Bus struct {
	// Machines.
	Started Feed[Start]           // a process has started, and is about to open its data
	Opened  Feed[topology.NodeID] // a machine's node serves peers and clients
	Ready   Feed[topology.NodeID] // it has passed its first readiness check since the start
	Leaving Feed[topology.NodeID] // it has transferred its leaderships, and drains its connections
	Crashed Feed[topology.NodeID] // its process has ended, gracefully or not
	Wiped   Feed[topology.NodeID] // its data is gone, and it continues under a new ID
	Healed  Feed[topology.NodeID] // all its faults must end now

	DiskReplaced Feed[topology.NodeID] // a machine has got an empty disk, or an earlier copy of its own

	// Replicas. One that a recovery has fenced reports neither entries nor commands.
	ReplicaOpening    Feed[Replica] // precedes all other events of the replica in this boot
	ReplicaOpened     Feed[Progress]
	Advanced          Feed[Progress] // a replica has finished a round of work
	Balancing         Feed[Transfer]
	LeaderChanged     Feed[Progress] // it has begun or ceased to lead
	Probed            Feed[Probe]
	RaftSent          Feed[RaftMessage]
	NoticeSent        Feed[Replica] // a leader has told a follower that it has synced an entry
	Applying          Feed[Entry]   // a replica is about to apply the commands of a committed entry
	Applied           Feed[Command]
	CallbacksRan      Feed[Callbacks]
	StateSaved        Feed[StateWrite]
	SnapshotStarted   Feed[SnapshotStart]
	ChunkSent         Feed[Chunk]
	SnapshotChunk     Feed[Replica] // a replica stores a chunk of an incoming snapshot
	SnapshotWriting   Feed[Replica] // a replica syncs a part of an incoming snapshot
	SnapshotInstalled Feed[Snapshot]
	Viewed            Feed[View]

	// Raft groups. Package check derives these from the first replica that gets there.
	Committed       Feed[Command] // precedes the command's addition to the canonical log
	GroupAdvanced   Feed[Progress]
	MembersChanged  Feed[Members]
	RegistryChanged Feed[*controller.Registry]
	RegistryReset   Feed[struct{}] // a recovery continues from an older version, before it has rolled back any group

	// Membership.
	ChangeRequested Feed[Change]
	ChangeAccepted  Feed[Change] // the replica has advanced without rejecting the request
	ChangeFinished  Feed[Change]
	ReplicaRemoved  Feed[Replica]         // a replica that knows of its removal has advanced
	NodeRemoved     Feed[topology.NodeID] // the operator was told that the removal of this node ID is complete

	// Recovery.
	RecoveryConfirmed Feed[*recovery.Plan]
	Recovering        Feed[Replica] // the replica is about to make its log that of the shard
	RolledBack        Feed[Rollback]
	Discarded         Feed[model.Commit] // a command that the rollback undoes
	ShardsImported    Feed[Import]
	Quarantined       Feed[topology.NodeID] // a machine quarantines its data to rejoin; Wiped follows
	QuarantineDeleted Feed[topology.NodeID]

	// Clients.
	Sent      Feed[*model.Operation]
	Arrived   Feed[Request]
	Responded Feed[Response] // the response may still be lost
}

// Start is the start of a node's process.
type Start struct {
	Machine topology.NodeID
	Format  codec.Format // the newest that its binary supports
}

// Replica identifies a machine's replica of a shard or of the control group.
type Replica struct {
	Machine topology.NodeID
	Shard   topology.ShardID
}

// Progress is a replica between two rounds of work. Its pointers are valid only during the event.
type Progress struct {
	Replica
	Status *replica.Status
	State  *replica.Replica // for read-only queries
}

// Probe is a coverage probe that a replica has hit. Its Shard is that of the advancing replica, or 0 if none is advancing.
type Probe struct {
	Replica
	Name replica.Probe
}

// Entry is a committed log entry.
type Entry struct {
	Replica
	Index, Term uint64
	Reads       int // the reads of all stores so far
}

// Command is a command that a replica has applied.
type Command struct {
	Replica
	At      replica.Position
	Request wire.Request
	Result  queue.Result
	Commit  *model.Commit // the same command in the terms of package model
	Reads   int           // the reads of all stores so far
}

// Callbacks is the work that a command's result triggers on its proposer, before the next command is applied.
type Callbacks struct {
	Replica
	Reads int // the reads of all stores so far
}

// StateWrite is the batch with which a replica saves the entries that it has applied since the previous one.
type StateWrite struct {
	Replica
	Writes int
}

// Transfer is a leadership transfer that has begun.
type Transfer struct {
	Replica
	To topology.NodeID
}

// SnapshotStart is a snapshot that a leader has begun to send.
type SnapshotStart struct {
	Replica
	To topology.MemberID
}

// Snapshot is a snapshot that has replaced a replica's state.
type Snapshot struct {
	Replica
	Index uint64
}

// View is a replica's state at a backup barrier.
type View struct {
	At      replica.Position
	Barrier uint64
}

// Members is a change of a group's voters or learners.
type Members struct {
	Shard         topology.ShardID
	Before, After topology.Members
}

// Change is a membership change that a replica was asked for.
type Change struct {
	Replica
	replica.MemberChange
	Err error // the outcome, once it has finished
}

// IsRemoved reports whether a finished change confirms the removal of its member.
func (c Change) IsRemoved() bool {
	return c.Kind == replica.RemoveMember && (c.Err == nil || errors.Is(c.Err, replica.ErrWasRemoved))
}

// Rollback is the loss of a group's entries after Kept, by a recovery.
type Rollback struct {
	Shard     topology.ShardID
	Kept      uint64
	Forgotten bool // no survivor knew the group, so the recovery undoes its creation
}

// Import is the successful import of a backup into shards that a recovery has restarted empty.
type Import struct {
	Backup model.Backup
}

// Request is a client's operation at a machine.
type Request struct {
	Op      *model.Operation
	Machine topology.NodeID
}

// Since returns when the client sent the request.
func (r Request) Since() time.Duration { return time.Duration(r.Op.Call) }

// Response is a node's response to a request.
type Response struct {
	Request
	Result     replica.Result
	ByShutdown bool // a stopping node has ended a receive without messages, and without asking a shard
}
