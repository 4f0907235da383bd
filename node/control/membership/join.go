package membership

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// JoinRequest is the request of a node that needs an ID in a cluster.
type JoinRequest struct {
	Address string     `json:"address"`          // the node's peer address
	Cluster cluster.ID `json:"cluster,omitzero"` // the node's former cluster; zero if unknown
	Account string     `json:"account"`
	Region  string     `json:"region"`
	Shards  int        `json:"shards,omitzero"` // the node's --shards; 0 if not set
	// FormerIDs are the IDs that the node had before it lost its data.
	FormerIDs []topology.NodeID `json:"was,omitempty"`
	// Wanted is the only new ID that the request may be assigned. If another one is next, the cluster only offers that. A delayed request of
	// a node that has joined since therefore adds no second member, which would never start.
	Wanted topology.NodeID `json:"wanted,omitzero"`
}

// JoinResponse is the response to a [JoinRequest].
type JoinResponse struct {
	Node    topology.NodeID `json:"node,omitzero"`  // the assigned ID, or 0
	Offer   topology.NodeID `json:"offer,omitzero"` // the next unused ID, if the request wanted another one
	Cluster cluster.ID      `json:"cluster,omitzero"`
	Shards  int             `json:"shards,omitzero"`
	Peers   cluster.Peers   `json:"peers,omitempty"` // addresses of the reachable nodes
	// Predecessors are the members that had the new node's address.
	Predecessors []topology.NodeID `json:"before,omitempty"`
	// Reason is the reason if no ID was assigned. If the request was also rejected, retrying is useless.
	Reason   string `json:"why,omitempty"`
	Rejected bool   `json:"refused,omitzero"`
}

// joinRetryPause is the pause after all addresses have been tried.
const joinRetryPause = 500 * time.Millisecond

// Ask sends one request to the node at an address, and returns the response. The sender need not be a member.
type Ask func(ctx context.Context, address string, request []byte) ([]byte, error)

// Join sends a join request to each address in turn, until the cluster assigns an ID or rejects the node, or ctx ends.
func Join(ctx context.Context, rt task.Runtime, ask Ask, addresses []string, a JoinRequest, logger *slog.Logger) (JoinResponse, error) {
	a.Wanted = 1                   // never the next ID, so the first request gets an offer
	reasons := map[string]string{} // the latest failure, by address

	for {
		for _, at := range addresses {
			got, why := askAt(ctx, ask, at, a)
			for got.Offer != 0 && ctx.Err() == nil {
				a.Wanted = got.Offer
				got, why = askAt(ctx, ask, at, a)
			}
			switch {
			case got.Node != 0:
				return got, nil
			case got.Rejected:
				return got, fmt.Errorf("the cluster at %s rejected this node: %s", at, why)
			case ctx.Err() != nil:
				return got, context.Cause(ctx)
			case reasons[at] != why:
				reasons[at] = why
				logger.Warn("cannot join the cluster yet; retrying", "address", at, "reason", why)
			}
		}

		if err := task.Sleep(ctx, rt, joinRetryPause); err != nil {
			return JoinResponse{}, err
		}
	}
}

// askAt sends a join request to an address. why is the reason if no ID was assigned.
func askAt(ctx context.Context, ask Ask, address string, a JoinRequest) (got JoinResponse, why string) {
	request, err := json.Marshal(a)
	if err != nil {
		return JoinResponse{}, err.Error()
	}

	response, err := ask(ctx, address, request)
	if err == nil {
		err = json.Unmarshal(response, &got)
	}
	if err != nil {
		return JoinResponse{}, err.Error()
	}
	return got, got.Reason
}

// ExplainJoin wraps the Ask of a [Join]. After each failed request, it reports what the join waits for.
func ExplainJoin(ask Ask, report func(why string)) Ask {
	declined, silent := map[string]string{}, map[string]string{} // the latest failure, by address
	return func(ctx context.Context, address string, request []byte) ([]byte, error) {
		response, err := ask(ctx, address, request)
		delete(declined, address)
		delete(silent, address)

		var got JoinResponse
		switch {
		case err != nil:
			silent[address] = err.Error()
		case json.Unmarshal(response, &got) == nil && got.Reason != "" && !got.Rejected:
			declined[address] = got.Reason
		default:
			return response, nil
		}

		if len(declined) > 0 {
			report("the cluster responds but cannot admit it, usually because it has no quorum " + listFailures(declined))
		} else {
			report("no member has responded " + listFailures(silent))
		}
		return response, err
	}
}

func listFailures(byAddress map[string]string) string {
	var all []string
	for _, address := range slices.Sorted(maps.Keys(byAddress)) {
		all = append(all, fmt.Sprintf("%s: %q", address, byAddress[address]))
	}
	return "(" + strings.Join(all, ", ") + ")"
}
