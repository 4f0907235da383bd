package node

import (
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

// What a call does in a later shard may follow from what happened in the one before. So it must not be before a barrier there that the
// other one has passed.
func TestACallFollowsItsQueueBehindTheBarrier(t *testing.T) {
	name := "q"
	for NextShard(name, 1, 0) != 1 {
		name += "-"
	}
	parent, later := newWorld(t, 1), newWorld(t, 1)
	for _, w := range []*world{parent, later} {
		w.run(DefaultConfig().CallTimeout) // until the format is raised
	}
	parent.do(parent.leader(), &queue.BarrierCommand{Number: 5}, &queue.SplitCommand{Shards: 2, Migrate: true})

	call := submit(parent.leader(), &wire.CreateQueueRequest{QueueName: name})
	parent.settle()
	if !IsRedirect(call.res) {
		t.Fatalf("the first shard answers %+v", call.res)
	}
	later.leader().Submit(&call.Call)
	later.settle()
	if barrier := later.leader().Barrier(); barrier != 5 || call.res.Err != nil || IsRedirect(call.res) {
		t.Errorf("the later shard has passed barrier %d and answers %+v, want barrier 5 and success", barrier, call.res)
	}
}
