package membership

import (
	"context"
	"sync"
	"time"

	"sqsd/node/controller"
)

// selfTime is how long nodes have to say something of themselves.
const selfTime = time.Second

// survey is what all nodes know, who hear the record of nodes with that.
func (r *Reconciler) survey(ctx context.Context) *controller.Survey {
	var mu sync.Mutex
	var asked sync.WaitGroup
	s := controller.NewSurvey(r.shards())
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
		s.Hear(v)
	}
	asked.Wait()
	return s
}

// lookHere answers a survey.
func (r *Reconciler) lookHere(q request) answer {
	r.hear(q.Record)
	return answer{State: done, Self: &controller.Self{Address: r.cfg.Address, Zone: r.cfg.Zone, Replicas: r.cfg.Wanted}}
}
