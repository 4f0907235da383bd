package daemon

import (
	"slices"
	"time"

	"sqsd/node/topology"
)

// contactWithin is how long a starting node needs to reach a running peer.
const contactWithin = 2 * time.Second

// mayBeFenced reports whether some peer has not had the time to tell this node that it was declared lost. One handshake is not enough,
// because that peer may be lost too. The wait is limited, because a shard must not depend on nodes that do not hold it.
func (d *Daemon) mayBeFenced() bool {
	if d.uptime() >= contactWithin {
		return false
	}
	lost := d.Peers.Lost()
	return slices.ContainsFunc(d.Peers.Known().IDs(), func(id topology.NodeID) bool {
		return id != d.Metadata.Node && !slices.Contains(lost, id) && !d.network.Reaches(id)
	})
}
