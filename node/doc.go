// Package node implements a replica: one node's member of one shard. A shard is a raft group (etcd's RawNode) whose state machine is a set
// of SQS queues (package queue).
//
// A replica is a passive, deterministic object. It has no goroutines, timers, sockets or files: its clock, network, disk and randomness are
// injected through [Env]. The server runs it on an event loop, and the simulator runs the same code from a seed.
//
// # The event loop
//
// The host records events, then calls [Replica.Advance], which does all the work and produces the effects:
//
//	events                                               effects
//	Submit, Cancel           client requests             Call.Done
//	Deliver                  frames from peers    ──►    Network.Send
//	ChangeMembers, Drain     operator actions   Advance  writes to the Disk
//	timer, disk completions                              Clock.WakeAt
//
// One Advance proposes all waiting commands as a single log entry, persists what raft appends, sends messages, applies committed entries
// and responds to requests. Recording many events before each Advance makes their commands share one fsync (group commit).
//
// The host must guarantee that:
//   - Only one goroutine at a time calls into a replica. Replicas share only [Clocks], a [Budget], Config.Flow and Config.Fitness, so
//     they may run in parallel.
//   - Advance follows every event before the loop goes idle, and [Replica.Save] precedes closing the disk.
//   - No frame passes between two nodes until both have completed the handshake of package identity and are admitted. Config.Incarnation
//     comes from that package.
//   - The disk keeps the contract of package disk. The network needs no guarantees: it may drop, duplicate, delay and reorder frames.
//   - The process exits after Host.Fail. A failed replica does nothing more and responds to no request.
//
// # The life of a request
//
// [Route] picks the shard from the queue name, and the host submits a [Call] to the local replica. call.go follows it from there, step by
// step: a follower forwards it to the leader, which turns it into an operation. A read waits for a ReadIndex confirmation. A write is
// authorized and joins the next log entry; once a quorum has synced the entry, every replica applies it, and the leader responds. A receive
// is a write if messages are visible; otherwise it is a read, and then a long poll.
//
// A command is proposed at most once. If it may have been proposed, the replica never retries it: the call ends with its result, or with
// ServiceUnavailable if the outcome is not known in time. Only a call that was certainly not proposed moves on to the next leader.
//
// # Terms
//
//   - Queue time is the state machine's replicated clock. Only log entries advance it; a tick command does nothing else. Raft's ticks
//     (Config.Tick) are unrelated.
//   - An incarnation is one run of a node, numbered durably. A boot is a random nonce that a replica draws when it opens.
//   - A generation is one version of a shard's state on disk. Each incoming snapshot is written into a new one.
//   - A barrier is a numbered position in every shard's log. The states at one barrier form a consistent backup.
//   - A transfer moves messages to a queue in another shard. A leadership transfer is always called that in full.
//   - A reservation is a claim on visible messages by a receive that is proposed but not yet applied.
//   - A copy is a topic's message on its way to a subscribed queue. It waits in an outbox until that queue's shard accepts it.
//   - A delivery hands a message to a consumer. Identifiers such as Config.MaxPendingDeliveries and deliveryWait, however, refer to copies.
//   - A window is a pool of bytes in package flow that bounds work in progress. An operation has room in it while it holds a ticket.
//   - A reprieve is the part of a shard's state that postpones the expiry of messages while the time is in doubt.
//   - A probe is a named rare path. The simulator counts probes to show that its seeds reach them.
//
// # Related packages
//
//	node/daemon      a whole node; its package comment lists the other parts
//	node/host        the replicas of one node, and the routing of requests to them
//	node/queue       the state machine
//	node/flow        the memory budget and admission control
//	node/hook        rare branches that the simulator can force
//	node/fitness     detection of slow and unstable nodes
//	node/fanout      filter policies and envelopes of topics
//	node/iam         access policies
//	node/quota       quotas, and the sizes of other shards' queues
//	node/store       the raft log, the state, and their records on disk
//	node/disk        the key-value store interface, with Pebble and in-memory implementations
//	node/identity    detection of lost and rolled-back disks
//	node/salvage     check, export and repair of a stopped node
//	node/controller  the node registry, replica placement and rebalancing
//	node/topology    node, shard and member ids; shard membership
//	node/codec       binary encoding and format versions
//
// # Files
//
// The raft loop:
//
//	api.go            Config, Env, Call, Result
//	replica.go        Replica and Open
//	budget.go         limits that the replicas of a node share
//	advance.go        events, Advance, raft's Ready, log writes
//	committed.go      committed entries that wait for a prefetch
//	due_budget.go     an entry's share of the disk for expiry and move tasks
//	apply.go          applying committed entries
//	background.go     reads that run off the event loop
//	tick.go           periodic work and timers
//	checkpoint.go     syncing the state and truncating the log
//	retention.go      retaining the log for members that lag
//	status.go         status for health checks and metrics
//	probe.go          coverage probes
//	space.go          behavior when disk space is low
//
// Calls, on any replica:
//
//	service.go        the request layer on top of the raft loop
//	call.go           the stages of a call, from arrival to response
//	deadline.go       how long a call may wait
//	call_table.go     the open calls
//	call_format.go    the encoding of requests, which the shard's format limits
//	forward.go        finding the leader; calls that were forwarded to it
//	sync_notice.go    responding as a follower, without waiting for the leader's response
//	release.go        releasing messages that no client has received
//	credit.go         flow control of responses, from the leader to the client
//	trace.go          per-request traces, for /trace and for the simulator
//
// Requests, on the leader:
//
//	forwarded.go      forwarded calls and their deduplication
//	operation.go      the state that all requests share
//	access.go         authorization
//	read.go           linearizable reads
//	confirm.go        ReadIndex confirmations
//	command.go        writes
//	admit.go          rejecting sends for size limits, quotas and lack of disk space
//	propose.go        batching commands into log entries
//	pipeline.go       when an entry may follow those in flight
//	dedup.go          deduplication of sends that an SDK retries
//	receive.go        ReceiveMessage
//	room.go           waiting for room in a flow-control window
//	unread.go         reading cold messages after their receive is applied
//	publish.go        publishing to topics: waiting for the copies to arrive
//	polls.go          long polls
//
// Work across shards:
//
//	multi_shard.go    routing; requests that involve several shards
//	shard_calls.go    calls to other shards
//	sharding.go       which shard holds a queue (linear hashing)
//	split.go          moving queues to a new shard
//	split_format.go   waiting for the new shard's format upgrade
//	split_throttle.go slowing sends that would outpace a queue's copy
//	transfer.go       moving messages to another shard
//	view.go           the state at a backup barrier
//
// Leadership:
//
//	leader.go         leader changes; all leadership transfers, by the rule in internal/leadership
//	preference.go     the preferred leader, the leader zones and the order of campaigns
//	failover.go       fast election after the leader's process exits
//	quiesce.go        quiescing idle shards
//	sole_voter.go     a restarted sole voter's wait for peers that could fence it
//
// Time:
//
//	clock.go          the leader's time
//	cluster_time.go   the node's time, from the clocks of all nodes
//	reprieve.go       postponing expiry while the time is in doubt
//	expiry_log.go     logging expired messages
//	ping.go           peer liveness and clock offsets
//
// Frames between replicas:
//
//	frames.go         the wire format between replicas
//	frame_class.go    which frames are urgent, and which may be discarded
//	frame_trace.go    frames as text
//	peers.go          sending and validating raft messages; detection of rolled-back peers
//	raft_frame.go     the encoding of raft messages
//
// Snapshots:
//
//	snapshot_send.go  sending snapshots
//	snapshot.go       receiving snapshots
//	snapshot_space.go whether a snapshot fits on the disk
//
// Membership:
//
//	member_change.go  adding, promoting and removing members
//	rejoin.go         rejoining a shard after removal
//	recover.go        continuing a shard that has lost its quorum
//	catch_up.go       the progress of members that are far behind
//
// What the replicas must agree on:
//
//	format.go         format upgrades
//	namespace.go      agreeing on the account and region
//	settings.go       following the cluster's settings
//	checksum.go       detecting a diverged replica
//	fork.go           detection of a leader that lacks committed entries
package node
