package daemon

import (
	"testing"

	"sqsd/node/replica"
)

func TestFullNodeRejoinsOnlyIfDroppingLocalStateFreesEnoughSpace(t *testing.T) {
	const unknown = -1
	full := DiskUsage{State: 90, Free: 4, Reserve: 10}
	for _, c := range []struct {
		name     string
		usage    DiskUsage
		messages [3]int // of node 1, which asks, and the others
		want     bool
	}{
		{"the others have as much", full, [3]int{9, 9, 9}, false},
		{"the others have little", full, [3]int{9, 1, 1}, true},
		{"one of the others has much", full, [3]int{9, 1, 9}, false},
		{"the others have nothing", full, [3]int{9, 0, 0}, true},
		{"a snapshot does not fit beside, but in place of the state", DiskUsage{State: 90, Free: 60, Reserve: 10}, [3]int{9, 9, 9}, true},
		{"the disk has just got free space again", DiskUsage{State: 90, Free: 200, Reserve: 10}, [3]int{9, 9, 9}, false},
		{"others fill the disk", DiskUsage{State: 1, Free: 4, Reserve: 10}, [3]int{9, 0, 0}, false},
		{"the others are of a release that does not say", full, [3]int{9, unknown, unknown}, false},
	} {
		var reports [3]Report
		for i, n := range c.messages {
			if n != unknown {
				reports[i].Messages = &n
			}
		}
		if got := c.usage.fitsOnlyInPlace(reports[0], reports[1:]); got != c.want {
			t.Errorf("%s: fits: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestForkedReplicaPreventsRejoinForSpace(t *testing.T) {
	for _, forked := range []bool{false, true} {
		if got := rejoinMayHelp(replica.SpaceFull, []replica.Status{{}, {Forked: forked}}); got == forked {
			t.Errorf("forked %t: may rejoin: %t", forked, got)
		}
	}
}
