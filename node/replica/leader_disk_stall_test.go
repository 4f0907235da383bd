package replica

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

// The follower defers the completions of its log writes, first during a prefetch, and then between the batches of its backlog.
func TestBacklogIsNoDiskStall(t *testing.T) {
	w, leader := newQueueWorld(t, func(c *Config) { c.MaxEntryBytes = 16 << 10 })
	follower := w.replicas[2]
	reads := &heldReads{}
	follower.background.disk = reads
	w.fallBehindPrefetch(leader)
	w.run(3 * leader.electionTimeout())

	follower.background.disk = nil
	reads.release()
	for follower.applied.Index < leader.applied.Index {
		w.now += leader.cfg.Tick
		w.round()
		if follower.nodeStalled() {
			t.Fatalf("the follower reports a stall at entry %d", follower.applied.Index)
		}
	}
}
