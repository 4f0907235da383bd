package replica

import (
	"strconv"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/wire"
)

// countedReads is heldReads that also counts the reads.
type countedReads struct {
	heldReads
	count int
}

func (c *countedReads) Go(priority disk.Priority, reads []func() error, done func(bool, error)) {
	c.count += len(reads)
	c.heldReads.Go(priority, reads, done)
}

func TestStatusOfManyQueuesReadsAFewAtATime(t *testing.T) {
	const queues = 50
	w := newWorld(t, 1)
	r, reads, names, done := w.leader(), &countedReads{}, []string{}, false
	for i := range queues {
		names = append(names, strconv.Itoa(i))
		w.do(r, &wire.CreateQueueRequest{QueueName: names[i]}, sendTo(names[i], "old"))
	}
	w.run(3 * time.Second)
	r.background.disk = reads
	if r.PrefetchOldest(names, func() { done = true }); reads.count > queues/2 || done {
		t.Errorf("%d reads wait for the disk at once; done: %t", reads.count, done)
	}
	if reads.release(); reads.count != queues || !done {
		t.Errorf("%d of %d queues were read; done: %t", reads.count, queues, done)
	}
}
