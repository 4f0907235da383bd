package daemon

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

type reaching struct {
	Network
	peers []topology.NodeID
}

func (r reaching) Reaches(id topology.NodeID) bool { return slices.Contains(r.peers, id) }

type stoppedClock struct {
	goroutine.Runtime
	now time.Duration
}

func (c stoppedClock) Elapsed() time.Duration { return c.now }

func TestStartingNodeMayBeFencedUntilAllPeersConnectOrTimeOut(t *testing.T) {
	for _, c := range []struct {
		reached []topology.NodeID
		uptime  time.Duration
		want    bool
	}{{nil, 0, true}, {[]topology.NodeID{2}, time.Second, true}, {[]topology.NodeID{2, 3}, 0, false}, {nil, contactWithin, false}} {
		d := New(Config{Address: "d:4", Runtime: stoppedClock{now: c.uptime}})
		d.Metadata = Metadata{Node: 4, Cluster: cluster.ID{1, 15: 1}, Peers: cluster.Peers{2: "b:2", 3: "c:3"}}
		d.dir = writableDirectory{}
		if err := d.OpenPeers(emptyDisk{}); err != nil {
			t.Fatal(err)
		}
		d.network = reaching{peers: c.reached}
		if d.openedAt.Store(new(time.Duration)); d.mayBeFenced() != c.want {
			t.Errorf("with peers %v after %v: got %t", c.reached, c.uptime, !c.want)
		}
	}
}
