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

// registerHealth adds the health checks:
//
//	/health/live    200 if the event loops respond
//	/health/ready   200 if requests can complete: every local replica has a leader, the node reaches a majority of the cluster and is
//	                not stopping; a joining node also waits until all shards have their replicas
//	/health/leader  the number of shards and the shards that this node leads, as JSON
func (o *Server) registerHealth() {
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
		o.balancers.record(address, why == "", time.Now())
		if why != "" {
			http.Error(w, why, http.StatusServiceUnavailable)
			return
		}
		w.Write([]byte("ready\n"))
	})
	o.shared.HandleFunc("GET /health/leader", jsonHandler(func(*http.Request) (leaderReport, error) {
		all, err := o.node.Host.Status()
		return reportLeaders(all), err
	}))
}

// unready returns the reason why clients should use another node, or "" if this node is ready. The texts are a stable interface:
// docs/deploy/haproxy.cfg matches "this node" to detect a node that still completes its requests in progress.
func (o *Server) unready() string {
	if o.stopping.Load() {
		return "this node is about to stop"
	}
	all, err := o.node.Host.Status()
	if err != nil {
		return err.Error()
	}
	switch {
	case o.node.Members.HasLeft(all): // it still forwards requests until it is stopped
		return "this node was removed from the cluster"
	case o.node.Members.IsJoining(all): // it forwards requests, but a rolling restart must wait for it
		return "this node is new, and some shards lack a replica"
	case reportLeaders(all).WithoutLeader > 0:
		return "some shards have no leader"
	case !o.reachesMajority():
		return "too few of the other nodes can be reached"
	}
	return ""
}

// reachesMajority reports whether this node and its reachable peers form a majority of the cluster.
func (o *Server) reachesMajority() bool {
	known := o.node.Peers.Peers()
	reached := 1
	for id := range known {
		if o.node.Peers.Reaches(id) {
			reached++
		}
	}
	return 2*reached > len(known)
}

// SetStopping makes /health/ready fail from now on.
func (o *Server) SetStopping() { o.stopping.Store(true) }

// AwaitBalancers waits until the load balancers have seen that the node is not ready, or ctx ends. It reports whether there are any.
func (o *Server) AwaitBalancers(ctx context.Context) bool { return o.balancers.await(ctx) }

func reportLeaders(all []node.Status) leaderReport {
	l := leaderReport{Shards: len(all), Leads: []node.ShardID{}}
	for _, s := range all {
		if s.Leading {
			l.Led++
			l.Leads = append(l.Leads, s.Shard)
		}
		if s.Leader == 0 && host.IsMember(s) {
			l.WithoutLeader++
		}
	}
	return l
}
