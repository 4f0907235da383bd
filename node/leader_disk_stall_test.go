package node

import (
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/wire"
)

// stalledStore is a store whose syncs never complete.
type stalledStore struct{ disk.Store }

func (stalledStore) Sync(*disk.Batch, func(error)) {}

// stallDisk stalls all further writes to the replica's log.
func (r *Replica) stallDisk() { r.env.Disk.Log = stalledStore{r.env.Disk.Log} }

func TestDiskStallTransfersLeadership(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.replicas[0].stallDisk()
	first := submit(w.replicas[1], sendTo("q", "a"))
	w.run(20 * time.Second)
	second := submit(w.replicas[1], sendTo("q", "b"))
	w.run(time.Second)
	if !first.ended || !second.ended || second.res.Err != nil {
		t.Errorf("first send: ended %v; second send, 20 s later: ended %v with %v; want both ended and the second successful",
			first.ended, second.ended, second.res.Err)
	}
}

// Node 2 leads, and must not return leadership to the preferred node 1 while that node's disk is stalled.
func TestDiskStallBlocksIncomingLeadership(t *testing.T) {
	w := newWorld(t, 3)
	w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
	w.replicas[0].raft.TransferLeader(2)
	w.run(w.replicas[0].cfg.Tick)
	w.replicas[0].stallDisk()
	w.do(w.leader(), sendTo("q", "a")) // a stall is detected only while a write is pending
	for range 60 {
		w.run(time.Second)
		if !w.replicas[1].Status().Leading {
			t.Fatal("node 2 lost leadership")
		}
	}
}
