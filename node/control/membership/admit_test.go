package membership

import (
	"strings"
	"testing"

	"sqsd/node/topology"
)

func TestJoinRejectsAReleaseThatWouldDeleteItsOldData(t *testing.T) {
	got := newWorld(t, 1).applyOnce(t, JoinRequest{Address: "e:5", Account: "1", Region: "here", FormerIDs: []topology.NodeID{3}})
	if !got.Rejected || !strings.Contains(got.Reason, "upgrade sqsd on this node") {
		t.Errorf("got %+v, want a rejection", got)
	}
}

func TestJoiningNodeDoesNotAddItselfToAShard(t *testing.T) {
	w := newWorld(t, 1)
	if got := w.reconcilers[1].reconcileHere(t.Context(), request{Desired: vote, Node: 4}); got.State != done || w.changes > 0 {
		t.Errorf("got %+v after %d membership changes, want done after none", got, w.changes)
	}
}
