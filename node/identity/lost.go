package identity

import (
	"bytes"
	"maps"
	"math"
	"slices"

	"sqsd/node/topology"
)

// tombstone replaces the data id of a peer that was declared lost. No incarnation can follow it, so the peer is rejected. It also appears
// in the hello for that peer, which then fences itself.
var tombstone = DataID(bytes.Repeat([]byte{0xff}, len(DataID{})))

// DeclareLost rejects some peers permanently, and calls done once that is durable. If this node is among them, it fences itself instead.
func (i *Identity) DeclareLost(nodes []topology.NodeID, done func(error)) {
	if slices.Contains(nodes, i.cfg.Node) {
		i.Fence(ErrDeclaredLost)
		done(ErrDeclaredLost)
		return
	}

	before := len(i.Lost())
	for _, id := range nodes {
		i.peers[id] = &knownPeer{incarnation: Incarnation{Data: tombstone}, knows: math.MaxUint64, admits: true}
	}

	if len(i.Lost()) == before && i.saving == 0 {
		done(nil)
		return
	}
	i.save(done)
}

// Lost returns the peers that were declared lost, in order.
func (i *Identity) Lost() []topology.NodeID {
	all := slices.Sorted(maps.Keys(i.peers))
	return slices.DeleteFunc(all, func(id topology.NodeID) bool { return i.peers[id].incarnation.Data != tombstone })
}
