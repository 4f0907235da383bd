package server

import (
	"context"
	"time"

	"sqsd/cmd/sqsd/internal/auth"
)

// accessText says first what many would otherwise only believe.
var accessText = map[auth.Mode]string{
	auth.Off:     "policies are not enforced: every client that can connect or sign has full access",
	auth.Log:     "policies are not enforced: requests that they would deny are served and recorded in the audit log",
	auth.Enforce: "policies are enforced",
}

// Signed says that requests must be signed.
func (c *Config) Signed() bool { return c.Credentials != "" || c.Access != auth.Off }

// compareAccess warns if this node serves everybody and another one of its cluster does not. It waits until one has answered.
func (v *Server) compareAccess(ctx context.Context) {
	for heard := false; !heard; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
		now, _ := v.operator.Status(ctx) // without nodes if it fails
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
