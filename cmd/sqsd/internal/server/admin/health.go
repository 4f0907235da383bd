package admin

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"

	"sqsd/node/daemon"
	"sqsd/node/host"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Health decides the liveness and readiness checks; see [daemon.Daemon]. Its methods must work before the node is open.
type Health interface {
	Live() error
	Ready(from string) error
}

// ClusterHeader tells a client of /health/live whether two addresses belong to one server. It is a hash of the cluster ID, because the
// route is public and peers accept each other by that ID.
const ClusterHeader = "Sqsd-Cluster-Id"

// StandaloneID returns a new ID for a server that has no cluster. It is not stored, so a copy of the data directory is another server.
func StandaloneID() cluster.ID { return cluster.ID{}.Unique(rand.Reader) }

// leaderReport is the body of /health/leader.
type leaderReport struct {
	Shards        int `json:"shards"`
	Led           int `json:"led"`           // by this node
	WithoutLeader int `json:"withoutLeader"` // of those with a replica here, as far as this node knows
	// Leads are the shards that this node leads.
	Leads []topology.ShardID `json:"leads"`
}

// healthHandler responds with a word if check returns nil for the client's address, and otherwise with 503 and the reason.
func healthHandler(word string, check func(from string) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		from, _, _ := net.SplitHostPort(r.RemoteAddr)
		if err := check(from); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.Write([]byte(word + "\n"))
	}
}

// registerHealth adds the health checks:
//
//	/health/live    see [daemon.Daemon.Live]
//	/health/ready   see [daemon.Daemon.Ready]
//	/health/leader  the number of shards and the shards that this node leads, as JSON
func (o *Server) registerHealth(h Health) {
	live := healthHandler("live", func(string) error { return h.Live() })
	standalone := StandaloneID()
	o.shared.HandleFunc("GET /health/live", func(w http.ResponseWriter, r *http.Request) {
		if o.gate.IsOpen() && o.node.Daemon != nil {
			if id := cmp.Or(o.node.Peers.Cluster(), standalone); !id.IsProvisional() {
				w.Header().Set(ClusterHeader, fmt.Sprintf("%.16x", sha256.Sum256(id[:])))
			}
		}
		live(w, r)
	})

	o.shared.Handle("GET /health/ready", healthHandler("ready", h.Ready))
	o.shared.HandleFunc("GET /health/leader", jsonHandler(func(*http.Request) (leaderReport, error) {
		if !o.gate.IsOpen() {
			return leaderReport{}, daemon.ErrStarting
		}
		all, err := o.node.Host.Status()
		return reportLeaders(all), err
	}))
}

func reportLeaders(all []replica.Status) leaderReport {
	l := leaderReport{Shards: len(all), Leads: []topology.ShardID{}}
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
