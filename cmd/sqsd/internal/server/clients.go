package server

import (
	"context"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

func (v *Server) callerName(accessKey string) string { return auth.CallerName(v.users, accessKey) }

// listClients serves the extension with the lister, which exists by the time the gate admits a request.
func (v *Server) listClients(ctx context.Context, req *httpapi.ClientsRequest) (wire.Response, *wire.Error) {
	return v.lister.Respond(ctx, req)
}

// otherNodes returns the cluster's other nodes, including those that are down.
func (v *Server) otherNodes() (others []topology.NodeID) {
	for id := range v.daemon.Peers.Known() {
		if id != v.dir.Node {
			others = append(others, id)
		}
	}
	return others
}
