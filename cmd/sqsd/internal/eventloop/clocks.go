package eventloop

import (
	"sync"

	"sqsd/node"
)

// clocks lets all loops use the node's one table of clocks. It is a node.Clocks.
type clocks struct {
	mu    sync.RWMutex
	table node.ClockTable
}

// Clock implements node.Clocks.
func (c *clocks) Clock(id node.NodeID) node.PeerClock {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.table.Clock(id)
}

// SetClock implements node.Clocks.
func (c *clocks) SetClock(id node.NodeID, clock node.PeerClock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.SetClock(id, clock)
}

// Ask implements node.Clocks.
func (c *clocks) Ask(id node.NodeID, tick uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.Ask(id, tick)
}
