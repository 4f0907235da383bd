package node

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/queue"
	"sqsd/wire"
)

// Status describes a replica for health checks and metrics. Nodes exchange it with encoding/gob, so field names must not change.
type Status struct {
	Shard   ShardID
	Member  MemberID // that this replica is
	Term    uint64
	Leader  NodeID // 0 if unknown
	Leading bool   // this replica leads and serves
	Last    uint64 // entry in its log
	Applied uint64
	Time    wire.Time // the replicated time there
	Format  Format    // that the shard has been upgraded to
	// Namespace is the replicated account and region. It is zero before format 4.
	Namespace queue.Namespace
	Polls     int // receives that wait for messages
	// Forwarded counts the calls that were forwarded and may still be answered.
	Forwarded int
	// Skew is this node's clock offset from the median of the cluster's clocks; positive if ahead.
	Skew    time.Duration
	Drained bool // see Replica.Drain
	Asleep  bool // nothing happens in the shard, and its leader sends no heartbeats
	// Crowded is set while the replica rejects snapshots, because one did not fit on the disk beside the current state.
	Crowded bool
	Copying bool // a split is copying one of the queues
	// Diverged means that a quorum of the voters agrees on another state. The replica does not lead or serve backups.
	Diverged bool
	// AwaitsImport means that the shard was restarted empty. It does not say that a queue is missing until it is resumed.
	AwaitsImport bool
	// FanOut counts the messages of the shard's Topics, and PendingDeliveries their copies that have not arrived yet. DeliveryStall is the
	// longest time for which an outbox with such copies has delivered none; only the leader knows it.
	Topics            int
	DeliveryStall     time.Duration
	FanOut            queue.FanOut
	PendingDeliveries uint64
	Failed            error
	// Members are the members as of Applied; there are none while the node waits to join.
	Members Members
	// Removed says that a member has told this node that it was removed from the shard. The replica has nothing more to do, and can be
	// stopped for good.
	Removed bool
	// Lags are those of the other members. Only the leader knows them.
	Lags []Lag
}

// Lag is how many entries a member has not stored yet, as far as its leader knows.
type Lag struct {
	Node    NodeID
	Entries uint64
	// Copied is which part of the messages a member has that gets a snapshot, or is to get one: from 0 to 1. It is 1 for all others.
	Copied float64
}

// Status reports the replica's state. It may be called between Advances.
func (r *Replica) Status() Status {
	s := r.BasicStatus()
	s.Skew, _ = r.clock.skew(r)
	s.Lags = r.lags()
	return s
}

// BasicStatus is Status without Skew and Lags, which take most of its time.
func (r *Replica) BasicStatus() Status {
	pending := uint64(0)
	for b := range r.machine.Backlogs() {
		pending += b.Next - b.First
	}
	fanOut, topics := r.machine.FanOut()
	return Status{
		Topics: topics, FanOut: fanOut, PendingDeliveries: pending, DeliveryStall: r.service.deliveryStall(),
		Shard: r.cfg.Shard, Member: r.member, Term: r.lead.term, Leader: r.lead.leader, Leading: r.lead.ready, Last: r.log.Last(),
		Applied: r.applied.Index,
		Time:    r.machine.Now(), Format: r.applied.Format, Namespace: r.machine.Namespace(),
		Polls: len(r.service.polls.ends), Forwarded: len(r.service.forwards.sent), Drained: r.drained,
		Asleep: r.lead.asleep, Copying: r.machine.Copying() != "", Diverged: r.checksums.diverged, Failed: r.failed,
		Crowded: r.elapsed() < r.snapshots.rejectUntil, AwaitsImport: r.machine.AwaitsImport(),
		Members: r.members, Removed: r.changes.toldRemoved,
	}
}

// ReplicaMove is a replica that is being copied to a node.
type ReplicaMove struct {
	Shard ShardID `json:"shard"`
	From  NodeID  `json:"from"` // the leader, which sends it
	To    NodeID  `json:"to"`
	// Copied is the fraction of the messages that have been sent, from 0 to 1. At 1 the new replica is catching up on the log.
	Copied float64 `json:"copied"`
}

// Moves returns the shard's replica moves in progress. Only the leader knows them.
func (s *Status) Moves() (all []ReplicaMove) {
	for _, lag := range s.Lags {
		if lag.Copied < 1 || slices.Contains(s.Members.Learners, lag.Node) {
			all = append(all, ReplicaMove{s.Shard, s.Leader, lag.Node, lag.Copied})
		}
	}
	return all
}

func (r *Replica) lags() (all []Lag) {
	if !r.lead.leading {
		return nil
	}
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if MemberID(id) == r.member {
			return
		}
		lag := Lag{Node: MemberID(id).Node(), Entries: r.log.Last() - min(pr.Match, r.log.Last()), Copied: 1}
		if o := r.snapshots.outgoing; o != nil && o.to == lag.Node {
			lag.Copied = o.copied()
		} else if pr.IsLearner && pr.Match == 0 {
			lag.Copied = 0
		}
		all = append(all, lag)
	})
	return all
}

// QueueStatus is what a queue holds now, and what happened in it.
type QueueStatus struct {
	queue.Status
	// Shard is the shard that has the queue. Package gather sets it, because older nodes do not.
	Shard ShardID
	// Polls are the receives that wait for messages. Only the leader has them, and only it answers receives that come back
	// empty.
	Polls int
	// Oldest is when the oldest message was sent; 0 if there is none, in a sum, and where nobody has asked for it by [Replica.Oldest].
	Oldest wire.Time
}

// Oldest is when the oldest message of a queue was sent; 0 if there is none.
func (r *Replica) Oldest(queueName string) wire.Time { return r.machine.Oldest(queueName) }

// Queues returns the status of at most most queues whose names sort after after. Like the methods below, it may be called between Advances.
func (r *Replica) Queues(after string, most int) (all []QueueStatus) {
	_, queues := r.machine.Total()
	all = slices.Grow(all, min(most, queues))
	r.machine.Statuses(after, func(s queue.Status) bool {
		if len(all) == most {
			return false
		}
		polls := 0
		if id, _ := r.machine.Lookup(s.Name); r.service.polls.lists[id] != nil {
			polls = len(r.service.polls.lists[id].waiting)
		}
		all = append(all, QueueStatus{Status: s, Polls: polls})
		return true
	})
	return all
}

// Topics returns the status of at most limit topics whose names sort after after.
func (r *Replica) Topics(after string, limit int) []queue.TopicStatus {
	return r.machine.TopicStatuses(after, limit)
}

// MoveTasks are the latest move tasks from queues of the shard.
func (r *Replica) MoveTasks() []wire.MoveTaskResult { return r.machine.MoveTasks() }

// Nodes returns the node registry as of the applied index. Only shard 0 and the control group have one.
func (r *Replica) Nodes() *queue.Nodes {
	return r.machine.Read(&queue.GetNodesCommand{}).Response.(*queue.Nodes)
}

// Total is the sum over all queues of the shard, and their number.
func (r *Replica) Total() (sum QueueStatus, queues int) {
	sum.Polls = len(r.service.polls.ends)
	sum.Status, queues = r.machine.Total()
	return sum, queues
}
