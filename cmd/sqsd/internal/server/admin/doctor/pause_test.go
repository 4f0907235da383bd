package doctor

import (
	"testing"

	"sqsd/cmd/sqsd/internal/server/admin"
)

func TestPausedQueueYieldsOneFindingWithSeverityByExpiryRisk(t *testing.T) {
	for name, c := range map[string]struct {
		age, remaining float64 // the retention is an hour
		isNotice       bool
	}{
		"young messages":                 {700, 0, true},
		"past half their retention":      {1900, 0, false},
		"the pause ends first":           {700, 2800, true},
		"the retention ends first":       {700, 3000, false},
		"a long pause while it is empty": {0, 9000, true},
	} {
		f := well()
		f.QueueList[0].Pause, f.QueueList[0].Age, f.Idle["jobs"] = admin.Pause{Paused: true, Remaining: c.remaining}, c.age, true
		if found := Examine(f); len(found) != 1 || found[0].Notice != c.isNotice {
			t.Errorf("%s: found %v", name, found)
		}
	}
}
