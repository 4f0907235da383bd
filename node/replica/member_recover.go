package replica

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/wire"
)

// A shard that has permanently lost its quorum is recovered from one replica, which package recovery chooses. That replica appends three
// entries to its log and marks the whole log as committed, in one synced write, so a crash leaves either all or nothing:
//
//  1. an upgrade to codec.ServedFormat, which keeps older binaries from opening the log;
//  2. a membership that has this node as the only voter, and gives every node a new member ID;
//  3. the commands that reconcile the state with the other shards.
//
// No other replica ever applies these entries. All former members discard their logs, and new members start from a later snapshot.

// LogEnd is the term and index of a log's last entry. It is zero if the replica has no data.
type LogEnd struct{ Term, Index uint64 }

// Compare orders logs as raft's elections do.
func (e LogEnd) Compare(o LogEnd) int {
	return cmp.Or(cmp.Compare(e.Term, o.Term), cmp.Compare(e.Index, o.Index))
}

// LogEnd returns the end of the durable log.
func (r *Replica) LogEnd() LogEnd {
	term, _ := r.log.Term(r.log.Last()) // a read error stops the replica
	return LogEnd{term, r.log.Last()}
}

// Recovery describes how a replica restores a shard that has lost its quorum.
type Recovery struct {
	From    LogEnd              // the log for which the replica was chosen
	Term    uint64              // greater than any term of the shard so far
	Members []topology.MemberID // the latest member ID of every node, including this one
	// Namespace is the cluster's namespace, or zero if no shard has one yet.
	Namespace queue.Namespace
	Users     queue.Users // the newest version that any node knows
	Nodes     queue.Nodes // the node registry, if shard 0 has none or must name the control group
	Gives     int         // queues may already have moved to the shards below this number

	// These are the fields of the queue.RecoverCommand.
	Epoch uint32
	Empty bool
	Moved []string
}

// ErrReplicaChanged rejects a recovery that was planned for another state of the replica.
var ErrReplicaChanged = errors.New("the replica has changed since the recovery was planned")

// Recover makes this replica the only voter of its shard. Acknowledged entries that it lacks are lost. The caller must have fenced enough
// voters that the shard can never elect a leader again. done is called once the recovery is durable, or with the reason why it did not
// begin.
func (r *Replica) Recover(rec Recovery, done func(error)) {
	members := topology.Members{Voters: []topology.NodeID{r.cfg.Node}, Removed: rec.Members}
	self := members.ID(r.cfg.Node)
	switch {
	case r.failed != nil:
		done(r.failed)
	case r.lead.leading, r.members.IsOnly(r.cfg.Node) && r.members.Has(r.member),
		r.LogEnd() != rec.From, self <= r.member, rec.Term <= r.lead.term:
		done(ErrReplicaChanged)
	case r.rejoining, r.isWriting(), r.applied.Index < r.raft.BasicStatus().GetCommit(): // it may be applying an earlier recovery
		done(ErrBusy)
	default:
		if err := r.writeRecovery(&rec, members, func() { r.reopen(); done(r.failed) }); err != nil {
			done(err)
		}
	}
}

func (r *Replica) writeRecovery(rec *Recovery, members topology.Members, then func()) error {
	entries, err := r.recoveryEntries(rec, members)
	if err != nil {
		return err
	}

	r.Save()
	if r.failed != nil { // reopen reads the state from its store
		return r.failed
	}

	r.probe(ProbeShardRecovered)
	r.env.Host.Warnf(r.cfg.Shard, "recovering the shard from this replica, whose log ends at entry %d", rec.From.Index)
	if r.env.Observer != nil {
		r.env.Observer.Recovering(r.cfg.Shard)
	}

	// A deposed leader may have accepted requests with a key that its successor had revoked. They must get no result.
	r.service.failProposalsOfOldMember()

	var b disk.Batch
	r.log.Recover(&b, members.ID(r.cfg.Node), r.unusedGeneration(), rec.Term, entries)
	r.rejoining = true
	r.writeLog(&b, then)
	return nil
}

// recoveryEntries returns the three entries, without their indexes and terms. They carry no time, so that due timers cannot postpone their
// commands.
func (r *Replica) recoveryEntries(rec *Recovery, members topology.Members) ([]*raftpb.Entry, error) {
	header := store.EntryHeader{Format: codec.ServedFormat, Proposer: r.cfg.Node, Stamp: queue.Stamp{Limits: r.cfg.Limits}}
	header.Stamp.Namespace = cmp.Or(r.machine.Namespace(), rec.Namespace, r.cfg.namespace())
	if _, err := io.ReadFull(r.env.Random, header.Stamp.Seed[:]); err != nil {
		return nil, fmt.Errorf("read random bytes: %w", err)
	}
	upgrade := codec.Append(nil, &header)

	change, err := proto.Marshal(&raftpb.ConfChangeV2{Context: codec.Append(nil, &members)})
	if err != nil {
		return nil, err
	}

	var tail []*raftpb.Entry
	if r.applied.Index < r.log.Last() {
		if tail, err = r.log.Read(r.applied.Index+1, r.log.Last()+1, math.MaxUint64); err != nil {
			return nil, err
		}
	}
	users := outrank(rec.Users, r.machine.Users(), tail)
	commands := []wire.Request{
		&queue.SplitCommand{Shards: uint32(rec.Gives), Migrate: true}, &queue.PutUsersCommand{Users: users},
		&queue.PutNodesCommand{Nodes: rec.Nodes}, &queue.RecoverCommand{Epoch: rec.Epoch, Empty: rec.Empty, Moved: rec.Moved},
	}
	header.Proposer = 0
	header.Stamp.Namespace = queue.Namespace{}
	header.Count = len(commands)
	reconcile := codec.Append(nil, &header)
	for _, cmd := range commands {
		reconcile = codec.AppendBytes(reconcile, queue.AppendCommand(nil, cmd))
	}
	return []*raftpb.Entry{{Data: upgrade}, {Type: raftpb.EntryConfChangeV2.Enum(), Data: change}, {Data: reconcile}}, nil
}

// outrank returns the user database under a version that replaces any rival in the unapplied entries. A deposed leader may have proposed
// another document under the same version. The recovery commits that, and nodes would then disagree on the users until their next change.
func outrank(users, stored queue.Users, unapplied []*raftpb.Entry) queue.Users {
	for _, e := range unapplied {
		if store.EntryFormat(e) == 0 {
			continue
		}
		_, commands, _ := store.ReadEntry(e.GetData(), codec.NewestFormat) // an unreadable entry stops the replica when it is applied
		for _, raw := range commands {
			cmd, _ := queue.DecodeCommand(raw)
			put, isPut := cmd.(*queue.PutUsersCommand)
			if !isPut {
				continue
			}

			stored = put.AppliedTo(stored)
			if stored.Version == users.Version && stored != users {
				users.Version++
				return users
			}
		}
	}
	return users
}

// isRecovery reports whether a membership change was written by Recover.
func isRecovery(change *raftpb.ConfChangeV2) bool { return len(change.GetChanges()) == 0 }

// applyRecovery replaces the membership. Raft changes one member at a time, so the new voter is added before the others are removed.
func (r *Replica) applyRecovery(change *raftpb.ConfChangeV2) error {
	old := r.members.ConfState()
	var members topology.Members
	if err := codec.Read(change.GetContext(), &members); err != nil {
		return fmt.Errorf("%w: %w", disk.ErrCorrupt, err)
	}

	if !r.setMembers(members) {
		return r.failed
	}

	r.raft.ApplyConfChange(singleChange(raftpb.ConfChangeAddNode, members.ID(r.cfg.Node)))
	for _, id := range append(old.GetVoters(), old.GetLearners()...) {
		if !members.Has(topology.MemberID(id)) {
			r.raft.ApplyConfChange(singleChange(raftpb.ConfChangeRemoveNode, topology.MemberID(id)))
		}
	}

	r.schedule(func() { _ = r.raft.Campaign() }) // a sole voter need not wait for an election timeout
	return nil
}
