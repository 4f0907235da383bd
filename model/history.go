package model

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"sqsd/wire"
)

// Never is the Return of an operation whose outcome is unknown, and which may therefore take effect at any later time.
const Never = math.MaxInt64

// Operation is one API request as its client observed it.
type Operation struct {
	Client int
	// ID is unique in the history and not negative.
	ID int
	// Call and Return are true time in ns. Return is [Never] if the outcome is unknown.
	Call, Return int64
	Request      wire.Request
	// Response is set if the request succeeded, and Err if it was rejected.
	Response wire.Response
	Err      *wire.Error
	// Unknown means that the outcome is unknown: the client got ServiceUnavailable, timed out or disconnected.
	Unknown bool
	// At is where the operation took effect. It is nil if the outcome is unknown or the position was not recorded, and for an empty long
	// poll that no quorum confirmed.
	At *Position
	// ResponseLost means that the client never got the response: Response and Err were recovered from the log.
	ResponseLost bool `json:"-"`
	// EndedByShutdown means that a stopping node responded to a receive without messages, and without asking a shard.
	EndedByShutdown bool `json:"-"`
	// HeldUp is how long the test, or changes of FIFO delays, have held up the operation's shard just before the response, in ns.
	// It adds to [History.MaxPollLatency].
	HeldUp int64 `json:"-"`
	// Released is set for a receive if the log has undone any of its deliveries, because the response was lost or a consumer asked for it.
	Released *Released `json:"-"`
}

// Released is the part of a receive that the server has undone.
type Released struct {
	At      Position // position of the receive
	Handles []string
}

// Has reports whether the delivery with the given receipt handle was undone. r may be nil.
func (r *Released) Has(handle string) bool { return r != nil && slices.Contains(r.Handles, handle) }

// Succeeded reports whether the operation is known to have succeeded.
func (o *Operation) Succeeded() bool { return !o.Unknown && o.Err == nil }

// End returns the last instant at which the operation may have taken effect.
func (o *Operation) End() int64 {
	if o.Unknown {
		return Never
	}
	return o.Return
}

// Position is the point in a shard's log at which an operation took effect.
type Position struct {
	Shard uint32
	Era   uint32 `json:",omitzero"` // number of earlier rollbacks of the shard; see [Rollback]
	Index uint64 // index of the log entry
	Sub   uint32 // index of the command in the entry
	// Read means that the operation is not in the log, and took effect after the entry's last command.
	Read bool
	Time wire.Time // replicated time at this position
	// Proposer, Boot and Seq identify the proposal within its shard. They are zero for reads.
	Proposer, Boot, Seq uint64
}

// Entry orders the entries of a shard, including those that a rollback has discarded.
func (p Position) Entry() uint64 { return uint64(p.Era)<<48 | p.Index }

// Commit is one command in a shard's log, with the state machine's response. Request is a client request or one of the internal commands
// of this package, such as [*Tick].
type Commit struct {
	At       Position
	Format   byte // format of the log entry; some results depend on it
	Request  wire.Request
	Response wire.Response
	Err      *wire.Error
}

// Span is a closed interval of true time in ns.
type Span struct{ From, To int64 }

// During returns a [History.Disturbed] for faults that concern every queue and node during the given spans.
func During(spans ...Span) func(o *Operation, from, to int64) bool {
	spans = slices.SortedFunc(slices.Values(spans), func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	for i := 1; i < len(spans); i++ {
		spans[i].To = max(spans[i].To, spans[i-1].To) // lets the search check only the last span that starts by the interval's end
	}

	return func(_ *Operation, from, to int64) bool {
		started := sort.Search(len(spans), func(i int) bool { return spans[i].From > to })
		return started > 0 && from <= spans[started-1].To
	}
}

// History is everything that one run observed. Only Operations and Config are required; each other field enables further checks.
type History struct {
	Operations []Operation
	// Commits are the commands of all shards, in log order within each shard. Without them, only what clients observed is checked.
	// If they include a [Rollback], they must be in the order in which they were first applied.
	Commits []Commit
	// Admission requires Commits in the order in which they were first applied. If it is nil, decisions outside the log are not checked.
	Admission *Admission `json:"-"`
	// Readings are the statistics that were read from replicas.
	Readings []Reading
	// Backups are the backups that were taken, in barrier order.
	Backups []Backup
	// Repairs are the results of repairing copies of the state, all taken at one time after the last backup.
	Repairs []Repair
	// Config is the configuration that the servers ran with.
	Config Config
	// Tolerance is how much an interval of replicated time may differ from the same interval of true time, in ns. It covers clock offsets
	// between leaders, drift, and rounding to milliseconds.
	Tolerance int64
	// LeaderTime bounds a leader's clock at a true time in ns. If it is nil, reads are not checked for staleness.
	LeaderTime func(at int64) (earliest, latest wire.Time)
	// Disturbed reports whether a fault that concerns the operation's queue or node, or the recovery from one, could have delayed work on
	// that queue at some instant of a closed interval of true time. If it is nil, there were no faults.
	Disturbed func(o *Operation, from, to int64) bool
	// MaxPollLatency is how long a long poll may take once a message is available, in ns; 0 disables the check.
	MaxPollLatency int64
	// DrainedAt is the true time at which all queues were known to be empty. If it is 0, lost messages cannot be detected.
	DrainedAt int64
	// RecoveredAt is the true time of the latest rollback whose discarded commands are omitted from the history. An earlier request may have
	// been validated against their effects. Package check sets it.
	RecoveredAt int64
	// Postponed has the IDs of the messages whose delay, visibility timeout or retention period the specification ends late, because too many
	// were due at once. The replay of the log finds them. The invariants accept that only where the manual allows it.
	Postponed map[string]bool `json:"-"`
	// Undeleted lists the restored messages in log order. Only a history that package spec has resolved has them.
	Undeleted []Undeleted `json:"-"`
}

// Undeleted is a message that an operation has restored. The deliveries before it have the message ID Was, and those after it have ID.
type Undeleted struct {
	By      *Operation
	Was, ID string
}
