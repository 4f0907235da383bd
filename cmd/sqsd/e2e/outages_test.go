//go:build unix

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// outages disrupts the nodes of a cluster behind HAProxy. Clients must see no errors.
type outages struct {
	*membership
	proxy *haproxy
	nodes []*child // by slot
}

const joiner = 4 // the slot of the node that joins later

func newOutages(t *testing.T) *outages {
	t.Helper()
	o := &outages{membership: newMembership(t, joiner), nodes: make([]*child, joiner)}
	for place := 1; place < joiner; place++ {
		o.start(t, place, "--shards", "2")
	}
	o.proxy = startHAProxy(t, o.Clients)
	o.proxy.waitLog(t, "node4 is DOWN") // HAProxy assumes that a node is up until it has checked
	return o
}

// start starts the node in a slot, always with the same settings.
func (o *outages) start(t *testing.T, place int, more ...string) {
	t.Helper()
	args := append(more, "--trust-forwarded")
	if place == joiner {
		args = o.JoinArgs(place, 1, args...)
	} else {
		args = o.BootstrapArgs(place, joiner-1, args...)
	}
	o.nodes[place-1] = startChild(t, args...)
}

// leader returns the slot of a node that leads a shard, excluding the given slots.
func (o *outages) leader(t *testing.T, but ...int) (place int) {
	t.Helper()
	eventually(t, func() bool {
		for i, c := range o.nodes {
			if !slices.Contains(but, i+1) && c != nil {
				if _, body := c.get(t, "/health/leader"); !strings.Contains(body, `"led":0`) {
					place = i + 1
				}
			}
		}
		return place != 0
	})
	return place
}

// run causes the outages in turn. The clients keep running, and none of their requests may fail.
func (o *outages) run(t *testing.T, clients ...*history) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("HAProxy says: %s", o.proxy.stderr)
		}
	}()
	lost := o.leader(t)
	removed := lost%3 + 1
	kept := removed%3 + 1 // one of the bootstrap members
	for _, outage := range []struct {
		name string
		do   func()
	}{
		{"a node joins", func() {
			o.start(t, joiner)
			o.waitMembers(t, 1, 2, 1, 2, 3, 4)
		}},
		{"a leader is killed", func() { o.nodes[lost-1].end(t, syscall.SIGKILL) }},
		{"it comes back", func() {
			o.start(t, lost)
			o.nodes[lost-1].waitReady(t)
		}},
		{"it comes back with an empty disk", func() {
			o.nodes[lost-1].end(t, syscall.SIGKILL)
			must(t, os.RemoveAll(o.Dirs[lost-1]))
			o.start(t, lost)
			o.waitMembers(t, kept, 2, slices.Sorted(slices.Values([]int{removed, kept, 4, 5}))...)
		}},
		{"a node is removed", func() { o.want(t, kept, fmt.Sprintf("remove %d --yes", removed), "removed") }},
		{"all nodes restart", func() {
			for _, place := range []int{lost, kept, joiner} {
				o.nodes[place-1].wantStop(t)
				o.start(t, place)
				o.nodes[place-1].waitReady(t)
			}
		}},
		{"a leader hangs", func() {
			must(t, o.nodes[o.leader(t, removed)-1].Signal(syscall.SIGSTOP))
		}},
	} {
		for _, h := range clients {
			h.time()
		}
		outage.do()
		for _, h := range clients {
			for range 20 {
				h.wantProgress(t)
			}
			h.wantNoFailure(t, outage.name)
		}
	}
}
