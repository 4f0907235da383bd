package daemon

import (
	"context"
	"errors"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/peers"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

type emptyDisk struct{ Disk }

func (emptyDisk) Log(post func(func())) disk.Store {
	return memdisk.Open(func(f func()) { go post(f) }).Log
}

type writableDirectory struct{ Directory }

func (writableDirectory) UpdateMetadata(Metadata) error { return nil }

// The member found its cluster while it was storing the ID of a new one, and restarted before it could join.
func TestSoleBootstrapMemberRemembersExistingClusterAfterRestart(t *testing.T) {
	d := New(Config{Address: "a:1", Runtime: goroutine.Runtime{}})
	d.dir = writableDirectory{}
	d.Metadata = Metadata{Node: 1, BootstrapMembers: []topology.NodeID{1}, Cluster: cluster.ID{1, 15: 1}}
	d.Metadata.Existing = &peers.Existing{Cluster: cluster.ID{2, 15: 1}}
	if err := d.OpenPeers(emptyDisk{}); !errors.Is(err, peers.ErrClusterExists) || d.Peers.Admitted() {
		t.Errorf("error %v, admitted %t", err, d.Peers.Admitted())
	}
}

func TestNodeBootstrapsAloneIfItsSettingsNameNoOtherNode(t *testing.T) {
	sole := cluster.Peers{1: "a:1"}
	for name, c := range map[string]struct {
		peers cluster.Peers
		join  []string
		want  bool
	}{
		"sole member":             {sole, nil, true},
		"only itself in --join":   {sole, []string{"a:1"}, true},
		"another node in --join":  {sole, []string{"a:1", "b:1"}, false},
		"another node in --peers": {cluster.Peers{1: "a:1", 2: "b:1"}, nil, false},
		"no --peers":              {nil, nil, false},
	} {
		d := New(Config{Address: "a:1", Peers: c.peers, Join: c.join, Runtime: goroutine.Runtime{}})
		if got := d.bootstrapsAlone(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestSeedProbeRevealsClusterIDOnlyToRebuiltMembers(t *testing.T) {
	own := cluster.ID{1, 15: 1}
	for found, want := range map[cluster.ID]bool{own.Provisional(): true, {2, 15: 2}: false} {
		revealed := false
		probe := func(_ context.Context, _ string, h peers.Hello) (peers.Hello, error) {
			revealed = revealed || h.Cluster == own
			reply := peers.Anonymous()
			reply.Cluster = found
			return reply, nil
		}
		d := New(Config{Address: "d:4", Probe: probe, Runtime: goroutine.Runtime{}})
		d.Metadata = Metadata{Node: 4, Cluster: own}
		d.dir = writableDirectory{}
		if err := d.OpenPeers(emptyDisk{}); err != nil {
			t.Fatal(err)
		}
		if d.probeSeed(t.Context(), &seed{address: "a:1"}); revealed != want {
			t.Errorf("revealed to cluster %v: %t, want %t", found, revealed, want)
		}
	}
}
