package disk

// Priority orders the reads that wait for a device. Reads of equal priority start in the order of the calls.
type Priority int

// The priorities, from the highest.
const (
	// Blocking reads delay every queue of their shard.
	Blocking Priority = iota
	// Ordinary reads delay only their requester.
	Ordinary
)

// ordinaryTurn gives one read in this many to the lower priority. With many shards, some blocking read may always be waiting.
const ordinaryTurn = 4

// ReadQueue holds the reads of a [Background] store that have not started. The zero value is empty.
type ReadQueue[T any] struct {
	waiting [Ordinary + 1][]T
	started int
}

// Len returns the number of reads.
func (q *ReadQueue[T]) Len() int { return len(q.waiting[Blocking]) + len(q.waiting[Ordinary]) }

// Push adds a read.
func (q *ReadQueue[T]) Push(priority Priority, read T) {
	q.waiting[priority] = append(q.waiting[priority], read)
}

// Pop removes the read that starts next. The queue must not be empty.
func (q *ReadQueue[T]) Pop() (read T) {
	line, other := &q.waiting[Blocking], &q.waiting[Ordinary]
	q.started++
	if q.started%ordinaryTurn == 0 {
		line, other = other, line
	}
	if len(*line) == 0 {
		line = other
	}

	read = (*line)[0]
	clear((*line)[:1])
	*line = (*line)[1:]
	return read
}
