package membership

import (
	"strings"
	"testing"
	"testing/synctest"

	"sqsd/node"
)

func TestJoinRejectsOldReleaseAfterRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.reconcilers[1].cfg.Lost = func() []node.NodeID { return []node.NodeID{3} }
		request := JoinRequest{Address: "e:5", Account: "1", Region: "here", FormerIDs: []node.NodeID{3}}
		if got := w.apply(t, request); !got.Rejected || !strings.Contains(got.Reason, "upgrade sqsd on this node") {
			t.Errorf("release 0.2.0 got %+v, want a rejection", got)
		}
		request.Wanted = 4
		if got := w.apply(t, request); got.Node != 4 {
			t.Errorf("this release got %+v, want ID 4", got)
		}
	})
}

func TestJoiningNodeDoesNotAddItselfToAnAddedShard(t *testing.T) {
	w := newWorld(t, 1, 1)
	r := w.reconcilers[1]
	r.cfg.Shards = 1
	if got := r.reconcileHere(t.Context(), request{Shard: 1, Desired: vote, Node: 4}); got.State != done || w.changes > 0 {
		t.Errorf("got %+v after %d membership changes, want done after none", got, w.changes)
	}
}
