package membership

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/control/verdict"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// narrow is the network of a node that has reached only one peer for a minute.
type narrow struct {
	network
	peer topology.NodeID
}

func (n narrow) Reaches(id topology.NodeID) bool      { return id == n.peer }
func (narrow) Downtime(topology.NodeID) time.Duration { return time.Minute }

func TestShardIsNotLostWhileAPeerReachesItsVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		r, shard := w.reconcilers[1], controller.ShardView{Voters: []topology.NodeID{1, 3, 4}}
		r.cfg.Network = narrow{network{w, 1}, 2}
		time.Sleep(survey.DownAfter)
		if r.gossipOnce(t.Context()); r.LatestView().IsLost(shard) {
			t.Error("the shard is lost although node 2 reaches its voters")
		}
		w.reconcilers[2].cfg.Network = narrow{network{w, 2}, 1}
		if r.gossipOnce(t.Context()); !r.LatestView().IsLost(shard) {
			t.Error("the shard is not lost although no node reaches two of its three voters")
		}
	})
}

func TestNodeReportsPartitionOnlyIfReadyPeerReachesMoreLeaders(t *testing.T) {
	for _, c := range []struct {
		name   string
		leader topology.NodeID // of the second shard
		peer   error           // the readiness of node 2, which reaches all nodes
		want   bool
	}{
		{"all leaders are reachable", 2, nil, false},
		{"a leader is unreachable", 3, nil, true},
		{"the peer is not ready", 3, errors.New("stopping"), false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, c.leader)
			r := w.reconcilers[1]
			r.cfg.Network = narrow{network{w, 1}, 2}
			w.reconcilers[2].cfg.Ready = func([]replica.Status) error { return c.peer }
			for range partitionGossipRounds {
				r.gossipOnce(t.Context())
			}
			if got := r.IsPartitioned(); got != c.want {
				t.Errorf("%s: partitioned is %t, want %t", c.name, got, c.want)
			}
		})
	}
}

func TestLeaderReachabilityFallsBackToGossip(t *testing.T) {
	for leader, want := range map[topology.NodeID]bool{2: true, 3: false} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, leader)
			r := w.reconcilers[1]
			r.cfg.Network = narrow{network{w, 1}, 2}
			if r.gossipOnce(t.Context()); verdict.ReachesLeader(r.LatestView(), []replica.Status{{}}) != want {
				t.Errorf("node %d leads, and only node 2 is reachable: want %t", leader, want)
			}
		})
	}
}

func TestNodeIsTheLastResortOnlyIfAShardHasALeaderAndNoPeerIsReady(t *testing.T) {
	unready := errors.New("new")
	for _, c := range []struct {
		name   string
		leader topology.NodeID
		third  error // the readiness of node 3
		want   bool
	}{
		{"no node is ready", 2, unready, true},
		{"a peer is ready", 2, nil, false},
		{"no shard has a leader", 0, unready, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, c.leader)
			for id, err := range []error{unready, unready, c.third} {
				w.reconcilers[topology.NodeID(id+1)].cfg.Ready = func([]replica.Status) error { return err }
			}
			if got := verdict.NeedsLastResort(w.reconcilers[1].survey(t.Context())); got != c.want {
				t.Errorf("%s: last resort is %t, want %t", c.name, got, c.want)
			}
		})
	}
}

func TestOnlyMajorityOfAllNodesCountsAsUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1) // node 4 is down
		r := w.reconcilers[1]
		w.reconcilers[3].cfg.Format = codec.ServedFormat - 1
		if r.gossipOnce(t.Context()); r.MajorityIsUpgraded() {
			t.Error("two of four nodes count as a majority")
		}

		w.reconcilers[3].cfg.Format = codec.ServedFormat
		if r.gossipOnce(t.Context()); !r.MajorityIsUpgraded() {
			t.Error("three of four nodes do not count as a majority")
		}
	})
}
