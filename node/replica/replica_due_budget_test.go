package replica

import (
	"testing"
	"time"

	"sqsd/node/disk"
	"sqsd/node/replica/budget"
	"sqsd/wire"
)

// promptReads completes background reads at once.
type promptReads struct{}

func (promptReads) Go(_ disk.Priority, _ []func() error, done func(bool, error)) { done(false, nil) }

// withColdBurst returns a world in which the messages of queue q expire together in a minute, and the leader's share of due work is 1.
func withColdBurst(t *testing.T, messages int) *world {
	w := newWorld(t, 1)
	leader := w.leader()
	retention := wire.Pairs{}.With(wire.AttrMessageRetentionPeriod, "60")
	w.do(leader, &wire.CreateQueueRequest{QueueName: "q", Attributes: retention})
	for range messages {
		w.do(leader, sendTo("q", "m"))
	}

	leader.cfg.Budget = &budget.Budget{PendingBytes: 1 << 20, DueBatch: 1}
	leader.cfg.Budget.AddReplica()
	leader.background.disk = promptReads{}
	return w
}

func TestShareOfDueWorkGrowsWhileTheDiskIsPrompt(t *testing.T) {
	const messages = 200
	w := withColdBurst(t, messages)
	leader := w.leader()
	before := leader.applied.Index
	w.run(65 * time.Second)

	id, _ := leader.machine.Lookup("q")
	entries := leader.applied.Index - before
	if left := leader.machine.Visible(id); left > 0 || entries < 7 || entries > 12 {
		t.Errorf("%d entries left %d of %d expired messages, want a share that doubles from 1, and none left", entries, left, messages)
	}
}

func TestGrownShareEndsWithItsBurst(t *testing.T) {
	w := withColdBurst(t, 200)
	leader := w.leader()
	w.run(65 * time.Second)

	w.do(leader, sendTo("q", "m"))
	if share := leader.service.dueWork.share; share != 0 {
		t.Errorf("the next burst would double a share of %d, want it to start over", share)
	}
}

func TestMoveTasksBackOffOnlyInEntriesThatReadABusyDisk(t *testing.T) {
	leader := withColdBurst(t, 1).leader()
	tick := leader.cfg.Tick
	idle := leader.now()
	due := idle + timeOf(61*time.Second)
	for name, c := range map[string]struct {
		now       wire.Time
		readRound time.Duration
		want      wire.Time
	}{
		"a prompt disk":   {due, tick, 0},
		"a busy disk":     {due, tick + 100*time.Millisecond, due + 400},
		"a stall":         {due, time.Minute, due + 1000},
		"nothing to read": {idle, time.Minute, 0},
	} {
		leader.committed.latestReadRound = c.readRound
		if got := leader.service.nextTaskStep(c.now); got != c.want {
			t.Errorf("%s: the next step is at %d, want %d", name, got, c.want)
		}
	}
}
