package daemon

import (
	"errors"
	"testing"

	"github.com/go-json-experiment/json"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func evidenceOf(file []byte, copied Metadata) MetadataEvidence {
	var b disk.Batch
	b.Set([]byte(store.MetadataKey), copied.Encode())
	log := memdisk.New()
	_ = log.Write(&b) // memory cannot fail
	return MetadataEvidence{File: file, Log: log}
}

func rejoinedMetadata() Metadata {
	return Metadata{Format: 2, Node: 5, Shards: 8, Cluster: cluster.ID{1}, Peers: cluster.Peers{1: "a:1"}, FormerIDs: []topology.NodeID{4}}
}

func TestMetadataSurvivesEveryBitFlip(t *testing.T) {
	want := rejoinedMetadata()
	for bit := range 8 * len(want.Encode()) {
		file := want.Encode()
		file[bit/8] ^= 1 << (bit % 8)
		if got, defect, err := evidenceOf(file, want).Resolve(); err != nil || defect == nil || !got.equal(want) {
			t.Fatalf("%s resolves to %+v, %v, %v", file, got, defect, err)
		}
		if _, _, err := (MetadataEvidence{File: file}).Resolve(); !errors.Is(err, ErrMetadataCorrupt) {
			t.Fatalf("%s without a copy: %v", file, err)
		}
	}
}

func TestMetadataResolvesToTheLaterVersion(t *testing.T) {
	peers := cluster.Peers{1: "a:1"}
	for name, c := range map[string]struct {
		before Metadata
		change func(*Metadata)
	}{
		"bootstrapped": {BootstrapMetadata(1, 8, peers), func(m *Metadata) { m.Cluster, m.Provisional = cluster.ID{1}, false }},
		"grown":        {BootstrapMetadata(1, 8, nil), func(m *Metadata) { m.Cluster, m.Peers = cluster.ID{1}, peers }},
		"keeping":      {rejoinedMetadata(), func(m *Metadata) { m.KeepQuarantine = true }},
		"leaving":      {rejoinedMetadata(), func(m *Metadata) { m.Leaving = true }},
	} {
		after := c.before
		c.change(&after)
		if got, defect, err := evidenceOf(c.before.Encode(), after).Resolve(); err != nil || defect == nil || !got.equal(after) {
			t.Errorf("%s, with a stale file: %+v, %v, %v", name, got, defect, err)
		}
		unchecked, _ := json.Marshal(after)
		if got, defect, err := evidenceOf(unchecked, c.before).Resolve(); err != nil || defect != nil || !got.equal(after) {
			t.Errorf("%s by an older release: %+v, %v, %v", name, got, defect, err)
		}
	}
}

func TestMetadataOfAnotherNodeOrClusterIsRejected(t *testing.T) {
	otherNode, otherCluster := rejoinedMetadata(), rejoinedMetadata()
	otherNode.Node, otherCluster.Cluster = 6, cluster.ID{2}
	for _, file := range []Metadata{otherNode, otherCluster} {
		if got, _, err := evidenceOf(file.Encode(), rejoinedMetadata()).Resolve(); !errors.Is(err, ErrMetadataCorrupt) {
			t.Errorf("%+v resolves to %+v, %v", file, got, err)
		}
	}
}

func TestStagedMetadataIsCommittedOnlyOnce(t *testing.T) {
	for id, usable := range map[topology.NodeID]bool{4: false, 5: false, 6: true} {
		staged := rejoinedMetadata()
		staged.Node = id
		if err := evidenceOf(nil, rejoinedMetadata()).CheckStaged(staged.Encode()); (err == nil) != usable {
			t.Errorf("staged as node %d: %v", id, err)
		}
	}
}
