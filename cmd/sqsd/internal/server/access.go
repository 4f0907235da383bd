package server

import (
	"context"
	"time"

	"sqsd/cmd/sqsd/internal/auth"
)

// accessText is logged at startup, so that operators do not assume that policies are enforced when they are not.
var accessText = map[auth.Mode]string{
	auth.Off:     "policies are not enforced: every client that can connect or sign has full access",
	auth.Log:     "policies are not enforced: requests that they would deny are served and recorded in the audit log",
	auth.Enforce: "policies are enforced",
}

// Signed reports whether requests must be signed.
func (c *Config) Signed() bool { return c.Credentials != "" || c.Access != auth.Off }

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
