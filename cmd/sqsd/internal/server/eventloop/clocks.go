package eventloop

import (
	"sync"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// clocks lets all loops use the node's one table of clocks. It is a replica.Clocks.
type clocks struct {
	mu    sync.RWMutex
	table replica.ClockTable
}

// Clock implements replica.Clocks.
func (c *clocks) Clock(id topology.NodeID) replica.PeerClock {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.table.Clock(id)
}

// SetClock implements replica.Clocks.
func (c *clocks) SetClock(id topology.NodeID, clock replica.PeerClock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.SetClock(id, clock)
}

// Ask implements replica.Clocks.
func (c *clocks) Ask(id topology.NodeID, tick uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.Ask(id, tick)
}
