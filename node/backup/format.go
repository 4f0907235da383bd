package backup

import (
	"encoding/hex"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// These are the versions of the backup file format that readers tell apart.
const (
	firstFormat    = 1
	extendedFormat = 3
	newestFormat   = extendedFormat
)

// Header is the first record of a backup.
type Header struct {
	Format int       `json:"format"`
	ID     string    `json:"id"` // random; lets a cluster recognize messages that it has already imported
	Made   time.Time `json:"made"`
	// Account and Region are the values in the ARNs that queue attributes may contain.
	Account    string `json:"account"`
	Region     string `json:"region"`
	Origin     `json:",inline"`
	QueuesOnly bool `json:"queuesOnly,omitzero"` // from format 3
}

// Origin describes the cluster that a backup is from. It is zero before format 3.
type Origin struct {
	Cluster cluster.ID `json:"cluster,omitzero"` // for a single-node server, zero or from [cluster.NewServer]
	Shards  int        `json:"shards,omitzero"`
}

// Server identifies the server or cluster that has written a backup, so that no other one deletes or replaces it.
type Server struct {
	lineage cluster.Lineage
	isKnown bool // a zero lineage means something only from format 3
}

// Server returns the writer of the backup.
func (h Header) Server() Server { return Server{h.Cluster.Lineage(), h.Format >= extendedFormat} }

// NewHeader returns the header for a new backup.
func NewHeader(rt task.Runtime, account, region string) Header {
	var id [16]byte
	_, _ = rt.Read(id[:]) // cannot fail
	return Header{
		Format: newestFormat, ID: hex.EncodeToString(id[:]), Made: rt.Now().UTC().Truncate(time.Second), Account: account, Region: region,
	}
}

// Lost counts the messages of a queue that could not be read.
type Lost struct {
	Queue    string `json:"queue"`
	Messages int    `json:"messages"`
}

// MissingShard is a shard that was unavailable, or waited for an import, during a partial backup or an export.
type MissingShard struct {
	Shard  topology.ShardID `json:"shard"`
	Queues []string         `json:"queues"`           // queue names last known to a surviving replica; null if none is reachable
	Topics []string         `json:"topics,omitempty"` // likewise, from format 3
}

// Summary is the last record of a backup.
type Summary struct {
	Queues   int    `json:"queues"`
	Messages int    `json:"messages"`
	Lost     int    `json:"lost,omitzero"` // messages that could not be read
	Missing  int    `json:"missingShards,omitzero"`
	SHA256   string `json:"sha256"`
}

// line is one record of a backup; exactly one field is set. Part occurs only between nodes.
type line struct {
	Archive      *Header                   `json:"archive,omitempty"`
	Queue        *queue.BackupQueue        `json:"queue,omitempty"`
	Topic        *queue.BackupTopic        `json:"topic,omitempty"`
	Subscription *queue.BackupSubscription `json:"subscription,omitempty"`
	Message      *queue.BackupMessage      `json:"message,omitempty"`
	Send         *queue.BackupSend         `json:"send,omitempty"`
	Missing      *MissingShard             `json:"missing,omitempty"`
	Lost         *Lost                     `json:"lost,omitempty"`
	End          *Summary                  `json:"end,omitempty"`
	Part         *section                  `json:"part,omitempty"`
}
