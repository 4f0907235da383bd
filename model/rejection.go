package model

// Limit is a reason for which a node rejects a request with a 503, before it has any effect.
type Limit string

// The limits that depend only on replicated state.
const (
	SizeLimit       Limit = "its queue's size limit"
	PendingCopies   Limit = "too many pending copies"
	ThrottledCopy   Limit = "outpacing the copy of its queue"
	ChangingFilters Limit = "changing filter policies"
)

// Rejection is a request that a limit has rejected. Its Return is when the node responded.
type Rejection struct {
	Operation
	Limit Limit
}

// Admission is what the specification needs to check the decisions that nodes make outside the log.
type Admission struct {
	Rejections []Rejection
	// CommitsBefore returns how many of [History.Commits] any replica had applied before a true time in ns.
	CommitsBefore func(at int64) int
	// LeaderEntry returns the lowest [Position.Entry] that a serving leader of a shard had applied during a span, or the largest uint64 if
	// there was no leader. A non-zero node restricts the result to that node. If a queue is named, the commands for it that a follower has
	// acknowledged count as applied.
	LeaderEntry func(shard uint32, node uint64, queue string, during Span) uint64
}
