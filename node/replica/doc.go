// Package replica implements a replica: one node's member of one shard. A shard is a raft group (etcd's RawNode) whose state machine is a
// set of SQS queues (package queue).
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
//   - Only one goroutine at a time calls into a replica. Replicas share only [Clocks], Config.Budget, Config.Flow and Config.Fitness, so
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
//   - A delivery hands a message to a consumer.
//   - A window is a pool of bytes in package flow that bounds work in progress. A ticket is an operation's share of a window's capacity.
//   - An expiry deferral is the part of a shard's state that postpones the expiry of messages while the time is in doubt.
//   - A probe is a named rare path. The simulator counts probes to show that its seeds reach them.
//
// # Who owns what
//
// [Replica] is the raft loop, and service the request layer on top of it. Both are made of components, such as leaderView, peerState and
// proposer. Only the file that declares a component assigns its fields, which cmd/internal/lint checks. The components that need nothing
// but values are packages:
//
//	budget               the limits that the replicas of a node share
//	clocks               the node's time, and whether it may expire messages
//	fitness              whether a node is too slow to lead
//	internal/catchup     how much log to retain for members that lag, and how fast they replay it
//	internal/credit      the leases on forwarded responses
//	internal/divergence  whether the replica's state differs from its shard's
//	internal/leadership  when to transfer leadership, and to which voter
//	internal/pipeline    when an entry may follow those in flight
//	internal/polls       the waiting long polls, and reservations
//	internal/sessions    the deduplication of forwarded calls
//	internal/snapshot    the transport of a snapshot's chunks
//
// node/README.md lists the packages above and below the replica.
//
// # Files
//
// The raft loop:
//
//	replica_api.go              Config, Env, Call, Result
//	replica.go                  Replica and Open
//	replica_advance.go          events, Advance, raft's Ready, log writes
//	replica_committed.go        committed entries that wait for a prefetch
//	replica_due_budget.go       an entry's share of the disk for expiry and move tasks
//	replica_apply.go            applying committed entries
//	replica_background_read.go  reads that run off the event loop
//	replica_tick.go             periodic work and timers
//	replica_checkpoint.go       syncing the state and truncating the log
//	replica_log_retention.go    retaining the log for members that lag
//	replica_evict.go            evicting kept messages to free space
//	replica_status.go           status for health checks and metrics
//	replica_coverage_probe.go   coverage probes
//	replica_disk_space.go       behavior when disk space is low
//
// Calls, on any replica:
//
//	call_service.go             the request layer on top of the raft loop
//	call.go                     the stages of a call, from arrival to response
//	call_deadline.go            how long a call may wait
//	call_table.go               the open calls
//	call_format.go              the encoding of requests, and the format that they need
//	call_forward.go             finding the leader; calls that were forwarded to it
//	call_sync_notice.go         responding as a follower, without waiting for the leader's response
//	call_release.go             releasing messages that no client has received
//	call_credit.go              flow control of responses, from the leader to the client
//	call_trace.go               per-request traces, for /trace and for the simulator
//
// Requests, on the leader:
//
//	request_operation.go        the state that all requests share
//	request_authorize.go        authorization
//	request_read.go             linearizable reads
//	request_confirm.go          ReadIndex confirmations
//	request_command.go          writes
//	request_admit.go            rejecting sends for size limits, quotas and lack of disk space
//	request_propose.go          batching commands into log entries
//	request_pipeline.go         when an entry may follow those in flight
//	request_sdk_retry.go        deduplication of sends that an SDK retries
//	request_receive.go          ReceiveMessage
//	request_window.go           waiting for capacity in a flow-control window
//	request_cold_read.go        reading cold messages after their receive is applied
//	request_publish.go          publishing to topics: waiting for the copies to arrive
//	request_long_poll.go        long polls
//
// Work across shards:
//
//	shard_multi.go              routing; requests that involve several shards
//	shard_calls.go              calls to other shards
//	shard_split.go              moving queues to a new shard
//	shard_split_format.go       waiting for the new shard's format upgrade
//	shard_split_throttle.go     slowing sends that would outpace a queue's copy
//	shard_transfer.go           moving messages to another shard
//	shard_backup_view.go        the state at a backup barrier
//
// Leadership:
//
//	leader_view.go              the current leader; leader changes, and when a new leader may serve
//	leader.go                   all leadership transfers, by the rule in internal/leadership
//	leader_preference.go        the preferred leader, the leader zones and the order of campaigns
//	leader_failover.go          fast election after the leader's process exits
//	leader_quiesce.go           quiescing idle shards
//	leader_sole_voter.go        a restarted sole voter's wait for peers that could fence it
//
// Time:
//
//	clock.go                    the leader's time
//	clock_cluster.go            the node's time, from the clocks of all nodes
//	clock_expiry_hold.go        postponing expiry while the time is in doubt
//	clock_expiry_log.go         logging expired messages
//	clock_ping.go               peer liveness and clock offsets
//
// Peers:
//
//	peer.go                     what the replica knows of each other replica
//	peer_rollback.go            detecting a peer whose disk was rolled back
//
// Frames between replicas:
//
//	frame.go                    the wire format between replicas
//	frame_class.go              which frames are urgent, and which may be discarded
//	frame_trace.go              frames as text
//	frame_raft.go               sending and validating raft messages
//	frame_raft_encoding.go      the encoding of raft messages
//
// Snapshots:
//
//	snapshot_send.go            sending snapshots
//	snapshot.go                 receiving snapshots
//	snapshot_space.go           whether a snapshot fits on the disk
//
// Membership:
//
//	member_change.go            adding, promoting and removing members
//	member_rejoin.go            rejoining a shard after removal
//	member_recover.go           continuing a shard that has lost its quorum
//	member_catch_up.go          the progress of members that are far behind
//
// What the replicas must agree on:
//
//	agreement_format.go         the formats that the members announce
//	agreement_upgrade.go        format upgrades
//	agreement_namespace.go      agreeing on the account and region
//	agreement_settings.go       following the cluster's settings
//	agreement_checksum.go       detecting a diverged replica
//	agreement_fork.go           detection of a leader that lacks committed entries
package replica
