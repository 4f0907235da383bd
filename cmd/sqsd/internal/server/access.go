package server

import (
	"context"
	"time"

	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/node"
)

// accessText is logged at startup, so that operators do not assume that policies are enforced when they are not.
var accessText = map[auth.Mode]string{
	auth.Off:     "policies are not enforced: every client that can connect or sign has full access",
	auth.Log:     "policies are not enforced: requests that they would deny are served and recorded in the audit log",
	auth.Enforce: "policies are enforced",
}

// Signed reports whether requests must be signed.
func (c *Config) Signed() bool { return c.Credentials != "" || c.Access != auth.Off }

// clusterFormat returns the newest format that all nodes support. The shards of a new cluster know it seconds before the node registry.
func (v *Server) clusterFormat() node.Format {
	format := v.daemon.Host.ClusterFormat()
	shards, _ := v.daemon.Host.Status() // none if the node is stopping
	for _, s := range shards {
		format = max(format, s.Format)
	}
	return format
}

// compareAccess warns if this node accepts unsigned requests and a peer does not. It polls until a peer has responded.
func (v *Server) compareAccess(ctx context.Context) {
	for heard := false; !heard; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		now, _ := v.admin.Status(ctx) // without nodes if it fails
		for _, n := range now.Nodes {
			if n.ID == v.dir.Node || n.Report == nil {
				continue
			}
			if heard = true; n.Report.Signed {
				v.logger.Warn("this node accepts unsigned requests, but a peer requires signatures: use the same --access on all nodes", "peer", n.ID)
				return
			}
		}
	}
}
