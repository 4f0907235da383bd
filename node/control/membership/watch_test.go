package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// dialing is a network that is still connecting to its peers. It drops the frames for forgotten ones.
type dialing struct {
	network
	forgotten map[topology.NodeID]bool
}

func (dialing) Reaches(topology.NodeID) bool { return false }
func (n dialing) Forget(id topology.NodeID)  { n.forgotten[id] = true }
func (n dialing) recall(id topology.NodeID)  { delete(n.forgotten, id) }

func (n dialing) Send(to topology.NodeID, shard topology.ShardID, frame []byte) {
	if !n.forgotten[to] {
		n.network.Send(to, shard, frame)
	}
}

func TestRemovedNodeGetsResponsesAfterItsAddressIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		r, n := w.reconcilers[1], dialing{network{w, 1}, map[topology.NodeID]bool{}}
		r.cfg.Network, r.cfg.Recall = n, n.recall
		r.hear(&controller.Registry{Version: 1, Nodes: []controller.Node{{ID: 3, State: controller.Removed}}})
		if r.ForgetRemoved(); !n.forgotten[3] {
			t.Fatal("node 3 is not forgotten")
		}
		if a := w.reconcilers[3].ask(t.Context(), 1, request{Desired: look}); a.State != done {
			t.Errorf("response %+v", a)
		}
	})
}

func TestRunningNodeForgetsARemovedPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		r, n := w.reconcilers[1], dialing{network{w, 1}, map[topology.NodeID]bool{}}
		r.cfg.Network = n
		time.AfterFunc(time.Second, func() {
			r.hear(&controller.Registry{Version: 1, Nodes: []controller.Node{{ID: 3, State: controller.Removed}}})
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if r.Watch(ctx); !n.forgotten[3] || len(n.forgotten) != 1 {
			t.Errorf("forgot %v, want only node 3", n.forgotten)
		}
	})
}

// The peer that it has asked may lack the registry too.
func TestNodeWithoutRegistryTakesNoRebalanceForItsRemoval(t *testing.T) {
	r := newWorld(t, 1).reconcilers[3]
	r.gossip.informed.Store(true)
	if left, removed := r.HasLeft(), r.LocalStatus([]replica.Status{{Removed: true}}).Removed; left || removed > 0 {
		t.Errorf("HasLeft = %t, and the status reports a removal from %d shards", left, removed)
	}
}

// Its replica may be the shard's last one, so the operator must not be told to delete it.
func TestRemovedNodeReportsItsRemovalOnlyWithoutReplicas(t *testing.T) {
	r := newWorld(t, 1).reconcilers[3]
	r.hear(&controller.Registry{Version: 1, Nodes: []controller.Node{{ID: 3, State: controller.Removed}}})
	for _, replicaRemoved := range []bool{false, true} {
		all := []replica.Status{{Member: 3, Members: topology.Members{Voters: []topology.NodeID{1, 3}}, Removed: replicaRemoved}}
		if got := r.LocalStatus(all).Removed > 0; got != replicaRemoved {
			t.Errorf("the replica is removed: %t, and the status reports a removal: %t", replicaRemoved, got)
		}
	}
}

// controlVoter is a node that still votes in the control group.
type controlVoter struct{ Replicas }

func (controlVoter) GroupStatus() ([]replica.Status, error) {
	return []replica.Status{{Shard: topology.ControlShard, Member: 3, Members: topology.Members{Voters: []topology.NodeID{1, 3}}}}, nil
}

func TestRemovedNodeReportsNoRemovalWhileItVotesInTheControlGroup(t *testing.T) {
	r := newWorld(t, 1).reconcilers[3]
	r.hear(&controller.Registry{Version: 1, Nodes: []controller.Node{{ID: 3, State: controller.Removed}}})
	r.cfg.Replicas = controlVoter{r.cfg.Replicas}
	if r.LocalStatus([]replica.Status{{Member: 3, Removed: true}}).Removed > 0 {
		t.Error("the status reports a removal")
	}
}
