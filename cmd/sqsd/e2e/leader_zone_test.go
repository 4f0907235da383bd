//go:build unix && interop

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// waitLeaders waits until each node leads a number of shards.
func waitLeaders(t *testing.T, nodes []*child, counts ...int) {
	t.Helper()
	for i, c := range nodes {
		c.waitHealth(t, "/health/leader", func(_ int, body string) bool { return strings.Contains(body, fmt.Sprintf(`"led":%d`, counts[i])) })
	}
}

// waitDoctor waits until doctor prints a notice, and finds exactly one problem or, for "", none. It ignores a slow disk, which a busy test
// machine can really have.
func (p *process) waitDoctor(t *testing.T, problem, notice string) {
	t.Helper()
	var last string
	eventually(t, func() bool {
		printed, _ := p.tryUsers(t, "doctor")
		if printed != last {
			last = printed
			t.Log(printed)
		}

		problems, notices, _ := strings.Cut(printed, "notice: ")
		found := slices.DeleteFunc(strings.Split(problems, "\n"), func(line string) bool {
			return strings.HasPrefix(line, " ") || strings.HasPrefix(line, "a slow disk") || strings.HasPrefix(line, "no problems")
		})
		return strings.Join(found, "") == problem && strings.Contains(notices, notice)
	})
}

func TestLeadersFollowTheLeaderZones(t *testing.T) {
	m := newSites(t, nearTrip, nearTrip, 240*time.Millisecond)
	nodes := make([]*child, 3)
	start := func(i int, leaderZones string) {
		nodes[i] = startChild(t, m.BootstrapArgs(i+1, 3, "--shards", "6", "--leader-zone", leaderZones)...)
	}

	for i := range nodes {
		start(i, "a,b")
	}
	waitLeaders(t, nodes, 3, 3, 0)
	nodes[1].waitDoctor(t, "", "node 3 in zone c")
	for _, c := range nodes {
		c.wantOutput(t, "status", exitOK, "leader zones a, b")
		if _, metrics := c.atSocket().get(t, "/metrics"); strings.Contains(metrics, `cause="network"`) {
			t.Error("the distance raises SqsdSlowNode")
		}
	}

	// A near site fails, and returns.
	nodes[0].end(t, syscall.SIGKILL)
	waitLeaders(t, nodes[1:], 6, 0)
	start(0, "a,b")
	waitLeaders(t, nodes, 3, 3, 0)
	nodes[1].waitDoctor(t, "", "node 3 in zone c")

	// A rolling edit moves the leaders to the far site, and has a typing error.
	for i := range nodes {
		nodes[i].wantStop(t)
		start(i, "c,d")
		nodes[i].waitReady(t)
	}
	waitLeaders(t, nodes, 0, 0, 6)
	nodes[1].waitDoctor(t, "--leader-zone names a zone that no node has: zone d (the nodes have: a, b, c)", "")
}
