package sweep

import (
	"strings"
	"testing"
	"time"

	"sqsd/sim/world"
)

func TestAvailabilityThresholdsApplyOnlyToLargeMixedSweeps(t *testing.T) {
	mix := []world.Profile{world.Default, world.Moves, world.Corruption, world.Placement, world.Recovery}
	total := newAvailabilityTally()
	total.add(map[world.Excuse]world.ExcuseCount{world.ExcuseSplitVote: {Covered: 60, Needed: 30}},
		&world.Failover{Idle: true, Took: time.Second, Limit: time.Second})
	for _, c := range []struct {
		seeds    int
		profiles []world.Profile
		fails    bool
	}{{bandSeeds, mix, true}, {bandSeeds - 1, mix, false}, {bandSeeds, mix[:1], false}} {
		s := summary{Seeds: c.seeds, Profiles: c.profiles, Operations: 100, Judged: 40, Excused: 60}
		s.addAvailability(total)
		got := strings.Join(s.OutOfBand, "\n")
		for _, line := range []string{"judged requests: 40", `"split vote" covered: 60`, `"split vote": 30`, "its limit: 100"} {
			if strings.Contains(got, line) != c.fails {
				t.Errorf("%d seeds of %v: want %q: %t, got:\n%s", c.seeds, c.profiles, line, c.fails, got)
			}
		}
	}
}
