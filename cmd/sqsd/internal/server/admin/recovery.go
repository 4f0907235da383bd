package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/backup"
	"sqsd/node/control/recovery"
	"sqsd/node/peers"
	"sqsd/node/topology"
)

// RecoveryPlan is the body of GET /recovery.
type RecoveryPlan struct {
	recovery.Plan `json:",inline"`
	// Nodes describes the lost nodes, in the order of Lost.
	Nodes []LostNode `json:"nodes"`
	// OtherClusters are the clusters that this node meets at the addresses of its own.
	OtherClusters []peers.OtherCluster `json:"otherClusters,omitempty"`
	// Subscribers are the missing queues of the waiting shards to which topics deliver. The list may be incomplete if some topics are
	// unreachable; SubscribersError then says why.
	Subscribers      []backup.Subscriber `json:"subscribers,omitempty"`
	SubscribersError string              `json:"subscribersError,omitempty"`
}

// LostNode identifies a node that a recovery declares lost. Its address and zone are empty if they are unknown.
type LostNode struct {
	ID               topology.NodeID `json:"id"`
	Address          string          `json:"address,omitempty"`
	Zone             string          `json:"zone,omitempty"`
	UnreachableSince time.Time       `json:"unreachableSince,omitzero"`
}

// PlanRecovery returns what a recovery would do now. It changes nothing.
func (n *Node) PlanRecovery(r *http.Request) (*RecoveryPlan, error) {
	plan, err := n.Recovery.Plan(r.Context())
	if err != nil {
		return nil, err
	}

	p := &RecoveryPlan{Plan: *plan, OtherClusters: n.Peers.OtherClusters()}
	addresses := n.Peers.Known()
	registry := n.Members.Registry()
	for _, id := range plan.Lost {
		lost := LostNode{ID: id, Address: addresses[id], UnreachableSince: n.Members.UnreachableSince(id)}
		if known := registry.Node(id); known != nil {
			lost.Zone = known.Zone
		}
		p.Nodes = append(p.Nodes, lost)
	}

	if !plan.IsNeeded() && len(plan.Import) > 0 {
		if p.Subscribers, err = n.MissingSubscribers(r.Context(), plan.Import); err != nil {
			p.SubscribersError = err.Error()
		}
	}
	return p, nil
}

// maxConfirmationBytes is enough for every node and shard ID.
const maxConfirmationBytes = 1 << 20

// recoverShards executes the recovery that the request body confirms, and streams its progress.
func (n *Node) recoverShards(w http.ResponseWriter, r *http.Request) {
	var confirmed recovery.Confirmation
	body := http.MaxBytesReader(w, r.Body, maxConfirmationBytes)
	if err := json.UnmarshalRead(body, &confirmed, json.RejectUnknownMembers(true)); err != nil {
		http.Error(w, fmt.Sprintf(`invalid body: must be like {"lost": [4, 5], "shards": [2]}: %v`, err), http.StatusBadRequest)
		return
	}

	streamProgress(w, r, func(r *http.Request, report func(text string)) error {
		err := n.Recovery.Recover(r.Context(), confirmed, report)
		n.Audit.Operator(r, fmt.Sprintf("Recover lost=%v shards=%v empty=%v", confirmed.Lost, confirmed.Shards, confirmed.Empty), err)
		if errors.Is(err, recovery.ErrNotNeeded) { // the request is idempotent
			report(err.Error())
			return nil
		}
		return err
	})
}

// resumeTimeout is how long a shard has to elect a leader before it is resumed.
const resumeTimeout = 30 * time.Second

// resumeShards ends the wait for an import, as in POST /recovery/resume?shard=3&shard=7.
func (n *Node) resumeShards(w http.ResponseWriter, r *http.Request) {
	shards, err := n.selectedShards(r)
	if err == nil && len(shards) == 0 {
		err = errors.New("the parameter shard is required")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), resumeTimeout)
	defer cancel()
	err = n.Recovery.Resume(ctx, shards)
	n.Audit.Operator(r, fmt.Sprintf("Resume shards=%v", shards), err)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// selectedShards parses the repeatable parameter shard.
func (n *Node) selectedShards(r *http.Request) (shards []topology.ShardID, err error) {
	for _, text := range r.URL.Query()["shard"] {
		id, err := strconv.Atoi(text)
		if err != nil || id < 0 || id >= n.Host.Shards() {
			return nil, fmt.Errorf("invalid shard %q: the cluster has shards 0 to %d", text, n.Host.Shards()-1)
		}
		shards = append(shards, topology.ShardID(id))
	}
	return shards, nil
}
