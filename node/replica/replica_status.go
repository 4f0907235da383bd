package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Status describes a replica for health checks and metrics. Nodes exchange it with encoding/gob, so field names must not change.
type Status struct {
	Shard   topology.ShardID
	Member  topology.MemberID // this replica's member id
	Term    uint64
	Leader  topology.NodeID // 0 if unknown
	Leading bool            // this replica is the leader and is serving requests
	Last    uint64          // index of the last durable log entry
	Applied uint64
	Time    wire.Time    // queue time as of Applied
	Format  codec.Format // the shard's format as of Applied
	// AwaitsSuccessor means that Leader is 0 only because the next leader is being elected, as in every leadership transfer.
	AwaitsSuccessor bool
	// Namespace is the replicated account and region. It is zero until the first upgrade.
	Namespace queue.Namespace
	Polls     int // number of waiting long polls
	// Forwarded is the number of forwarded calls awaiting a response.
	Forwarded int
	// Skew is this node's clock offset from the median of the cluster's clocks; positive if ahead.
	Skew time.Duration
	// ExpiryHold is how much longer expiry is held because the clock may be ahead.
	ExpiryHold time.Duration
	// AwaitsUpgrade is set while the shard has a leader, but a format in which this release does not serve.
	// UpgradeOverdue means that this has lasted, probably because a node runs an older release.
	AwaitsUpgrade, UpgradeOverdue bool
	// MinorityTime is set while the node serves by a time that no majority of the cluster's clocks has confirmed.
	MinorityTime bool
	// ClockDispute is the disagreement between clocks for which the shard is waiting, and TimeAhead how far queue time is ahead of them.
	ClockDispute, TimeAhead time.Duration
	Drained                 bool // see Replica.Drain
	Asleep                  bool // the shard is quiesced: it is idle, and its leader sends no heartbeats
	// Crowded is set while the replica's snapshot waits for disk space, and MissingSpace is how many more bytes it needs.
	Crowded      bool
	MissingSpace uint64
	// BlocksSnapshot means that the replica needs a snapshot, which fits on the disk only in place of its current state.
	BlocksSnapshot bool
	IgnoresLeader  bool // the replica stores no entries, because its disk is full
	Copying        bool // a split is copying one of the queues
	// Diverged means that a quorum of the voters agrees on a different state checksum. The replica does not lead or serve backups.
	Diverged bool
	// Forked means that the replica counts as diverged because the leader lacks entries that it has committed. It may be their last copy.
	Forked bool
	// AwaitsImport means that the shard was restarted empty. Until it is resumed, it serves only an import.
	AwaitsImport bool
	Epoch        uint32 // identifies the latest recovery; 0 if there was none
	// Topics is the number of topics in the shard, and FanOut counts their messages. PendingDeliveries is the number of unsettled copies.
	// DeliveryStall is the longest time for which an outbox with a backlog has made no progress; only the leader knows it.
	// Both keep the names under which released nodes exchange them.
	Topics            int
	DeliveryStall     time.Duration
	FanOut            queue.FanOut
	PendingDeliveries uint64
	StalledBy         []topology.ShardID // the targets of the outboxes that have stalled
	DroppedAt         wire.Time          // see queue.Machine.DroppedAt
	Failed            error
	// Members is the membership as of Applied. It is empty while the node waits to join.
	Members topology.Members
	// Removed is true once a member has reported this node's removal from the shard. The replica can then be stopped permanently.
	Removed bool
	// Lags holds the replication lag of each other member. It is set only on the leader.
	Lags []Lag
}

// Lag is a member's replication lag, as seen by the leader.
type Lag struct {
	Node    topology.NodeID
	Entries uint64
	// Copied is the progress of the member's snapshot, from 0 to 1. It is 1 if no snapshot is needed.
	Copied float64
	// CatchUp is set while the member receives a snapshot, or replays a part of the log that it has missed.
	CatchUp *CatchUp
}

// CatchUp is the progress of a member that is far behind its leader. Sizes are in bytes.
type CatchUp struct {
	Snapshot  bool   `json:"snapshot"`       // it is receiving a snapshot, and not yet the log
	Done      uint64 `json:"bytesDone"`      // what it has received
	Remaining uint64 `json:"bytesRemaining"` // an estimate of what it still lacks
	Rate      uint64 `json:"bytesPerSecond"` // over the last few seconds
	// Seconds estimates the remaining time, allowing for new writes. It is 0 if the member is not gaining on the leader.
	Seconds uint64 `json:"secondsRemaining"`
}

// Status reports the replica's state. It may be called between Advances.
func (r *Replica) Status() Status {
	s := r.BasicStatus()

	t := r.time.Get()
	s.MinorityTime = t.Source == clocks.Minority
	s.UpgradeOverdue = r.isUpgradeOverdue()
	s.Skew = t.Skew
	s.ClockDispute = r.clockDispute()
	s.ExpiryHold = r.remainingHold(r.machine.ExpiryDeferral())
	if t.Source != clocks.Unknown {
		s.TimeAhead = max(0, durationOf(s.Time)-t.Offset-r.elapsed())
		if r.lead.leading { // an idle shard's time is that of its next entry
			s.TimeAhead = max(s.TimeAhead, durationOf(r.clock.base)-r.clock.at-t.Offset)
		}
	}

	s.Lags = r.lags()
	return s
}

// BasicStatus is like Status but omits Lags and the comparisons of clocks, which are the expensive fields.
func (r *Replica) BasicStatus() Status {
	pending := uint64(0)
	for b := range r.machine.Backlogs() {
		pending += b.Next - b.First
	}
	fanOut, topics := r.machine.FanOut()
	_, missing := r.snapshotSpace()

	return Status{
		Topics: topics, FanOut: fanOut, PendingDeliveries: pending, DroppedAt: r.machine.DroppedAt(),
		DeliveryStall: r.service.copyStall(), StalledBy: r.service.stalledTargets(),
		Shard: r.cfg.Shard, Member: r.member, Term: r.lead.term, Leader: r.lead.leader, Leading: r.lead.ready, Last: r.log.Last(),
		Applied: r.applied.Index, AwaitsSuccessor: r.awaitsSuccessor(), AwaitsUpgrade: r.awaitsUpgrade(),
		Time: r.machine.Now(), Format: r.applied.Format, Namespace: r.machine.Namespace(),
		Polls: r.service.polls.Len(), Forwarded: len(r.service.forwards.sent), Drained: r.drained, IgnoresLeader: r.ignoresLeader(),
		Asleep: r.isQuiesced(), Copying: r.machine.Copying() != "", Diverged: r.divergence.Diverged(), Failed: r.failed,
		Crowded: missing > 0, MissingSpace: missing, AwaitsImport: r.machine.AwaitsImport(), Epoch: r.machine.Epoch(),
		Members: r.members, Removed: r.changes.toldRemoved, Forked: r.divergence.Forked(), BlocksSnapshot: r.blocksSnapshot(),
	}
}

// ReplicaMove is a replica that is being copied to a node.
type ReplicaMove struct {
	Shard topology.ShardID `json:"shard"`
	From  topology.NodeID  `json:"from"` // the leader, which sends it
	To    topology.NodeID  `json:"to"`
	// Copied is the fraction of the data that has been sent, from 0 to 1. At 1 the new replica is catching up on the log.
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
		if topology.MemberID(id) == r.member {
			return
		}

		lag := Lag{Node: topology.MemberID(id).Node(), Entries: r.log.Last() - min(pr.Match, r.log.Last()), Copied: 1}
		lag.CatchUp = r.catchUpOf(lag.Node)
		if o := r.outgoingTo(lag.Node); o != nil {
			lag.Copied = float64(o.Acked()) / float64(o.Acked()+o.remaining())
		} else if pr.IsLearner && pr.Match == 0 {
			lag.Copied = 0
		}
		all = append(all, lag)
	})
	return all
}

// QueueStatus holds a queue's current message counts and its cumulative statistics.
type QueueStatus struct {
	queue.Status
	// Shard is the shard that has the queue. Package gather sets it.
	Shard topology.ShardID
	// Polls is the number of waiting long polls. Like the count of empty receives, it is tracked only by the leader.
	Polls int
	// Oldest is the send time of the oldest message. It is 0 for an empty queue, in totals, and unless the caller fills it in from
	// [Replica.Oldest].
	Oldest wire.Time
}

// Oldest returns the send time of a queue's oldest message, or 0 if the queue is empty.
func (r *Replica) Oldest(queueName string) wire.Time { return r.machine.Oldest(queueName) }

// Queues returns the status of up to limit queues whose names sort after the given one. Like the methods below, it may be called between
// Advances.
func (r *Replica) Queues(after string, limit int) (all []QueueStatus) {
	_, queues := r.machine.Total()
	all = slices.Grow(all, min(limit, queues))
	r.machine.Statuses(after, func(s queue.Status) bool {
		if len(all) == limit {
			return false
		}
		all = append(all, r.withPolls(s))
		return true
	})
	return all
}

// NamedQueues returns the status of those of the named queues that the shard has.
func (r *Replica) NamedQueues(names []string) (all []QueueStatus) {
	for _, name := range names {
		if s, found := r.machine.StatusOf(name); found {
			all = append(all, r.withPolls(s))
		}
	}
	return all
}

func (r *Replica) withPolls(s queue.Status) QueueStatus {
	id, _ := r.machine.Lookup(s.Name)
	return QueueStatus{Status: s, Polls: len(r.service.polls.Waiting(id))}
}

// Topics returns the status of up to limit topics whose names sort after the given one.
func (r *Replica) Topics(after string, limit int) []queue.TopicStatus {
	all := r.machine.TopicStatuses(after, limit)
	for i := range all {
		all[i].Format = r.applied.Format
	}
	return all
}

// BlockedNames returns when the names of recently deleted queues become available.
func (r *Replica) BlockedNames() map[string]wire.Time { return r.machine.BlockedNames() }

// ScanKeys continues a search for the encryption keys that the shard's messages need.
func (r *Replica) ScanKeys(s *queue.KeyScan) { r.machine.ScanKeys(s) }

// MoveTasks returns the most recent move tasks whose source queue is in this shard.
func (r *Replica) MoveTasks() []wire.MoveTaskResult { return r.machine.MoveTasks() }

// Nodes returns the node registry as of the applied index. Only shard 0 and the control group have one.
func (r *Replica) Nodes() *queue.Nodes {
	return r.machine.Read(&queue.GetNodesCommand{}).Response.(*queue.Nodes)
}

// Total returns the summed status of the shard's queues, and the number of queues.
func (r *Replica) Total() (sum QueueStatus, queues int) {
	sum.Polls = r.service.polls.Len()
	sum.Status, queues = r.machine.Total()
	return sum, queues
}
