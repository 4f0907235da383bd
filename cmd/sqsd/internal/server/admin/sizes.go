package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"sqsd/node/replica"
	"sqsd/wire"
)

// nearLimit is the part of its size limit from which a queue is reported. The alert SqsdQueueNearSizeLimit uses the same value.
const nearLimit = 0.8

// maxLargest is the number of queues that a report of low disk space names.
const maxLargest = 3

// SizeOf returns a description of a queue that has only what concerns its size, and is therefore cheap to build for every queue.
func SizeOf(q *replica.QueueStatus, defaultLimit uint64) Queue {
	limit, _ := wire.SizeLimit(q.SizeLimit, defaultLimit)
	return Queue{Name: q.Name, Shard: q.Shard, Bytes: q.Bytes, MaxBytes: limit, DeadLetterQueue: q.DeadLetterQueue}
}

// IsFull reports whether the queue has reached its size limit.
func (q *Queue) IsFull() bool { return q.MaxBytes > 0 && q.Bytes >= q.MaxBytes }

// IsNearlyFull reports whether the queue is close to its size limit, but has not reached it.
func (q *Queue) IsNearlyFull() bool {
	return q.Bytes < q.MaxBytes && float64(q.Bytes) >= nearLimit*float64(q.MaxBytes)
}

// LimitedBy returns the other queue whose size limit also stops the sends to this one: its dead-letter queue, or "".
func (q *Queue) LimitedBy() string {
	if q.DeadLetterQueue == q.Name {
		return ""
	}
	return q.DeadLetterQueue
}

// DeadLetterFault explains that the queue's dead-letter queue stops its sends, or is empty. find returns nil for an unknown queue.
// The text has no sizes, because its reader may not be allowed to see the dead-letter queue.
func (q *Queue) DeadLetterFault(find func(name string) *Queue) string {
	deadLetters := find(q.LimitedBy())
	if deadLetters == nil || !deadLetters.IsFull() {
		return ""
	}
	return fmt.Sprintf("the dead-letter queue %s is at its size limit, so sends are rejected, except during a replay; "+
		"redrive or purge it, or raise its limit with sqsd queue set %[1]s --max-bytes SIZE", deadLetters.Name)
}

// NameLargest lists the largest of some queues with their sizes. The result is empty if all of them are.
func NameLargest(queues []Queue) string {
	queues = slices.DeleteFunc(slices.Clone(queues), func(q Queue) bool { return q.Bytes == 0 })
	slices.SortStableFunc(queues, func(a, b Queue) int { return cmp.Compare(b.Bytes, a.Bytes) })

	var names []string
	for _, q := range queues[:min(len(queues), maxLargest)] {
		names = append(names, fmt.Sprintf("%s (%s)", q.Name, humanize.IBytes(q.Bytes)))
	}
	return strings.Join(names, ", ")
}
