package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica/budget"
	"sqsd/node/replica/clocks"
	"sqsd/node/replica/fitness"
	"sqsd/node/replica/internal/divergence"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/settings"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// Replica is one member of one shard; see the package comment.
//
// Only the log and the state are durable, and the other fields are volatile or derived from them. The invariants below hold between
// Advances, unless the replica has failed.
type Replica struct {
	// cfg is the configuration in effect: configured, with the cluster's settings in place of the node's. It may change at the start of
	// any Advance.
	cfg Config
	// configured is the configuration that was passed to Open. It never changes.
	configured Config
	// settings is the view of the cluster's settings that cfg follows. It is nil before the first Advance, and without Config.Settings.
	settings *settings.View
	// env holds the clock, network and disk. Its Clocks is never nil.
	env Env
	// boot is a random nonce, drawn in Open. It marks this replica's entries and calls, so that neither is mistaken for one from before a
	// restart.
	boot uint64
	// failed is the error that has stopped the replica. It is never cleared, and Advance does nothing once it is set.
	failed error

	// Raft and its log.

	// member is this replica's raft id. It changes only when the replica is reopened, after a removal or a recovery.
	//
	// Invariant: member.Node() == cfg.Node.
	member topology.MemberID
	// rejoining is set while the log is being rewritten for a new member id, by rejoin or Recover. Meanwhile the replica drops its peers'
	// raft messages, handles no Ready and applies nothing.
	rejoining bool
	// raft is the consensus state machine. It does no I/O: handleReady carries out its writes and sends its messages.
	raft *raft.RawNode
	// log holds the entries, the term and the vote. It is raft's Storage.
	log *store.Log
	// lastAtOpen is the log's last index when it was opened. Entries up to it may have been applied and acknowledged before.
	lastAtOpen uint64
	// startState is the vote and the end of the log at that time. Pings carry it, so that peers can detect a rolled-back disk.
	startState startState
	// unsaved is raft's latest hard state if that has not been written yet, and otherwise nil. It joins the next write of persist. No
	// response that depends on its term or vote is sent before that write is durable.
	unsaved *raftpb.HardState
	// unsynced holds the log writes in flight, with the callbacks that wait for them.
	unsynced logWrites
	// appending is scratch space for log writes.
	appending disk.Batch

	// The replicated state.

	// committed holds the entries that are committed, but not applied yet.
	committed committedQueue
	// applied is the index and term of the last applied entry, and the shard's format as of that entry. It advances by one entry at a
	// time, or jumps to a snapshot. Only a rejoin sets it back. While an entry is being applied, it already names that entry.
	applied store.Applied
	// applying names the entry and command being applied. It is zero between entries.
	applying applying
	// machine holds the queues and topics as of applied. A snapshot replaces it, along with state.
	machine *queue.Machine
	// members is the membership as of applied. It is empty while the node waits to join the shard.
	members topology.Members
	// state is the machine's store. It buffers writes, and saves only whole entries, atomically with applied. What is durable may
	// lag behind applied, and a restart replays the rest from the log.
	state *store.State
	// checkpoints decides when the state is synced, so that the log can be truncated.
	checkpoints checkpointer
	// background tracks the reads of the state that run off the event loop.
	background backgroundReads
	// divergence compares the state with the other replicas', and records whether this one has diverged.
	divergence divergence.Detector
	// views are the backups that wait for this replica to reach their barrier.
	views []awaitedView
	// barrier is the highest backup barrier in the commands that this replica has admitted as a leader. It never decreases. The replica
	// stamps its entries with at least this barrier.
	barrier uint64

	// Events since the last Advance, each in order of arrival. takeEvents consumes them.

	submitted []*Call           // from Submit
	canceled  []*Call           // from Cancel
	frames    []inFrame         // from Deliver
	exited    []topology.NodeID // from PeerExited
	// completions are the callbacks of finished disk operations and waits. A follower that lags keeps them for a later Advance, which
	// withholds its acknowledgements; see shouldYield and lagsBehindDisk.
	completions []func()
	// yielded is set if the last Advance ended early, between two batches of a follower's backlog; see shouldYield.
	yielded bool

	// Leadership.

	// lead is what the replica knows of the current term and its leader.
	lead leaderView
	// succession records the leadership transfers that this replica has started or accepted. leader.go updates it.
	succession leadership.Transfers
	// lostLeader is the leader that exited or fell silent, until the next one is known. Otherwise it is 0.
	lostLeader topology.NodeID
	// shutdown, space and drained are the host's reasons why this node should not lead; see PrepareStop, SetSpace and Drain.
	shutdown shutdown
	space    Space
	drained  bool

	// Peers and membership.

	// peers has an entry for every node that the replica has dealt with, member or not. Entries are created by peer, and never deleted.
	// Nothing may depend on the order of the map.
	peers map[topology.NodeID]*peerState
	// changes holds the membership changes that were requested here.
	changes changeTable
	// catchUps has the members that are far behind. It is empty unless this replica leads.
	catchUps map[topology.NodeID]*catchUp
	// snapshots holds the snapshots that are being sent and received.
	snapshots snapshotTable
	// coder is reused for the most frequent frames, to avoid allocations.
	coder codec.Coder

	// Formats and namespaces.

	// formats has what the members have announced to this replica, and upgrade what it has proposed. Both are reset whenever the replica
	// becomes the leader.
	formats formatTable
	upgrade upgradeState
	// leaderFormat is the newest format that a leader has reported for the shard, or 0. It never decreases. It may be ahead of
	// applied.Format on a replica that lags, and on a node outside the shard.
	leaderFormat codec.Format
	// formatHeard is when a leader last reported the format, on the monotonic clock.
	formatHeard time.Duration
	// warnedOfFormat is set once the wait for the upgrade to codec.ServedFormat was logged.
	warnedOfFormat bool
	// namespaces supports the agreement on the account and region. The result is in the machine.
	namespaces namespaceTable

	// Time.

	// clock counts raft's ticks, and has the time with which a leader stamps its entries.
	clock replicaClock
	// time is cluster time, which all replicas of the node share. Its SharedTime is never nil.
	time timeKeeper
	// expired counts the expired messages that have yet to be logged.
	expired expiryLog

	// usage is what this replica has charged to Config.Budget. Each tick updates it.
	usage budget.Usage

	// service is the request layer. It points back to this replica.
	service service
}

type inFrame struct {
	from  topology.NodeID
	bytes []byte
}

// Open opens a replica on its disk, and creates it if the disk does not have the shard: as an initial voter, or with Config.Join as a node
// that waits to be added. The error wraps disk.ErrCorrupt if the stored data is inconsistent, and [ErrNewerFormat] if it is newer than
// Config.Format. In both cases the disk is unchanged.
func Open(cfg Config, env Env) (*Replica, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}

	background, _ := env.Disk.State.(disk.Background)
	r := &Replica{
		cfg: cfg, env: env, background: backgroundReads{disk: background}, time: timeKeeper{SharedTime: cmp.Or(cfg.Time, &clocks.SharedTime{})},
	}
	if env.Clocks == nil {
		r.env.Clocks = clocks.Table{}
	}
	if cfg.Fitness == nil {
		r.cfg.Fitness = fitness.New(fitness.Config{Self: cfg.Node, Tick: cfg.Tick, Elapsed: r.elapsed})
	}
	r.configured = r.cfg
	r.cfg = r.cfg.Effective()

	var nonce [8]byte
	if _, err := io.ReadFull(env.Random, nonce[:]); err != nil {
		return nil, fmt.Errorf("read random bytes: %w", err)
	}
	r.boot = binary.BigEndian.Uint64(nonce[:])

	r.peers = map[topology.NodeID]*peerState{}
	if err := r.openMember(); err != nil {
		return nil, fmt.Errorf("shard %d: %w", cfg.Shard, err)
	}

	r.lead = leaderView{term: r.log.HardState().GetTerm()}
	r.startTables()
	cfg.Budget.AddReplica()

	if r.members.IsOnly(cfg.Node) {
		return r, r.raft.Campaign() // a sole voter need not wait for an election timeout
	}
	return r, nil
}

// openMember opens the log and the state, and creates the raft node.
func (r *Replica) openMember() error {
	err := r.openStores()
	if err == nil {
		r.startState, err = startStateOf(r.log)
	}
	if err != nil {
		return err
	}

	r.raft, err = raft.NewRawNode(&raft.Config{
		ID: uint64(r.member), ElectionTick: r.cfg.ElectionTicks, HeartbeatTick: 1,
		Storage: r.log, Applied: r.applied.Index, AsyncStorageWrites: true,
		MaxSizePerMsg: r.appendBytes(), MaxInflightMsgs: 256, MaxInflightBytes: 4 * r.appendBytes(),
		MaxCommittedSizePerReady: r.applyBatchBytes(), MaxUncommittedEntriesSize: uint64(r.cfg.MaxPendingBytes),
		CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true,
		// The replica validates and serializes membership changes itself (member_change.go). Raft's validation silently replaces a rejected
		// change with an empty entry. It also treats a change as pending even if it was dropped for exceeding MaxUncommittedEntriesSize, and then
		// rejects the next one.
		DisableConfChangeValidation: true,
		Logger:                      raftLogger{r},
	})
	return err
}

func (c Config) validate() error {
	switch {
	case c.Node == 0, !c.Join && !slices.Contains(c.Peers, c.Node):
		return fmt.Errorf("node %d is not in the peer list %v", c.Node, c.Peers)
	case c.Incarnation == 0:
		return errors.New("Config.Incarnation must not be 0")
	case c.Format < codec.ServedFormat || c.Format > codec.NextFormat:
		return fmt.Errorf("Config.Format is %d; it must be between %d and %d", c.Format, codec.ServedFormat, codec.NextFormat)
	case len(c.Account)+len(c.Region) > maxNamespaceBytes:
		return fmt.Errorf("Config.Account and Region must not exceed %d bytes together", maxNamespaceBytes)
	case c.Shards < 1:
		return fmt.Errorf("Config.Shards is %d; it must be at least 1", c.Shards)
	case c.Tick <= 0 || c.ElectionTicks < 2 || c.CallTimeout <= 0 || c.MaxSkew <= 0:
		return errors.New("Config.Tick, CallTimeout and MaxSkew must be positive, and ElectionTicks at least 2")
	case c.LogCacheBytes < 0 || min(c.MaxEntryBytes, c.MaxPendingBytes, c.CheckpointBytes, c.SnapshotChunkBytes, c.StateBatchKeys) <= 0:
		return errors.New("the byte and key limits in Config must be positive")
	case c.Flow != nil && c.Post == nil:
		return errors.New("Config.Flow requires Config.Post")
	case c.PageKeys < 0 || c.PageKeys == 1:
		return fmt.Errorf("Config.PageKeys is %d; it must be 0 or at least 2", c.PageKeys)
	}
	return nil
}

// openStores loads the log, the state and the state machine, creating them for a new replica.
func (r *Replica) openStores() error {
	log, found, err := store.OpenLog(r.cfg.Shard, r.env.Disk.Log, r.cfg.LogCacheBytes, r.cfg.Format)
	if err != nil {
		return err
	}
	r.log = log
	r.lastAtOpen = log.Last()
	r.member = cmp.Or(log.Meta().Member, topology.MemberID(r.cfg.Node))
	if !found {
		r.createShard()
	}

	r.state = store.NewState(r.env.Disk.State, r.cfg.Shard, log.Meta().Generation)
	r.applied, err = r.state.LoadApplied(r.cfg.Format)
	if errors.Is(err, disk.ErrNotFound) {
		// No part of the state has reached the disk yet, so the whole log is applied to an empty state.
		r.applied, err = log.Meta().FirstApplied(), nil
	}
	if err != nil {
		return err
	}
	if r.members, err = r.state.LoadMembers(log.Meta().Voters, r.cfg.Format); err != nil {
		return err
	}

	log.Attach(r.members.ConfState(), r.applied.Index, r.makeSnapshot, r.fail)
	switch {
	case r.applied.Index < log.Meta().Index:
		return fmt.Errorf("%w: the state is at entry %d, and the log begins after entry %d", disk.ErrCorrupt, r.applied.Index, log.Meta().Index)
	case r.applied.Index > log.Last():
		return fmt.Errorf("%w: the state is at entry %d, and the log ends at entry %d", disk.ErrCorrupt, r.applied.Index, log.Last())
	}

	r.checkpoints.resume(log, r.applied.Index)
	r.upgradeLog()

	sends, err := r.state.LoadSends(r.applied.Index, r.cfg.Format)
	if err != nil {
		return err
	}
	if err := r.state.DropOthers(); err != nil {
		return err
	}
	err = r.openMachine()
	if sends != nil {
		r.machine.RestoreSends(sends)
	}
	return err
}

// Machine returns the configuration of the shard's queue machine. probe may be nil.
func (c *Config) Machine(probe func(string)) queue.Config {
	return queue.Config{
		Account: c.Account, Region: c.Region, Shard: uint32(c.Shard), PageKeys: c.PageKeys, Users: c.OnUsers, OnEvent: c.OnEvent, Probe: probe,
		ShardOf: func(queueName string) uint32 { return uint32(topology.ShardOf(queueName, c.Shards)) },
		NextShard: func(queueName string, shard uint32) uint32 {
			return uint32(topology.NextShard(queueName, c.Shards, topology.ShardID(shard)))
		},
	}
}

// createShard writes the initial records of a new replica. It need not wait for the sync, because log writes become durable in order.
func (r *Replica) createShard() {
	var voters []uint64
	if !r.cfg.Join {
		voters = topology.Members{Voters: slices.Sorted(slices.Values(r.cfg.Peers))}.ConfState().GetVoters()
	}

	var b disk.Batch
	r.log.Create(&b, voters)
	r.writeLog(&b, func() {})
}

// startTables initializes the replica's volatile state.
func (r *Replica) startTables() {
	r.service.init(r)
	r.catchUps = map[topology.NodeID]*catchUp{}
	r.succession = leadership.Transfers{EligibleAt: map[topology.NodeID]uint64{}, KeptUntil: map[topology.NodeID]time.Duration{}}
	r.startClock()
}

// elapsed reads the monotonic clock.
func (r *Replica) elapsed() time.Duration { return r.env.Clock.Elapsed() }

// position returns the linearization point of a read: immediately after the last applied entry.
func (r *Replica) position() Position {
	return Position{
		Shard: r.cfg.Shard, Index: r.applied.Index, Sub: ^uint32(0), Read: true, Time: r.machine.Now(),
	}
}

// StateHash returns a hash of the queue state. It is the same on all replicas that have applied the same entries.
func (r *Replica) StateHash() (uint64, error) { return r.state.Hash() }

// ContentHash is like StateHash, but omits the running checksum.
func (r *Replica) ContentHash() (uint64, error) { return r.state.HashExcept(queue.IsChecksumKey) }

// ScanState visits the records that StateHash covers.
func (r *Replica) ScanState(visit func(key, value []byte) bool) error { return r.state.ScanAll(visit) }

// Check verifies that the in-memory state is consistent with the state store.
func (r *Replica) Check() error { return r.machine.Check() }

// raftLogger logs raft's errors and traces its decisions. Fatal and Panic, which signal a broken invariant, both panic.
type raftLogger struct{ r *Replica }

func (l raftLogger) Debug(...any)                   {}
func (l raftLogger) Debugf(string, ...any)          {}
func (l raftLogger) Info(...any)                    {}
func (l raftLogger) Infof(format string, v ...any)  { l.r.tracef(nil, StepInfo, "raft: "+format, v...) }
func (l raftLogger) Warning(...any)                 {}
func (l raftLogger) Warningf(string, ...any)        {}
func (l raftLogger) Error(v ...any)                 { l.Errorf("%s", fmt.Sprint(v...)) }
func (l raftLogger) Errorf(format string, v ...any) { l.r.env.Host.Logf(l.r.cfg.Shard, format, v...) }
func (l raftLogger) Fatal(v ...any)                 { panic(fmt.Sprint(v...)) }
func (l raftLogger) Fatalf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
func (l raftLogger) Panic(v ...any)                 { panic(fmt.Sprint(v...)) }
func (l raftLogger) Panicf(format string, v ...any) { panic(fmt.Sprintf(format, v...)) }
