package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/node"
)

// Application is what a node says of itself that wants to be one of a cluster and has no number there.
type Application struct {
	Address string     `json:"address"`          // at which the others are to reach it
	Cluster cluster.ID `json:"cluster,omitzero"` // of which it was one; zero if it does not know
	Account string     `json:"account"`
	Region  string     `json:"region"`
	Shards  int        `json:"shards,omitzero"` // that it was told; 0 if it was not
	// Was are numbers that it had, with data that it has no more.
	Was []node.NodeID `json:"was,omitempty"`
}

// Admission is the answer.
type Admission struct {
	Node    node.NodeID   `json:"node,omitzero"` // the number of the new node; 0 if it has none
	Cluster cluster.ID    `json:"cluster,omitzero"`
	Shards  int           `json:"shards,omitzero"`
	Peers   cluster.Peers `json:"peers,omitempty"` // where others are
	// Before are nodes that were at the address of the new one.
	Before []node.NodeID `json:"before,omitempty"`
	// Why says why there is no number. If it is Refused there will never be one.
	Why     string `json:"why,omitempty"`
	Refused bool   `json:"refused,omitzero"`
}

// applyAgain is the pause after all addresses have been tried.
const applyAgain = 500 * time.Millisecond

// Apply asks at one address after the other until the cluster there gives this node a number, refuses it, or ctx ends. The node shows a
// certificate if it has one.
func Apply(ctx context.Context, as *certs.Pair, addresses []string, a Application, logger *slog.Logger) (Admission, error) {
	question, err := json.Marshal(a)
	if err != nil {
		return Admission{}, err
	}
	reasons := map[string]string{} // by address: the latest reason why there is no number
	for {
		for _, at := range addresses {
			got, why := askAt(ctx, as, at, question)
			switch {
			case got.Node != 0:
				return got, nil
			case got.Refused:
				return got, fmt.Errorf("the cluster at %s rejected this node: %s", at, why)
			case ctx.Err() != nil:
				return got, context.Cause(ctx)
			case reasons[at] != why:
				reasons[at] = why
				logger.Warn("cannot join the cluster yet; retrying", "address", at, "reason", why)
			}
		}
		if err := wait(ctx, applyAgain); err != nil {
			return Admission{}, err
		}
	}
}

// askAt asks the node at an address, and says why there is no number.
func askAt(ctx context.Context, as *certs.Pair, address string, question []byte) (got Admission, why string) {
	answer, err := transport.Ask(ctx, as, address, question)
	if err == nil {
		err = json.Unmarshal(answer, &got)
	}
	if failed := (*net.OpError)(nil); errors.As(err, &failed) {
		err = failed.Err // without the ports, which differ each time
	}
	if err != nil {
		return Admission{}, err.Error()
	}
	return got, got.Why
}
