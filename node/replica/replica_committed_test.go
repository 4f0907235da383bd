package replica

import (
	"strings"
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/wire"
)

// heldReads completes no background read until it is released.
type heldReads []func(waited bool, err error)

func (h *heldReads) Go(_ disk.Priority, _ []func() error, done func(bool, error)) {
	*h = append(*h, done)
}

func (h *heldReads) release() {
	for i := 0; i < len(*h); i++ { // a completion may start more reads
		(*h)[i](true, nil)
	}
	*h = nil
}

// stallInPrefetch returns an isolated follower that has applied the first entry of a batch, and waits for the prefetch of the second.
func stallInPrefetch(t *testing.T) (*world, *Replica, *heldReads) {
	w := newConfiguredWorld(t, 3, func(c *Config) { c.CheckpointBytes, c.KeepEntries, c.RetainEntries = 1, 0, 0 })
	leader, follower, reads := w.leader(), w.replicas[2], &heldReads{}
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q"}, sendTo("q", "old"))
	w.run(3 * time.Second)
	follower.background.disk = reads
	t.Cleanup(reads.release)
	deliver := w.hold(func(p packet) bool { return p.to == follower.cfg.Node })
	w.do(leader, sendTo("q", "new"))
	retention := wire.Pairs{}.With(wire.AttrMessageRetentionPeriod, "600")
	w.do(leader, &wire.SetQueueAttributesRequest{QueueRef: refTo("q"), Attributes: retention})
	deliver()
	w.settle()
	if got, want := follower.applied.Index, leader.applied.Index-1; got != want {
		t.Fatalf("the follower has applied entry %d, want %d", got, want)
	}
	w.isolate(follower.cfg.Node)
	return w, follower, reads
}

func TestRaftKnowsOfEntriesAppliedBeforeAPrefetch(t *testing.T) {
	_, follower, _ := stallInPrefetch(t)
	if got, want := follower.raft.BasicStatus().Applied, follower.applied.Index; got != want {
		t.Errorf("raft counts entry %d as applied, want %d", got, want)
	}
}

func TestSnapshotReplacesEntriesThatWaitForAPrefetch(t *testing.T) {
	w, follower, reads := stallInPrefetch(t)
	for range 3 {
		w.run(time.Second)
		w.do(w.leader(), sendTo("q", "missed"))
	}
	w.isolate(0)
	w.run(3 * time.Second)
	for _, when := range []string{"before", "after"} {
		w.do(w.leader(), sendTo("q", when))
		if got, want := follower.applied.Index, w.leader().applied.Index; got != want {
			t.Errorf("%s the prefetch ends, the follower has applied entry %d, want %d", when, got, want)
		}
		reads.release()
	}
}

// fallBehindPrefetch commits an entry that needs a prefetch, and so many others that a follower whose reads are held lags behind its disk.
func (w *world) fallBehindPrefetch(leader *Replica) {
	w.do(leader, &wire.DiscardRequest{QueueRef: refTo("q"), Messages: []wire.MessageRef{{Position: 1000}}})
	for range 4 * pipeline.MinDepth {
		w.do(leader, sendTo("q", strings.Repeat("x", 3<<10)))
	}
}

func TestShutdownWaitsForADeferredResponse(t *testing.T) {
	w, r := newQueueWorld(t, func(*Config) {})
	w.do(r, sendTo("q", "cold"))
	w.run(3 * time.Second)
	bodies := &heldReads{}
	r.background.disk = bodies
	if err := r.openMachine(); err != nil {
		t.Fatal(err)
	}
	c := submit(r, receiveAll("q"))
	for w.settle(); len(r.service.proposer.inFlight) > 0; w.settle() {
		bodies.release() // the prefetch
	}

	stopped := false
	r.PrepareStop(func() { stopped = true })
	w.run(3 * r.cfg.Tick)
	prefetches := &heldReads{}
	r.background.disk = prefetches
	w.fallBehindPrefetch(w.leader())
	bodies.release()
	if w.run(2 * r.cfg.Tick); stopped && !c.ended {
		t.Fatal("the replica has stopped before its response")
	}

	r.background.disk = nil
	prefetches.release()
	if w.run(3 * time.Second); !stopped || len(c.bodies(t)) != 1 {
		t.Errorf("stopped: %t, received %q", stopped, c.bodies(t))
	}
}
