package model

import (
	"math"

	"sqsd/wire"
)

// Never is the Return of an operation whose outcome is unknown: it may still take effect at any time.
const Never = math.MaxInt64

// Operation is one client call as its client saw it.
type Operation struct {
	Client int
	// ID is unique in the history and not negative.
	ID int
	// Call and Return are true time in ns. Return is [Never] when the outcome is unknown.
	Call, Return int64
	Request      wire.Request
	// Response is set exactly if the call succeeded, Err if it was refused.
	Response wire.Response
	Err      *wire.Error
	// Unknown says that the outcome is unknown: ServiceUnavailable, a timeout, or a client that went away.
	Unknown bool
	// At is where the operation took effect. It is nil if the outcome is unknown or was not recorded, and for an empty answer to
	// a long poll that nobody could confirm.
	At *Position

	// ResponseLost means that the client never got the response: Response and Err were recovered from the log.
	ResponseLost bool
}

// Position is where in the log of its shard an operation took effect.
type Position struct {
	Shard uint32
	Index uint64 // of the log entry
	Sub   uint32 // of the command in the entry
	// Read says that the operation took effect after the entry's last command, without being in the log.
	Read bool
	Time wire.Time // the replicated time there
	// Proposer, Boot and Seq identify the proposed command within its shard. They are zero for reads.
	Proposer, Boot, Seq uint64
}

// Commit is one command of a shard's log with the answer that the state machine gave. Commands that are not requests
// of clients are [*Tick], [*Release], [*Accept] and [*Settle].
type Commit struct {
	At       Position
	Format   byte // of the log entry: some results depend on it
	Request  wire.Request
	Response wire.Response
	Err      *wire.Error
}

// Span is a period of true time in ns, both ends included.
type Span struct{ From, To int64 }

// History is everything that one run showed.
type History struct {
	Operations []Operation
	// Commits are the commands of all shards, those of each shard in the order of its log. Without them only what clients saw is
	// checked.
	Commits []Commit
	// Readings are what operators saw.
	Readings []Reading
	// Archives were made of the shards, in the order of their cuts.
	Archives []Archive
	// Repairs were made behind all of them, of copies of the state at one time.
	Repairs []Repair
	// Config is the configuration that the servers ran with.
	Config Config
	// Tolerance is how much a span of replicated time may differ from the same span of true time, in ns: by the offsets between
	// leaders, by drift, and by rounding to milliseconds.
	Tolerance int64
	// LeaderTime bounds the clock of a leader at a true time in ns. If it is nil, the time of reads is not checked.
	LeaderTime func(at int64) (earliest, latest wire.Time)
	// Disturbed are the periods with faults, or of recovery from them. Long polls may be late there.
	Disturbed []Span
	// Promptness is how long a long poll may take once there is a message, in ns; 0 if that is not checked.
	Promptness int64
	// DrainedAt is the true time at which all queues were known to be empty; 0 if they were not drained, and lost messages cannot
	// be told.
	DrainedAt int64
}

// Succeeded says that the operation is known to have done what it asked for.
func (o *Operation) Succeeded() bool { return !o.Unknown && o.Err == nil }

// End is the last instant at which the operation may have taken effect.
func (o *Operation) End() int64 {
	if o.Unknown {
		return Never
	}
	return o.Return
}
