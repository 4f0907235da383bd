package membership

import "testing"

// drainRecorder records whether a node is drained.
type drainRecorder struct {
	replicas
	drained *bool
}

func (d drainRecorder) Drain(drained bool) { *d.drained = drained }

func TestDelayedDrainIsIgnored(t *testing.T) {
	w, drained := newWorld(t, 1), false
	r := w.reconcilers[3]
	r.cfg.Replicas = drainRecorder{replicas{w, 3}, &drained}
	q := request{Desired: drain, Node: 3, Token: noToken}
	q.Token = r.reconcileHere(t.Context(), q).Token
	if New(r.cfg).reconcileHere(t.Context(), q); drained {
		t.Fatal("a request from before a restart drained the node")
	}
	if r.reconcileHere(t.Context(), q); !drained {
		t.Fatal("a request with a current token did not drain the node")
	}
	if err := w.reconcilers[1].change(t.Context(), undrain, 3, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if r.reconcileHere(t.Context(), q); drained {
		t.Fatal("a copy of the request overrode a later undrain")
	}
}
