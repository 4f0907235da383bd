package membership

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// stuckReplicas are replicas whose event loops respond too late to some queries.
type stuckReplicas struct{ replicas }

func (stuckReplicas) Status() ([]replica.Status, error) { return nil, context.DeadlineExceeded }

func (stuckReplicas) Registry(topology.ShardID) (*queue.Nodes, error) {
	return nil, context.DeadlineExceeded
}

func stuckReconciler(t *testing.T) *Reconciler {
	w := newWorld(t, 1)
	w.reconcilers[3].cfg.Replicas = stuckReplicas{replicas{w, 3}}
	return w.reconcilers[3]
}

func TestJoinCompletesAlthoughItsFinalStatusQueryFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := stuckReconciler(t).CompleteJoin(t.Context(), nil); err != nil {
			t.Error(err)
		}
	})
}

func TestReadRegistryReportsAReplicaThatDoesNotRespond(t *testing.T) {
	if rec, err := stuckReconciler(t).ReadRegistry(); rec == nil || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v and error %v, want the known registry and the timeout", rec, err)
	}
}
