package replica

import (
	"strings"
	"testing"

	"sqsd/node/disk/pebbledisk"
	"sqsd/node/queue"
	"sqsd/node/replica/budget"
	"sqsd/wire"
)

// flood submits sends of 1 KiB to a leader whose followers do not respond, and returns how many it has accepted.
func flood(w *world, sends int) (accepted int) {
	w.lose = func(packet) bool { return true }
	var calls []*clientCall
	for range sends {
		calls = append(calls, submit(w.leader(), sendTo("q", strings.Repeat("x", 1<<10))))
	}
	w.settle()
	for _, c := range calls {
		if !c.ended {
			accepted++
		}
	}
	return accepted
}

// shardsOn returns shards whose leaders share a budget.
func shardsOn(t *testing.T, b *budget.Budget, shards int) (all []*world) {
	for range shards {
		w := newWorld(t, 2)
		w.do(w.leader(), &wire.CreateQueueRequest{QueueName: "q"})
		w.leader().cfg.Budget = b
		b.AddReplica()
		all = append(all, w)
	}
	return all
}

func TestBudgetIsSharedByStalledShards(t *testing.T) {
	const limit = 64
	total := 0
	for i, w := range shardsOn(t, &budget.Budget{PendingBytes: limit << 10}, 4) {
		accepted := flood(w, 2*limit)
		if unused := limit - total; accepted < unused/3 || accepted > unused/2 {
			t.Errorf("shard %d accepted %d KiB of the %d that were unused, want about half", i, accepted, unused)
		}
		total += accepted
	}
}

func TestBudgetAlwaysAdmitsOneCommand(t *testing.T) {
	if accepted := flood(shardsOn(t, &budget.Budget{PendingBytes: 1}, 1)[0], 3); accepted != 1 {
		t.Errorf("%d sends were accepted, want 1", accepted)
	}
}

func TestLargeSendsLeaveBudgetForSmallCommands(t *testing.T) {
	w := shardsOn(t, &budget.Budget{PendingBytes: 1 << 20}, 1)[0]
	w.lose = func(packet) bool { return true }
	submit(w.leader(), sendTo("q", strings.Repeat("x", 600<<10)))
	if accepted := flood(w, 3); accepted != 3 {
		t.Errorf("%d small sends were accepted behind a large one, want 3", accepted)
	}
}

func TestBudgetAdmitsOversizedTransferWhileBacklogIsBelowLimit(t *testing.T) {
	w := shardsOn(t, &budget.Budget{PendingBytes: 64 << 10}, 1)[0]
	flood(w, 3)
	s, batch := w.leader().service, make([]byte, 64<<10)
	for _, c := range []struct {
		req  wire.Request
		want bool
	}{{&queue.AcceptCommand{}, true}, {&queue.IngestCommand{}, true}, {sendTo("q", "m"), false}} {
		call := &Call{Request: c.req, Done: func(Result) {}}
		s.open(call)
		if got := s.mayEnqueue(&request{req: c.req, from: call}, batch); got != c.want {
			t.Errorf("%T: admitted %t, want %t", c.req, got, c.want)
		}
	}
}

func TestBudgetIsReleasedOnApply(t *testing.T) {
	b := &budget.Budget{PendingBytes: 64 << 10}
	w := shardsOn(t, b, 1)[0]
	flood(w, 10)
	w.lose = func(packet) bool { return false }
	w.run(3 * w.leader().cfg.Tick)
	if got, used := w.stored("q"), b.PendingBytes-b.PendingLimit(b.PendingBytes); got != "10" || used != 0 {
		t.Errorf("%s messages are stored and %d bytes are pending, want 10 and 0", got, used)
	}
}

func TestEachOpenReplicaTakesAShareOfTheBudget(t *testing.T) {
	c := singleNodeConfig()
	c.Budget = &budget.Budget{DueBatch: 60}
	for i, want := range []int{60, 30, 20} {
		openNode(t, c, openTestStore(t, pebbledisk.Log), openTestStore(t, pebbledisk.State))
		if got := c.Budget.DueShare(); got != want {
			t.Errorf("with %d shards the share is %d, want %d", i+1, got, want)
		}
	}
}
