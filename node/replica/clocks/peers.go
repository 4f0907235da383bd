package clocks

import (
	"time"

	"sqsd/node/topology"
)

// PingTicks is the interval at which a node measures each peer's clock.
const PingTicks = 4

// Peer is the latest measurement of a peer's clock, along with the status that the peer reported in the same pong.
type Peer struct {
	// Offset is the peer's wall clock minus this node's monotonic clock, so it remains valid if this node's wall clock jumps or stops.
	Offset     time.Duration
	At         time.Duration // time of the measurement, on the monotonic clock; 0 if there is none
	LowOnDisk  bool          // the peer is low on disk space
	Drained    bool          // the peer is avoiding leadership
	Stopping   bool          // the peer is shutting down
	Exited     bool          // the peer's process appears to have exited since the measurement
	Confirmed  bool          // a majority of the clocks has confirmed the peer's cluster time
	Correction time.Duration // that time minus its wall clock

	asked uint64 // the node-wide tick at which Ask last returned true
}

// Table holds a node's measurements of its peers. It is not safe for concurrent use.
type Table map[topology.NodeID]Peer

// Clock returns zero for an unknown node.
func (t Table) Clock(id topology.NodeID) Peer { return t[id] }

// SetClock replaces a measurement. It does not affect when the next ping is due.
func (t Table) SetClock(id topology.NodeID, c Peer) {
	c.asked = t[id].asked
	t[id] = c
}

// Ask reports whether a ping to a peer is due at the given node-wide tick. If so, the caller must send the ping.
func (t Table) Ask(id topology.NodeID, tick uint64) bool {
	c := t[id]
	if tick-c.asked < PingTicks {
		return false
	}
	c.asked = tick
	t[id] = c
	return true
}
