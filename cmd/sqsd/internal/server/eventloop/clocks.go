package eventloop

import (
	"sync"

	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
)

// sharedClocks lets all loops use the node's one table of clocks. It is a replica.Clocks.
type sharedClocks struct {
	mu    sync.RWMutex
	table clocks.Table
}

// Clock implements replica.Clocks.
func (c *sharedClocks) Clock(id topology.NodeID) clocks.Peer {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.table.Clock(id)
}

// SetClock implements replica.Clocks.
func (c *sharedClocks) SetClock(id topology.NodeID, clock clocks.Peer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.table.SetClock(id, clock)
}

// Ask implements replica.Clocks.
func (c *sharedClocks) Ask(id topology.NodeID, tick uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.table.Ask(id, tick)
}
