package admin

import (
	"net/http"

	"sqsd/node/control/health"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// safeToStop decides whether some nodes can be stopped together, as in GET /safe-to-stop?node=4&node=5. The default is this node.
func (n *Node) safeToStop(r *http.Request) (v health.StopVerdict, err error) {
	var ids []topology.NodeID
	for _, text := range r.URL.Query()["node"] {
		id, err := cluster.ParseNode(text)
		if err != nil {
			return v, wire.Errorf(wire.InvalidParameterValue, "node %q %v", text, err)
		}
		ids = append(ids, id)
	}

	if len(ids) == 0 {
		ids = append(ids, n.ID)
	}
	if v, err = n.Survey(r.Context()).SafeToStop(ids...); err != nil {
		return v, wire.Errorf(wire.InvalidParameterValue, "%v", err)
	}
	return v, nil
}
