package membership

import (
	"context"
	"testing"
	"testing/synctest"

	"sqsd/node/cluster"
	"sqsd/node/task"
)

func TestAStartingNodeWaitsForItsPeersBeforeItAssignsAnID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		w.places = cluster.Peers{1: "a:1", 2: "b:2", 3: "c:3"}
		r, join := w.reconcilers[2], JoinRequest{Address: "e:5", Account: "1", Region: "here"}
		r.gossip.informed.Store(false)
		if got := w.apply(t, join); got.Node != 0 || got.Rejected {
			t.Errorf("got %+v before Gossip has started, want a response that the joining node retries", got)
		}
		stopped, stop := context.WithCancel(t.Context())
		stop()
		r.Gossip(stopped) // it starts, and hears from no peer
		if got := w.apply(t, join); got.Node != 0 || got.Rejected {
			t.Errorf("got %+v just after the start, want a response that the joining node retries", got)
		}
		task.Pause(t.Context(), r.rt, contactWithin)
		if got := w.apply(t, join); got.Node != 4 {
			t.Errorf("got %+v after the wait, want ID 4", got)
		}
	})
}
