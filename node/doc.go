// Package node has the replicas of a node: members of shards whose state machines are queues. They are passive and
// deterministic, so that they run in production and in a simulator.
//
// # The replica
//
// A [Replica] is one member of one shard. It is a single-threaded object that does nothing by itself:
//
//	events in    Submit and Cancel (a client's call), ChangeMembers, Drain and Leave (an operator's),
//	             Deliver (a peer's frame), Gone (a peer's process has ended), Wake (the clock), disk completions
//	effects out  Network.Send, Clock.WakeAt, writes to the Disk, Call.Done
//
// An event is only recorded. [Replica.Advance] then does the work of all recorded events: it proposes the waiting commands as
// one log entry, writes what raft appends to the disk, sends messages, applies committed entries and answers calls. The host
// delivers many events and calls Advance once, so that many commands share one sync: this is the group commit.
//
// # The host's duties
//
//   - All calls into one replica come from one thread at a time. Replicas share nothing but [Clocks];
//     different replicas may run on different threads.
//   - After any event, Advance is called before the thread goes idle. [Replica.Save] is called before the disk is closed.
//   - The node has one [identity.Identity]. Config.Incarnation comes from it. No frame passes between two nodes before they have greeted each
//     other and each has been admitted.
//   - Network may lose, repeat, delay and reorder frames. Frames from a node to itself are delivered like others.
//   - Clock.WakeAt asks for one future call of Wake; a later call of WakeAt replaces it. Waking early is harmless.
//   - Disk keeps the contract of package disk. After a replica has called Host.Fail it does nothing more and answers no
//     calls. The host should end the process.
//
// # The way of a call
//
// A call goes to the replica of its queue's shard ([Route]). If another replica leads, the call is forwarded to that as a
// frame, and the answer comes back the same way. At the leader a read waits for a ReadIndex confirmation, and a command is
// proposed. A receive that finds nothing is a read at first, and then may wait for messages.
//
// A command is proposed at most once. A call whose command may have been proposed is never tried again. It ends with its
// result, or with ServiceUnavailable if the result cannot be known in time. A call that certainly was not proposed goes to
// the next leader.
//
// # Words
//
//   - incarnation: the time from one start of a node to the next, see [identity.Incarnation]. boot: a random number that each replica and each
//     node's process draws when it starts.
//   - replicated time: the state machine's clock. Only log entries advance it. A tick is a command that does nothing else.
//   - generation: one version of a shard's state on disk. Each received snapshot is written into a new one.
//   - cross-shard call: a call from one shard to another one, see shardCalls.
//   - handover: messages that move to a queue of another shard, see handoverTable. Leadership is not handed over but
//     transferred.
//   - reservation: visible messages that a proposed receive may take, see waitList.
//
// # The files
//
// In reading order:
//
//	api.go            what a replica gets and gives: Config, Env, Call, Result
//	replica.go        Replica, and how it is opened
//	advance.go        events, Advance, and raft's Ready
//	tick.go           what is due by time
//	status.go         what operators see of it
//
//	service.go        what carries out calls, on top of the replica
//	call.go           a client's call, from arrival to answer
//	forward.go        calls that go to the leader
//	queries.go        the shard of a request; requests that need queues of several shards
//	shard_calls.go    calls to other shards
//
//	forwarded.go      at the leader: calls that come from other nodes
//	operation.go      what the leader does for a request
//	access.go         whether the caller may do it
//	read.go           reads
//	confirm.go        the confirmation that this node still leads, by ReadIndex
//	command.go        changes of the state
//	propose.go        commands become log entries
//	repeated.go       sends that an SDK repeats
//	receive.go        ReceiveMessage
//	polls.go          receives that wait for messages
//	handover.go       messages that move to other shards
//	home.go           the shards that a queue can live in
//	split.go          queues that go to a later shard
//	trace.go          how far a call has got
//
//	apply.go          committed entries are applied
//	checkpoint.go     the state is made durable, and the log trimmed
//
//	leader.go         who leads, and transfers of leadership
//	sleep.go          a shard in which nothing happens
//	succession.go     a new leader when the process of the old one has ended
//	clock.go          the leader's time
//	ping.go           measurements of the peers' clocks, once for all replicas of a node
//	space.go          a disk that is nearly full
//	member_change.go  changes of the members
//	comeback.go       a node that comes back to a shard
//	view.go           what a shard held at a cut, for backups
//	format.go         the format of a shard, and how it is raised
//
//	frames.go         frames between replicas
//	peers.go          raft messages; peers whose disk is an older copy
//	snapshot.go       snapshots that are received
//	snapshot_send.go  snapshots that are sent
package node
