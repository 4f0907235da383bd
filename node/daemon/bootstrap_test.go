package daemon

import (
	"errors"
	"testing"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/peers"
	"sqsd/node/task/goroutine"
)

type emptyDisk struct{ Disk }

func (emptyDisk) Log(post func(func())) disk.Store {
	return memdisk.Open(func(f func()) { go post(f) }).Log
}

// The member found its cluster while it was storing the ID of a new one, and restarted before it could join.
func TestSoleMemberRemembersClusterFoundLate(t *testing.T) {
	d := New(Config{Address: "a:1", Runtime: goroutine.Runtime{}})
	d.Marker = Marker{Node: 1, BootstrapMembers: []node.NodeID{1}, Cluster: cluster.ID{1, 15: 1}}
	d.Marker.Existing = &peers.Existing{Cluster: cluster.ID{2, 15: 1}}
	if err := d.OpenPeers(emptyDisk{}); !errors.Is(err, peers.ErrClusterExists) || d.Peers.Admitted() {
		t.Errorf("error %v, admitted %t", err, d.Peers.Admitted())
	}
}
