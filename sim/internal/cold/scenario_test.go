package cold

import (
	"testing"

	"sqsd/sim/internal/engine"
)

// A short sweep draws only some of the backlogs.
func TestEveryBacklogDrainsOnTheSlowVolume(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, backlog := range Backlogs {
		plan := Plan{Seed: 1, Backlog: backlog, Device: SlowVolume}
		if v := engine.Catch(func() { plan.Run(engine.New(nil).Trace) }); v != nil {
			t.Error(v)
		}
	}
}

func TestManyShardsShareTheSlowVolume(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	defer engine.SeedRaft(1)()
	for _, backlog := range HeavyBacklogs {
		plan := Plan{Seed: 1, Backlog: backlog, ManyShards: true, Device: SlowVolume}
		if v := engine.Catch(func() { plan.Run(engine.New(nil).Trace) }); v != nil {
			t.Error(v)
		}
	}
}
