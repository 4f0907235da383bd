package model

import "sqsd/wire"

// internal is embedded in each command that no client sends. Most of them name no queue or topic.
type internal struct{ wire.Caller }

func (*internal) Resource() wire.Resource { return wire.Resource{} }

func (*internal) isInternal() {}

// IsInternal reports whether a command came from the server itself rather than from a client.
func IsInternal(req wire.Request) bool {
	_, ok := req.(interface{ isInternal() })
	return ok
}

// Tick is the internal command that only advances replicated time.
type Tick struct{ internal }

func (*Tick) Action() string { return "Tick" }

// Release is the internal command that makes messages visible again if their delivery never reached the client.
// It ignores stale receipt handles.
type Release struct {
	internal
	QueueName string
	Handles   []string
}

func (*Release) Action() string { return "Release" }

func (r *Release) Resource() wire.Resource { return wire.Queue(r.QueueName) }

// A transfer moves a message to a queue on another shard in three steps. A command removes the message from its queue. An [Accept] on
// the target shard adds or rejects it. A [Settle] on the source shard completes the transfer, or returns the message. In between, the
// message is in neither queue, but it still blocks its group in a FIFO queue.

// Accept is the internal command that delivers transfers to their target shard, which ignores any that it has already seen.
type Accept struct {
	internal
	From      uint32     // source shard
	First     uint64     // number of the first transfer; transfers are counted from 0 for each pair of shards
	Transfers []Transfer `json:"Moves"`
	// Copies means that the transfers are copies of published messages, which are numbered separately.
	Copies bool `json:"Deliveries,omitzero"`
	// Sent is the source's time when it sent the copies, and Offset its measurement of how far the target's time is ahead.
	Sent, Offset wire.Time `json:",omitzero"`
}

func (*Accept) Action() string { return "Accept" }

// IsImport reports whether a request comes from an import, which may restore the queues that it names later.
func IsImport(req wire.Request) bool { return req.By().Identity == "/import" }

// IsImport reports whether the transfers come from an import. Its source is a number outside the range of shards.
func (a *Accept) IsImport() bool { return a.From >= 1<<31 }

// Transfer is a message in transfer to a queue on another shard.
type Transfer struct {
	Source, Target string // queue names; the source of a copy is a topic
	MessageID      string // ID in the source queue
	Redriven       bool   // sent by a move task, so the target stores it as a new message
	Refused        bool   `json:",omitzero"` // the target's leader rejects the copy, based on its local settings
	// Restored is the message as the imported backup has it, or nil if the message comes from a queue.
	Restored *BackupMessage `json:"-"`
}

// Outcomes is the response to an [Accept]: whether each transfer from number First on was accepted.
type Outcomes struct {
	First    uint64
	Accepted []bool
	Causes   []Cause `json:",omitempty"` // parallel to Accepted; empty if no rejection has a known cause
}

// Cause is the reason why a queue rejected a topic's copy, as the admin API names it. It is empty for an accepted copy.
type Cause string

// The causes. If several apply, the first one is reported.
const (
	TooManyAttributes Cause = "attributes"
	MissingQueue      Cause = "missing-queue"
	DeniedByPolicy    Cause = "policy"
	MessageTooLarge   Cause = "message-size"
	QueueFull         Cause = "size-limit"
	UnknownCause      Cause = "unknown" // of a rejected transfer that is no copy
)

// Settle is the internal command that completes transfers on their source shard. A rejected message returns to its queue. Settle is
// idempotent.
type Settle struct {
	internal
	To       uint32
	First    uint64
	Accepted []bool
	Copies   bool    `json:"Deliveries,omitzero"` // as in [Accept]
	Causes   []Cause `json:",omitempty"`          // as in [Outcomes]
}

func (*Settle) Action() string { return "Settle" }

// A shard split migrates queues to a new shard with all their state. A queue stays available after a [Copy]. A [Freeze] stops it, and it
// resumes on the new shard with the final [Ingest]. Requests wait until the [Cutover], and are then redirected to the new shard.

// Split is the internal command that announces the number of shards.
type Split struct {
	internal
	Shards  uint32
	Migrate bool `json:"Leave"` // start migrating the queues that belong to later shards
	// Settled means instead that the splits up to Shards are complete, so that new transfers skip the shards that their queues have left.
	Settled bool `json:",omitzero"`
}

func (*Split) Action() string { return "Split" }

// Copy is the internal command that starts to copy a queue, if it belongs to a new shard and no other queue is migrating.
type Copy struct {
	internal
	Name string
}

func (*Copy) Action() string { return "Copy" }

// Freeze is the internal command that freezes the queue being copied. The server may reject it.
type Freeze struct{ internal }

func (*Freeze) Action() string { return "Leave" }

// Ingest is the internal command that delivers the final chunk of a queue to its new shard. The parent shard numbers its migrations.
type Ingest struct {
	internal
	Number uint64
	Name   string // queue name
}

func (*Ingest) Action() string { return "Arrive" }

// Ingested is the response to an [Ingest]: the number of the latest complete migration.
type Ingested struct{ Number uint64 }

// Cutover is the internal command that completes a migration on the parent shard.
type Cutover struct {
	internal
	Number uint64
}

func (*Cutover) Action() string { return "Left" }

// Redirect is the response to a request whose queue has migrated or is frozen. The request had no effect.
type Redirect struct{}

// Evict is the internal command that erases a queue's oldest kept messages, up to a position.
type Evict struct {
	internal
	QueueName string
	Through   uint64
}

func (*Evict) Action() string { return "Evict" }
