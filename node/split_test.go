package node

import (
	"testing"

	"sqsd/node/queue"
	"sqsd/wire"
)

// A redirected call may depend on events in the parent shard, so the new shard must first pass any backup barrier that the parent has
// passed.
func TestRedirectCarriesBarrier(t *testing.T) {
	name := "q"
	for NextShard(name, 1, 0) != 1 {
		name += "-"
	}
	parent, later := newWorld(t, 1), newWorld(t, 1)
	for _, w := range []*world{parent, later} {
		w.run(DefaultConfig().CallTimeout) // wait for the format upgrade
	}
	parent.do(parent.leader(), &queue.BarrierCommand{Number: 5}, &queue.SplitCommand{Shards: 2, Migrate: true})

	call := submit(parent.leader(), &wire.CreateQueueRequest{QueueName: name})
	parent.settle()
	if !IsRedirect(call.res) {
		t.Fatalf("the parent returned %+v, want a redirect", call.res)
	}
	later.leader().Submit(&call.Call)
	later.settle()
	if barrier := later.leader().Barrier(); barrier != 5 || call.res.Err != nil || IsRedirect(call.res) {
		t.Errorf("the new shard passed barrier %d and returned %+v, want barrier 5 and success", barrier, call.res)
	}
}
