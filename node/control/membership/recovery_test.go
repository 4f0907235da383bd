package membership

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
)

func TestJoinSkipsFencedIDsThatTheRegistryLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fourNodes(t, 0, 1)
		w.reconcilers[1].cfg.Lost = func() []topology.NodeID { return []topology.NodeID{6} }
		if _, err := w.reconcilers[1].runControllerRound(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := w.applyOnce(t, JoinRequest{Address: "f:6", Account: "1", Region: "here", Wanted: 6}); got.Offer != 7 {
			t.Errorf("got %+v, want an offer of ID 7", got)
		}
	})
}

func TestAllNodesKnowOfAnAcknowledgedUndrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1)
		for _, change := range []desired{empty, undrain} {
			time.Sleep(time.Minute + time.Second)
			if err := w.reconcilers[1].change(ctx, change, 4, func(string) {}); err != nil {
				t.Fatal(err)
			}
		}
		for id, r := range w.reconcilers {
			if !r.known().Is(4, controller.Active) {
				t.Errorf("node %d has %+v, want an active node", id, r.known().Node(4))
			}
		}
	})
}
