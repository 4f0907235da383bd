package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// removalTimeout limits the removal of a node. A removal that times out can be retried.
const removalTimeout = 10 * time.Minute

func leave(v *visit) page {
	f := confirmation{
		Action: "Remove node", What: "node ID", Name: v.FormValue("node"),
		Loss: "The node is removed from every shard permanently: its ID cannot be reused, and its data becomes unusable.",
	}
	p := page{template: "leave", title: "Remove node", data: f}
	id, err := cluster.ParseNode(f.Name)
	switch {
	case err != nil || !v.isNode(id):
		return failed(http.StatusNotFound, "The node does not exist. The Cluster page lists the nodes.")
	case v.Method != http.MethodPost:
		return p
	case v.cfg.Peers.Known()[v.cfg.ID] == "":
		return failed(http.StatusBadRequest, "This node is a single-node server, not part of a cluster.")
	}

	if err := v.confirm(f); err != nil {
		return p.withError(err)
	}

	r := v.Request.Clone(context.WithoutCancel(v.Context()))
	v.removals.Store(id, "Removal in progress")
	go v.remove(r, id)
	p.next = "cluster"
	return p
}

// isNode reports whether the cluster has a node, reachable or not.
func (v *visit) isNode(id topology.NodeID) bool {
	now, err := v.statusCache.get(v.Context())
	return err != nil || slices.ContainsFunc(now.Nodes, func(n admin.NodeStatus) bool { return n.ID == id }) // the removal checks again
}

// remove removes a node in the background, and records the progress for the cluster page.
func (c *Console) remove(r *http.Request, id topology.NodeID) {
	ctx, cancel := context.WithTimeout(r.Context(), removalTimeout)
	defer cancel()
	err := c.cfg.ChangeMember(r.WithContext(ctx), "remove", id, func(text string) { c.removals.Store(id, "Removal in progress: "+text) })
	if err != nil {
		c.removals.Store(id, "Removal failed: "+err.Error())
		return
	}
	c.removals.Store(id, "Removed")
}

// drainTimeout is how long a page waits for a node to transfer its leaderships.
const drainTimeout = 10 * time.Second

var errSlowDrain = errors.New("the drain is still in progress")

// drain drains a node of leadership, or ends the drain.
func drain(v *visit) page {
	if v.Method != http.MethodPost { // the page of a slow drain refreshes from here
		return page{next: "cluster"}
	}

	id, err := cluster.ParseNode(v.PostFormValue("node"))
	change := v.PostFormValue("change")
	if err != nil || (change != "drain" && change != "undrain") {
		return failed(http.StatusNotFound, "The node does not exist.")
	}

	ctx, cancel := context.WithTimeoutCause(v.Context(), drainTimeout, errSlowDrain)
	defer cancel()
	if err := v.cfg.ChangeMember(v.Request.WithContext(ctx), change, id, func(string) {}); err != nil {
		p := showCluster(v)
		p.status = http.StatusServiceUnavailable
		p.problem = err.Error()
		return p
	}
	return page{next: "cluster"}
}
