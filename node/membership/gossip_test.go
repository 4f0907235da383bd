package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node"
)

// narrow is the network of a node that has reached only one peer for a minute.
type narrow struct {
	network
	peer node.NodeID
}

func (n narrow) Reaches(id node.NodeID) bool      { return id == n.peer }
func (narrow) Downtime(node.NodeID) time.Duration { return time.Minute }

func TestAShardIsNotLostWhileAPeerReachesItsVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		r, shard := w.reconcilers[1], node.Status{Members: node.Members{Voters: []node.NodeID{1, 3, 4}}}
		r.cfg.Network = narrow{network{w, 1}, 2}
		if r.gossipOnce(t.Context()); r.IsLost(shard) {
			t.Error("the shard is lost although node 2 reaches its voters")
		}
		w.reconcilers[2].cfg.Network = narrow{network{w, 2}, 1}
		if r.gossipOnce(t.Context()); !r.IsLost(shard) {
			t.Error("the shard is not lost although no node reaches two of its three voters")
		}
	})
}
