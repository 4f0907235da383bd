package world

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"sqsd/node/disk/memdisk"
	"sqsd/sim/internal/engine"
)

// scaled returns short under -short, and full otherwise.
func scaled[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

func TestSeedsPass(t *testing.T) {
	for seed := range scaled[uint64](15, 3) {
		if report := Run(NewPlan(seed, Lite), Options{}); report.Violation != nil {
			t.Errorf("%v: %v", report.Plan.String(), report.Violation)
		}
	}
}

func TestRunIsDeterministic(t *testing.T) {
	hashes := map[uint64]uint64{}
	for seed := range scaled[uint64](6, 1) {
		plan := NewPlan(seed, scaled(Default, Lite))
		first, again, onPebble := Run(plan, Options{}), Run(plan, Options{}), Run(plan, Options{Pebble: true})
		if first.Hash != again.Hash {
			t.Errorf("seed %d: trace %016x, and %016x the second time", seed, first.Hash, again.Hash)
		}
		if first.Hash != onPebble.Hash {
			t.Errorf("seed %d: trace %016x, on Pebble %016x", seed, first.Hash, onPebble.Hash)
		}
		if other, same := hashes[first.Hash]; same {
			t.Errorf("seeds %d and %d have the same trace", seed, other)
		}
		hashes[first.Hash] = seed
	}
}

func TestNoCoroutineOutlivesARun(t *testing.T) {
	skipIfShort(t)
	for _, stopsEarly := range []bool{false, true} {
		plan, before := NewPlan(1, Lite), coroutines()
		plan.Chaos = time.Second
		report := Run(plan, Options{Watch: func(e Event) {
			if stopsEarly && e.Kind == EventResponse {
				panic("a bug in a task")
			}
		}})
		if after := coroutines(); after > before || (report.Violation != nil) != stopsEarly {
			t.Errorf("%d coroutines before a run that ends with %v, and %d after it", before, report.Violation, after)
		}
	}
}

// coroutines ignores other goroutines, such as porcupine's, which end a moment after a run.
func coroutines() int {
	stacks := make([]byte, 1<<22)
	return bytes.Count(stacks[:runtime.Stack(stacks, true)], []byte("created by iter.Pull"))
}

func TestLostWriteIsDetected(t *testing.T) {
	plan := NewPlan(4, Lite)
	w := newWorld(plan, Options{})
	// Halfway through, every node loses its log, including acknowledged writes.
	w.After(plan.Chaos/2, func() {
		for _, p := range w.processes {
			p.crash("test")
			p.disk.Log.Restore(memdisk.New())
			p.disk.State.Restore(memdisk.New())
			w.faults.restart(p, 0)
		}
	})
	defer engine.SeedRaft(plan.Seed)()
	closeLater(t, w)
	if v := w.run(); v == nil {
		t.Error("losing all that was acknowledged violates no guarantee")
	}
}
