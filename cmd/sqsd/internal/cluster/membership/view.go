package membership

import (
	"context"
	"sync"
	"time"

	"sqsd/node/controller"
)

// selfTime is how long nodes have to say something of themselves.
const selfTime = time.Second

// collectView collects the state of all reachable nodes and shards. The same request distributes the node registry.
func (r *Reconciler) collectView(ctx context.Context) *controller.ClusterView {
	var mu sync.Mutex
	var asked sync.WaitGroup
	s := controller.NewClusterView(r.shards())
	q := request{Desired: look}
	if rec := r.known(); rec.Version > 0 {
		q.Record = rec
	}
	prompt, cancel := context.WithTimeout(ctx, selfTime)
	defer cancel()
	for id := range r.reached() {
		asked.Go(func() {
			if a := r.ask(prompt, id, q); a.Self != nil {
				mu.Lock()
				defer mu.Unlock()
				s.Nodes[id] = a.Self
			}
		})
	}
	for _, v := range r.cfg.Members(ctx) {
		s.Observe(v)
	}
	asked.Wait()
	return s
}

// lookHere responds with this node's registry entry.
func (r *Reconciler) lookHere(q request) response {
	r.hear(q.Record)
	return response{State: done, Self: &controller.Self{Address: r.cfg.Address, Zone: r.cfg.Zone, Replicas: r.cfg.ReplicationFactor}}
}
