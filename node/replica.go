package node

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
	"sqsd/node/fitness"
	"sqsd/node/internal/leadership"
	"sqsd/node/queue"
	"sqsd/node/settings"
	"sqsd/node/store"
)

// Replica is one member of one shard; see the package comment.
type Replica struct {
	cfg  Config
	env  Env
	boot uint64 // random nonce, drawn in Open

	configured Config         // as passed to Open; cfg has the cluster's settings
	settings   *settings.View // the source of those; nil before the first Advance

	coder      codec.Coder // reused for the most frequent frames, to avoid allocations
	startState startState
	peers      map[NodeID]*peerState // never iterated in a way that depends on map order

	member     MemberID // this replica's raft id
	rejoining  bool     // the log is being rewritten for a new member id; raft is paused
	raft       *raft.RawNode
	log        *store.Log
	state      *store.State
	machine    *queue.Machine
	applied    store.Applied
	applying   applying
	committed  committedQueue
	background backgroundReads
	members    Members           // the membership as of the applied index
	lastAtOpen uint64            // the log's last index when it was opened
	unsaved    *raftpb.HardState // a hard state that has not been written yet; nil if there is none
	appending  disk.Batch        // scratch space for log writes
	failed     error

	// Events since the last Advance.
	submitted   []*Call
	canceled    []*Call
	frames      []inFrame
	exited      []NodeID
	completions []func()
	yielded     bool // see shouldYield

	lead         leaderView
	succession   leadership.Transfers // only leader.go changes it
	lostLeader   NodeID               // the leader that exited or fell silent, until the next one is known
	formats      formatTable
	leaderFormat Format        // the shard's format according to its leaders; 0 before the first message from one
	formatHeard  time.Duration // when a leader last reported the format
	upgradeTerm  uint64        // the latest term whose leader was elected with an unapplied upgrade from format 1 in its log
	namespaces   namespaceTable
	clock        replicaClock
	time         timeKeeper
	expired      expiryLog
	snapshots    snapshotTable
	checkpoints  checkpointer
	catchUps     map[NodeID]*catchUp // only on the leader
	retained     int                 // the log entries that are charged to Config.Budget
	receiving    bool                // Config.Budget counts an incoming snapshot
	reservedDisk uint64              // see reserveSnapshotSpace
	checksums    checksumTable
	changes      changeTable
	unsynced     logWrites
	views        []awaitedView
	barrier      uint64 // the highest backup barrier that this replica has seen

	shutdown shutdown
	space    Space
	drained  bool // see Drain

	service service
}

type inFrame struct {
	from  NodeID
	bytes []byte
}

// Open opens a replica on its disk, and creates it if the disk does not have the shard: as an initial voter, or with Config.Join as a node
// that waits to be added. The error wraps disk.ErrCorrupt if the stored data is inconsistent, and [ErrNewerFormat] if it is newer than
// Config.Format. In both cases the disk is unchanged.
func Open(cfg Config, env Env) (*Replica, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}

	r := &Replica{cfg: cfg, env: env}
	r.background.disk, _ = env.Disk.State.(disk.Background)
	if env.Clocks == nil {
		r.env.Clocks = ClockTable{}
	}
	r.time.SharedTime = cfg.Time
	if cfg.Time == nil {
		r.time.SharedTime = &SharedTime{}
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

	r.peers = map[NodeID]*peerState{}
	if err := r.openMember(); err != nil {
		return nil, fmt.Errorf("shard %d: %w", cfg.Shard, err)
	}

	r.lead.term = r.log.HardState().GetTerm()
	r.startTables()
	cfg.Budget.addReplica()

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
	case c.Format < codec.OldestFormat || c.Format > NextFormat:
		return fmt.Errorf("Config.Format is %d; it must be between %d and %d", c.Format, codec.OldestFormat, NextFormat)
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
	r.member = cmp.Or(log.Meta().Member, MemberID(r.cfg.Node))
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
		ShardOf: func(queueName string) uint32 { return uint32(ShardOf(queueName, c.Shards)) },
		NextShard: func(queueName string, shard uint32) uint32 {
			return uint32(NextShard(queueName, c.Shards, ShardID(shard)))
		},
	}
}

// createShard writes the initial records of a new replica. It need not wait for the sync, because log writes become durable in order.
func (r *Replica) createShard() {
	var voters []uint64
	if !r.cfg.Join {
		voters = Members{Voters: slices.Sorted(slices.Values(r.cfg.Peers))}.ConfState().GetVoters()
	}

	var b disk.Batch
	r.log.Create(&b, voters)
	r.writeLog(&b, func() {})
}

// startTables initializes the replica's volatile state.
func (r *Replica) startTables() {
	r.service.init(r)
	r.catchUps = map[NodeID]*catchUp{}
	r.succession = leadership.Transfers{EligibleAt: map[NodeID]uint64{}, KeptUntil: map[NodeID]time.Duration{}}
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
