package membership

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// uninformed stands for replicas that cannot tell the members yet.
type uninformed struct{ replicas }

func (uninformed) Status() ([]replica.Status, error) { return nil, errors.New("still starting") }

func TestStartingNodeRejectsRemovalOfUnknownNode(t *testing.T) {
	w := newWorld(t, 1)
	r := w.reconcilers[2]
	r.cfg.Replicas = uninformed{replicas{w, 2}}
	w.storeRegistry(t)
	err := r.change(t.Context(), remove, 1000, func(string) { r.hear(&controller.Registry{Version: 1}) })
	if err == nil || !strings.Contains(err.Error(), "there is no node 1000") {
		t.Errorf("got %v, want a rejection", err)
	}
}

// storeRegistry stores a registry of three active nodes in shard 0, without telling any node.
func (w *world) storeRegistry(t *testing.T) {
	_, err := w.reconcilers[1].updateRegistry(t.Context(), func(rec *controller.Registry) bool {
		for id := range topology.NodeID(3) {
			rec.Nodes = append(rec.Nodes, controller.Node{ID: id + 1, State: controller.Active, Started: true})
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestRestartedNodeAdoptsItsStoredRegistryWithoutALeader(t *testing.T) {
	w := newWorld(t, 0)
	w.storeRegistry(t)
	if got := w.reconcilers[2].Registry(); got.ActiveNodes() != 3 {
		t.Errorf("got %+v, want the stored registry", got)
	}
}

func TestUndrainThroughEmptiedNodeReachesRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1)
		time.Sleep(time.Minute)
		if err := w.reconcilers[1].change(ctx, empty, 4, func(string) {}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if err := w.reconcilers[4].change(ctx, undrain, 4, func(string) {}); err != nil {
			t.Fatal(err)
		}
		if rec := w.reconcilers[1].known(); !rec.Is(4, controller.Active) {
			t.Errorf("the registry has %+v, want an active node", rec.Node(4))
		}
	})
}

func TestWaitingRemovalNamesItsObstacle(t *testing.T) {
	ids := func(all ...topology.NodeID) []topology.NodeID { return all }
	for want, shard := range map[string]controller.ShardView{
		"shard 0 has no leader":                          {Voters: ids(1, 2, 3)},
		"node 2, which also has shard 0, is unreachable": {Voters: ids(1, 2, 3), Leader: 1},
		"waiting for node 4 to copy shard 0":             {Voters: ids(1, 2, 3), Leader: 1, Learners: ids(4)},
		"node 5 is short of disk space":                  {Voters: ids(1, 2, 3), Leader: 1, Learners: ids(5)},
	} {
		now := &controller.ClusterView{Shards: []controller.ShardView{shard}, Nodes: map[topology.NodeID]*controller.Self{1: {}}, LowDisk: ids(5)}
		if got := obstacle(now, 3); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
