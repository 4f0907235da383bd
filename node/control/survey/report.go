package survey

import (
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Report is a node's response to a survey. Nodes of different versions exchange it as JSON, so keys may be added but never changed.
type Report struct {
	// Self is the node's entry in the node registry. It is nil if its replicas did not respond.
	Self *controller.Self `json:"self,omitzero"`
	// Format is the newest format that the node supports.
	Format codec.Format `json:"format,omitzero"`
	// LowDisk means that free disk space is below the reserve.
	LowDisk bool `json:"lowDisk,omitzero"`
	// Unready means that peers should not leave their clients to the node, and Leads lists the shards that it leads.
	Unready bool               `json:"unready,omitzero"`
	Leads   []topology.ShardID `json:"leads,omitempty"`
	// Reaches lists the nodes to which it is connected, itself included.
	Reaches []topology.NodeID `json:"reaches,omitempty"`
	// Control is its replica of the control group, if it is a member.
	Control *controller.ShardView `json:"control,omitzero"`

	// Shards has its replicas of the shards in which it is a member. It is nil only if they are unknown.
	Shards []Replica `json:"shards,omitzero"`
	// Details is the node's description for operators, if the survey has asked for it.
	Details jsontext.Value `json:"details,omitzero"`
	// Condition is decoded from Details.
	Condition `json:"-"`
}

// Replica is a node's replica of a shard.
type Replica struct {
	controller.ShardView `json:",inline"`
	DroppedAt            wire.Time                           `json:"droppedAt,omitzero"` // see replica.Status
	CatchUps             map[topology.NodeID]replica.CatchUp `json:"catchUps,omitempty"` // only the leader knows them
}

// ReplicasOf returns the replicas of a node, given the totals of the shards in which it is a member. It never returns nil.
func ReplicasOf(id topology.NodeID, totals []host.Total) []Replica {
	all := make([]Replica, len(totals))
	for i, t := range totals {
		r := Replica{controller.ShardViewOf(t.Status, t.Bytes, id), t.DroppedAt, map[topology.NodeID]replica.CatchUp{}}
		r.SplitDone = t.Split
		r.Barrier = t.Cut
		for _, lag := range t.Lags {
			if lag.CatchUp != nil {
				r.CatchUps[lag.Node] = *lag.CatchUp
			}
		}
		all[i] = r
	}
	return all
}

// Condition is the part of [Report.Details] on which verdicts depend.
type Condition struct {
	// Dropped is the number of unreadable messages that the repair at startup dropped, as far as it is known.
	Dropped int `json:"messagesSetAside"`
	// Kept names the corrupt, diverged or quarantined data in the data directory that stays until an operator deletes it.
	Kept    []string `json:"kept,omitempty"`
	Drained bool     `json:"drained"` // it transfers all its leadership

	Stopping  bool              `json:"stopping,omitzero"`
	Crowded   bool              `json:"noSpaceForSnapshot,omitzero"` // see replica.Status
	Rejoining bool              `json:"rejoining,omitzero"`          // it is about to give up its data, or has yet to delete or keep it
	Fenced    []topology.NodeID `json:"fenced,omitempty"`            // the nodes that it knows to be declared lost
	// MissingSpace has the groups that make it Crowded, each with the bytes of free disk space that its snapshot waits for.
	MissingSpace map[topology.ShardID]uint64 `json:"diskBytesMissing,omitempty"`
	// Leaderless lists the groups of which it has a log, but follows no leader. Report.Shards omits a replica that is still replaying the
	// entry that made it a member.
	Leaderless []topology.ShardID `json:"leaderless,omitempty"`
	// ReplaceAfter and Downtimes, both in seconds, decide when this node would replace its unreachable peers as the controller.
	ReplaceAfter float64                     `json:"replaceAfterSeconds,omitzero"`
	Downtimes    map[topology.NodeID]float64 `json:"peerDowntimeSeconds,omitempty"`
	// ClockDispute is the disagreement between clocks for which a shard is waiting, and QueueTimeAhead the largest lead of a shard's queue
	// time over the clocks. Both are in seconds.
	ClockDispute   int64 `json:"clockDisputeSeconds,omitzero"`
	QueueTimeAhead int64 `json:"queueTimeAheadSeconds,omitzero"`
	// ExpiryHold is how many more seconds a shard holds expiry because the clock may be ahead.
	ExpiryHold int64 `json:"expiryHoldSeconds,omitzero"`
	// AwaitUpgrade lists the groups that it does not serve, because the upgrade of their format is overdue; see replica.Status.
	AwaitUpgrade []topology.ShardID `json:"awaitUpgrade,omitempty"`
	// MinorityTime is set while no majority of the clocks has confirmed the time by which the node serves.
	MinorityTime bool `json:"minorityTime,omitzero"`
	// DiskStall is how many seconds the disk has not responded for. It is 0 unless that is long enough to cost the node its leadership.
	DiskStall float64 `json:"diskStallSeconds,omitzero"`
	// Tied has the flags for whose majority a new cluster waits.
	Tied []string `json:"tiedSettings,omitempty"`
	// LacksKey is set while the node rejects sends and receives, because it lacks an encryption key that the cluster uses.
	LacksKey bool `json:"lacksKey,omitzero"`
	// AwaitsTime is set while the node rejects clients because it has not confirmed the time.
	AwaitsTime bool `json:"awaitsTime,omitzero"`
	// AwaitsRevocations is set while the node rejects some requests, because it may have missed a change of --credentials or --access.
	AwaitsRevocations bool `json:"awaitsRevocations,omitzero"`
	// Starting means that the node has not caught up since its start, and is not ready.
	Starting bool `json:"starting,omitzero"`
	// Incomplete means that some replicas did not respond, so the report may omit problems.
	Incomplete bool `json:"incomplete,omitzero"`
}
