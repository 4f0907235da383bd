package admin

import (
	"context"
	"net"
	"net/http"
	"time"

	"sqsd/cmd/sqsd/internal/host"
	"sqsd/node"
)

// leaderReport is the body of /health/leader.
type leaderReport struct {
	Shards        int `json:"shards"`
	Led           int `json:"led"`           // by this node
	WithoutLeader int `json:"withoutLeader"` // of those with a replica here, as far as this node knows
	// Leads are the shards that this node leads.
	Leads []node.ShardID `json:"leads"`
}

// registerHealth adds the endpoints for load balancers and operators:
//
//	/health/live    200 if the event loops answer
//	/health/ready   200 if requests complete: every shard with a replica here has a leader, this node reaches most of the others, which
//	                have the rest, and is not about to stop; a new node waits until all shards have their replicas
//	/health/leader  how many shards there are and which of them this node leads, as JSON
func (o *Operator) registerHealth() {
	o.shared.HandleFunc("GET /health/live", func(w http.ResponseWriter, _ *http.Request) {
		if _, err := o.node.Host.Status(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Write([]byte("live\n"))
	})
	o.shared.HandleFunc("GET /health/ready", func(w http.ResponseWriter, r *http.Request) {
		why := o.unready()
		address, _, _ := net.SplitHostPort(r.RemoteAddr)
		o.balancers.answered(address, why == "", time.Now())
		if why != "" {
			http.Error(w, why, http.StatusServiceUnavailable)
			return
		}
		w.Write([]byte("ready\n"))
	})
	o.shared.HandleFunc("GET /health/leader", answer(func(*http.Request) (leaderReport, error) {
		all, err := o.node.Host.Status()
		return reportLeaders(all), err
	}))
}

// unready says why clients should go to another node; it is empty if they need not. By the words "this node" docs/deploy/haproxy.cfg
// sees that the node still ends the calls that it has.
func (o *Operator) unready() string {
	if o.stopping.Load() {
		return "this node is about to stop"
	}
	all, err := o.node.Host.Status()
	if err != nil {
		return err.Error()
	}
	switch {
	case o.node.Members.HasLeft(all): // it passes on calls until it is stopped
		return "this node was removed from the cluster"
	case o.node.Members.Joins(all): // it passes on calls, but whoever restarts nodes in turn must wait for it
		return "this node is new, and some shards lack a replica"
	case reportLeaders(all).WithoutLeader > 0:
		return "some shards have no leader"
	case !o.reachesMost():
		return "too few of the other nodes can be reached"
	}
	return ""
}

// reachesMost says that this node and those that it reaches are a majority.
func (o *Operator) reachesMost() bool {
	known := o.node.Peers.Peers()
	reached := 1
	for id := range known {
		if o.node.Peers.Reaches(id) {
			reached++
		}
	}
	return 2*reached > len(known)
}

// Stop says from now on that the node is not ready.
func (o *Operator) Stop() { o.stopping.Store(true) }

// AwaitBalancers waits until the load balancers have noticed that the node is not ready, or ctx ends. It says whether there are any.
func (o *Operator) AwaitBalancers(ctx context.Context) bool { return o.balancers.await(ctx) }

func reportLeaders(all []node.Status) leaderReport {
	l := leaderReport{Shards: len(all), Leads: []node.ShardID{}}
	for _, s := range all {
		if s.Leading {
			l.Led++
			l.Leads = append(l.Leads, s.Shard)
		}
		if s.Leader == 0 && host.Held(s) {
			l.WithoutLeader++
		}
	}
	return l
}
