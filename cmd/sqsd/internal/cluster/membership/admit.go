package membership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/node"
)

// admitWithin is how long an application may wait for an answer. Who asks again gets the same number.
const admitWithin = 2 * time.Second

// Admit answers an application. It is a function for peer.Config.
func (r *Reconciler) Admit(ctx context.Context, application []byte) []byte {
	answer, err := json.Marshal(r.admit(ctx, application))
	if err != nil {
		r.cfg.Logger.Error("membership: cannot encode the response to a join request", "error", err)
	}
	return answer
}

func (r *Reconciler) admit(ctx context.Context, application []byte) Admission {
	var a Application
	err := json.Unmarshal(application, &a)
	if err == nil {
		err = r.checkApplication(a)
	}
	if err != nil {
		return Admission{Refused: true, Why: err.Error()}
	}
	if a.Cluster != (cluster.ID{}) && a.Cluster != r.cfg.Cluster { // which may have its address from a node of that cluster
		return Admission{Why: fmt.Sprintf("the node at this address now belongs to cluster %v, not %v", r.cfg.Cluster, a.Cluster)}
	}
	ctx, cancel := context.WithTimeout(ctx, admitWithin)
	defer cancel()
	got, err := r.insist(ctx, request{Desired: admit, For: &a}, func(node.ShardID, string) {})
	if err != nil {
		return Admission{Refused: got.State == refused, Why: err.Error()}
	}
	r.cfg.Logger.Info("assigned an ID to a joining node", "node", got.Node, "address", a.Address)
	admitted := Admission{Node: got.Node, Cluster: r.cfg.Cluster, Shards: r.cfg.Shards, Peers: r.reached()}
	for id, address := range r.cfg.Network.Peers() {
		if address == a.Address && id != got.Node {
			admitted.Before = append(admitted.Before, id)
		}
	}
	return admitted
}

// checkApplication says why a node does not fit the cluster.
func (r *Reconciler) checkApplication(a Application) error {
	for _, c := range []struct {
		setting   string
		has, says any
	}{{"--account", r.cfg.Account, a.Account}, {"--region", r.cfg.Region, a.Region}, {"--shards", r.cfg.Shards, a.Shards}} {
		if c.has != c.says && c.says != 0 {
			return fmt.Errorf("the cluster has %s %v, not %v", c.setting, c.has, c.says)
		}
	}
	if err := cluster.CheckAddress(a.Address); err != nil {
		return fmt.Errorf("--peer-address %q %w", a.Address, err)
	}
	return nil
}

// number gives a new node its number, where there is no record of nodes: the next one that nobody ever had. The node becomes a learner of
// shard 0, so that it is the only one with that number, and the shard keeps its address with that: who asks again, because the answer was
// lost, gets the same.
func (r *Reconciler) number(ctx context.Context, q request, m node.Members) answer {
	for _, c := range m.Claims {
		if c.By == q.For.Address && !slices.Contains(q.For.Was, c.Node) {
			return answer{State: done, Node: c.Node}
		}
	}
	known, others := r.cfg.Network.Peers(), 0
	for _, id := range slices.Concat(m.Voters, m.Learners) {
		if known[id] != q.For.Address {
			others++
		}
	}
	if others >= cluster.MaxNodes {
		return tooMany(others)
	}
	q.Node = slices.Max(m.Known()) + 1
	change := node.MemberChange{Kind: node.AddMember, Member: q.member(), By: q.For.Address}
	return r.judge(q, r.cfg.Replicas.ChangeMembers(ctx, q.Shard, change))
}

func tooMany(others int) answer {
	return answer{State: refused, Text: fmt.Sprintf("the cluster already has %d nodes, which is the maximum", others)}
}

// refuseHere says why a new node gets no number.
func (r *Reconciler) refuseHere(q request) (a answer, refuses bool) {
	if q.For == nil {
		return answer{State: refused, Text: "the join request names no node"}, true
	}
	for id, address := range r.reached() {
		if address == q.For.Address {
			return answer{State: waits, Text: fmt.Sprintf("node %d is already at %s: if that is a different node, give this node its "+
				"own --peer-address", id, address)}, true
		}
	}
	return a, false
}
