package membership

import (
	"errors"
	"strings"
	"testing"

	"sqsd/node"
	"sqsd/node/controller"
)

// uninformed stands for replicas that cannot tell the members yet.
type uninformed struct{ replicas }

func (uninformed) Status() ([]node.Status, error) { return nil, errors.New("still starting") }

func TestStartingNodeRejectsRemovalOfUnknownNode(t *testing.T) {
	w := newWorld(t, 1)
	r := w.reconcilers[2]
	r.cfg.Replicas = uninformed{replicas{w, 2}}
	err := r.change(t.Context(), remove, 1000, func(string) { r.hear(&controller.Registry{Version: 1}) })
	if err == nil || !strings.Contains(err.Error(), "there is no node 1000") {
		t.Errorf("got %v, want a rejection", err)
	}
}
