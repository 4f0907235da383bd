package daemon

import (
	"testing"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/node"
)

func TestANodeBeginsAnewOnlyIfThatMakesRoomForWhatTheOthersHave(t *testing.T) {
	const unknown = -1
	full := diskUsage{state: 90, free: 4, reserve: 10}
	for _, c := range []struct {
		name     string
		room     diskUsage
		messages [3]int // of node 1, which asks, and the others
		want     bool
	}{
		{"the others have as much", full, [3]int{9, 9, 9}, false},
		{"the others have little", full, [3]int{9, 1, 1}, true},
		{"one of the others has much", full, [3]int{9, 1, 9}, false},
		{"the others have nothing", full, [3]int{9, 0, 0}, true},
		{"a snapshot does not fit beside, but in place of the state", diskUsage{state: 90, free: 60, reserve: 10}, [3]int{9, 9, 9}, true},
		{"the disk has just got room again", diskUsage{state: 90, free: 200, reserve: 10}, [3]int{9, 9, 9}, false},
		{"others fill the disk", diskUsage{state: 1, free: 4, reserve: 10}, [3]int{9, 0, 0}, false},
		{"the others are of a release that does not say", full, [3]int{9, unknown, unknown}, false},
	} {
		var nodes []admin.NodeStatus
		for i, n := range c.messages {
			r := &admin.Report{}
			if n != unknown {
				r.Messages = &n
			}
			nodes = append(nodes, admin.NodeStatus{ID: node.NodeID(i + 1), Report: r})
		}
		if got := c.room.fitsOnlyInPlace(1, nodes); got != c.want {
			t.Errorf("%s: fits: %t, want %t", c.name, got, c.want)
		}
	}
}
